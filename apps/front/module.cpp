// SPDX-License-Identifier: Apache-2.0
#include "module.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/text/output.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>

// Defined by embed.cmake.
extern "C" const char leasehold_module[];
extern "C" const unsigned leasehold_module_size;

namespace leasehold::app {

namespace {

/// As the system's loader exits when a library is missing.
constexpr int cannot_load = 127;

/// With a final slash; empty if it is unknown or not to be trusted.
std::string own_folder() {
  // Anybody could link a privileged program into a folder of their own.
  if (::getauxval(AT_SECURE) != 0)
    return {};
  // NOLINTNEXTLINE(performance-no-int-to-ptr): a chroot may lack /proc
  auto* started_as = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
  char path[PATH_MAX] = {};
  if (::readlink("/proc/self/exe", path, sizeof(path) - 1) < 0
      && ::realpath(started_as, path) == nullptr)
    return {};
  return {path, std::string_view{path}.rfind('/') + 1};
}

/// Whether the file is whole and has the notes of our copy, among which is the
/// build ID.
bool is_same_build(const std::string& path) {
  process::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  std::string start(4096, '\0');
  if (!file || ::read(file.get(), start.data(), start.size()) < 0)
    return false;
  auto* header = reinterpret_cast<const ElfW(Ehdr)*>(leasehold_module);
  std::span segments{
    reinterpret_cast<const ElfW(Phdr)*>(leasehold_module + header->e_phoff),
    header->e_phnum};
  auto size = ::lseek(file.get(), 0, SEEK_END);
  return std::all_of(segments.begin(), segments.end(), [&](auto& x) {
    if (std::cmp_less(size, x.p_offset + x.p_filesz))
      return false;
    return x.p_type != PT_NOTE
           || start.find(leasehold_module + x.p_offset, 0, x.p_filesz)
                != start.npos;
  });
}

main_function* main_of(const std::string& path) {
  auto* handle
    = ::dlopen(path.c_str(), RTLD_LAZY | RTLD_GLOBAL | RTLD_NODELETE);
  auto* found = handle != nullptr ? ::dlsym(handle, "main") : nullptr;
  if (found == nullptr)
    fail_at_once(
      cannot_load,
      std::string{"error while loading shared libraries: "} + ::dlerror()
        + "; install leasehold whole, with the packages that it depends on");
  return reinterpret_cast<main_function*>(found);
}

main_function* main_of_copy(const std::string& missing) {
  process::descriptor copy{::memfd_create("leasehold", MFD_CLOEXEC)};
  if (auto error = copy ? process::write_all(
                     copy, {leasehold_module, leasehold_module_size})
                        : errno)
    fail_at_once(
      cannot_load,
      missing
        + " is missing or of another build, and no copy can be made in memory: "
        + std::strerror(error) + "; install that file with the program");
  return main_of("/proc/self/fd/" + std::to_string(copy.get()));
}

} // namespace

main_function* load_module() {
  auto folder = own_folder();
  auto path = folder + LEASEHOLD_MODULE;
  return !folder.empty() && is_same_build(path) ? main_of(path)
                                                : main_of_copy(path);
}

} // namespace leasehold::app
