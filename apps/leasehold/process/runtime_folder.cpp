// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/runtime_folder.hpp"

#include "leasehold/process/file_id.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <vector>

namespace leasehold::process {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view name_prefix = "leasehold-";

// What mkdtemp makes of XXXXXX.
constexpr std::size_t random_letters = 6;

// In each folder of ours.
constexpr const char* marker_name = "made-by-leasehold";

// `BASE/leasehold-XXXXXX/18446744073709551615.sock` and a NUL.
constexpr auto longest_base = sizeof(sockaddr_un::sun_path) - 1
                              - sizeof("/leasehold-XXXXXX") + 1
                              - sizeof("/18446744073709551615.sock") + 1;

} // namespace

std::vector<std::string> default_bases() {
  // systemd separates several folders by colons.
  auto named_by = [](const char* variable) {
    return internal::split(internal::environment_value(variable), ':').front();
  };
  std::vector<std::string> result;
  // Containers with a read-only root often have /dev/shm. What is in the last
  // one ends with the session of a user, and some work does not.
  for (auto& path : {named_by("RUNTIME_DIRECTORY"), named_by("TMPDIR"),
                     std::string{"/tmp"}, std::string{"/var/tmp"},
                     std::string{"/dev/shm"}, named_by("XDG_RUNTIME_DIR")})
    if (path.starts_with('/') && path.size() <= longest_base)
      result.push_back(path);
  return result;
}

namespace {

bool is_folder_name(std::string_view name) {
  if (!name.starts_with(name_prefix))
    return false;
  name.remove_prefix(name_prefix.size());
  return name.size() == random_letters
         && std::all_of(name.begin(), name.end(), internal::is_alphanumeric);
}

/// Whether a file of that name and kind is one that we make: `7.sock` or
/// `7.state`.
bool is_made_by_us(std::string_view name, mode_t mode) {
  auto dot = std::min(name.find('.'), name.size());
  return internal::is_digits(name.substr(0, dot))
         && ((name.substr(dot) == ".sock" && S_ISSOCK(mode))
             || (name.substr(dot) == ".state" && S_ISREG(mode)));
}

/// All names in a folder but . and ..; nothing if it cannot be read.
std::optional<std::vector<std::string>> names_in(const descriptor& folder) {
  // A descriptor of its own, because the stream takes it and moves its offset.
  descriptor again{
    ::openat(folder.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  std::unique_ptr<DIR, int (*)(DIR*)> stream{::fdopendir(again.get()),
                                             ::closedir};
  if (!stream)
    return std::nullopt;
  again.release();
  std::vector<std::string> result;
  while (auto* entry = ::readdir(stream.get())) {
    std::string name{static_cast<const char*>(entry->d_name)};
    if (name != "." && name != "..")
      result.push_back(std::move(name));
  }
  return result;
}

descriptor open_folder(const std::string& path) {
  return above_stdio(descriptor{
    ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)});
}

/// Removes a folder if it is certain that its owner was of our kind and is
/// gone, and that there is nothing else in it.
void remove_if_stale(const std::string& path) {
  auto folder = open_folder(path);

  auto info = status_of(folder.get());
  // /tmp belongs to everybody. The second mode is for commands that run as
  // somebody else.
  if (!folder || info.st_uid != ::geteuid()
      || ((info.st_mode & 0777) != 0700 && (info.st_mode & 0777) != 0711)
      || ::flock(folder.get(), LOCK_EX | LOCK_NB) != 0)
    return;
  auto names = names_in(folder);
  if (!names)
    return;
  auto is_marked = false;
  for (auto& name : *names) {
    if (::fstatat(folder.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0)
      return;
    if (name == marker_name && S_ISREG(info.st_mode) && info.st_size == 0)
      is_marked = true;
    else if (!is_made_by_us(name, info.st_mode))
      return;
  }
  if (!is_marked)
    return;
  for (auto& name : *names)
    ::unlinkat(folder.get(), name.c_str(), 0);
  ::rmdir(path.c_str());
}

void remove_stale(const std::string& base) {
  descriptor folder{::open(base.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  for (auto& name : names_in(folder).value_or(std::vector<std::string>{}))
    if (is_folder_name(name))
      remove_if_stale(fs::path{base} / name);
}

} // namespace

runtime_folder::runtime_folder(const std::string& base) {
  if (base.size() > longest_base)
    throw std::system_error(ENAMETOOLONG, std::generic_category(),
                            "cannot create sockets in " + base);
  auto bases = base.empty() ? default_bases() : std::vector{base};
  if (!make_new(bases))
    throw std::system_error(
      errno, std::generic_category(),
      formatted("cannot create a runtime directory in {}; set TMPDIR to a "
                "writable directory",
                internal::join(bases, ", ")));
}

runtime_folder::~runtime_folder() {
  std::error_code ignored;
  if (is_there())
    fs::remove_all(path_, ignored);
}

std::string runtime_folder::path() const {
  std::lock_guard guard{mtx_};
  return path_;
}

bool runtime_folder::is_there() const {
  std::lock_guard guard{mtx_};
  return file_id::of(path_) == file_id::of(folder_.get());
}

bool runtime_folder::restore() const {
  std::lock_guard guard{mtx_};
  if (file_id::of(path_) == file_id::of(folder_.get()))
    return true;
  if (::mkdir(path_.c_str(), 0700) == 0 && take(path_))
    return true;
  // What it was made in may be gone as well.
  auto bases = default_bases();
  bases.insert(bases.begin(), fs::path{path_}.parent_path());
  return make_new(bases);
}

bool runtime_folder::let_others_pass() const {
  std::lock_guard guard{mtx_};
  return ::fchmod(folder_.get(), 0711) == 0;
}

bool runtime_folder::take(const std::string& path) const {
  auto folder = open_folder(path);

  struct stat info {};

  if (!folder || ::fstat(folder.get(), &info) != 0)
    return false;
  // It may have been removed again, and be somebody else's.
  if (info.st_uid != ::geteuid() || (info.st_mode & 077) != 0) {
    errno = EPERM;
    return false;
  }
  // Before the marker: without that nobody takes it for stale. Whoever looks
  // at it, systemd-tmpfiles say, has the lock for a moment.
  if (::flock(folder.get(), LOCK_EX) != 0)
    return false;
  descriptor marker{::openat(folder.get(), marker_name,
                             O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!marker)
    return false;
  path_ = path;
  folder_ = std::move(folder);
  return true;
}

bool runtime_folder::make_new(const std::vector<std::string>& bases) const {
  auto problem = 0;
  for (auto& base : bases) {
    remove_stale(base);
    auto path = base + '/' + std::string{name_prefix} + "XXXXXX";
    if (::mkdtemp(path.data()) != nullptr) {
      if (take(path))
        return true;
      auto code = errno;
      ::rmdir(path.c_str());
      errno = code;
    }
    // That of the first is what can be mended.
    if (problem == 0)
      problem = errno;
  }
  errno = problem;
  return false;
}

int write_private_file(const std::string& path, std::string_view bytes) {
  descriptor fd{
    ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!fd)
    return errno;
  auto code = write_all(fd.get(), bytes);
  if (code != 0)
    ::unlink(path.c_str());
  return code;
}

} // namespace leasehold::process
