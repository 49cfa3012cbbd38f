// SPDX-License-Identifier: Apache-2.0
// Moves the C library from its file into the memory of the process, when it is
// loaded. Linux refuses to overwrite a running program, but lets `cp` truncate
// a library. That discards even the pages that the process has changed, and so
// would crash every holder (ADR 65).
#include "leasehold/support/loaded_function.hpp"

#include <dlfcn.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>
#include <span>

namespace {

std::size_t page_start(std::size_t offset) {
  return offset - offset % static_cast<std::size_t>(::getpagesize());
}

int protection_of(const ElfW(Phdr) & segment) {
  if ((segment.p_flags & PF_X) != 0)
    return PROT_READ | PROT_EXEC;
  return (segment.p_flags & PF_W) != 0 ? PROT_READ | PROT_WRITE : PROT_READ;
}

/// Replaces pages with an equal copy in one step, so they may hold this very
/// code. They stay as they are where the system forbids that, as systemd's
/// MemoryDenyWriteExecute does for code.
void replace_with_copy(char* pages, std::size_t size, int protection) {
  auto* copy = ::mmap(nullptr, size, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
  if (copy == MAP_FAILED)
    return;
  std::memcpy(copy, pages, size);
  if (::mprotect(copy, size, protection) != 0
      || ::mremap(copy, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, pages)
           == MAP_FAILED)
    ::munmap(copy, size);
}

void copy_segments(char* base, std::span<const ElfW(Phdr)> segments) {
  auto page = static_cast<std::size_t>(::getpagesize());
  for (const auto& x : segments) {
    // We never ask for memory that is both writable and executable.
    if (x.p_type != PT_LOAD || (x.p_flags & (PF_W | PF_X)) == (PF_W | PF_X))
      continue;
    auto begin = page_start(x.p_vaddr);
    auto end = page_start(x.p_vaddr + x.p_filesz + page - 1);
    replace_with_copy(base + begin, end - begin, protection_of(x));
  }
  // The loader had made this part of the writable data read-only.
  for (const auto& x : segments) {
    if (x.p_type != PT_GNU_RELRO)
      continue;
    auto begin = page_start(x.p_vaddr);
    auto end = page_start(x.p_vaddr + x.p_memsz);
    ::mprotect(base + begin, end - begin, PROT_READ);
  }
}

/// Runs before the library's static objects are constructed, so no thread can
/// write to its data meanwhile.
[[gnu::constructor(101)]] void leave_the_file() {
  // The tarball and the wheel would also have to copy all bundled libraries,
  // which are several times as large.
  if (!leasehold::internal::private_prefix().empty())
    return;
  Dl_info self{};
  if (::dladdr(reinterpret_cast<void*>(&leave_the_file), &self) == 0)
    return;
  ::dl_iterate_phdr(
    [](dl_phdr_info* library, std::size_t, void* base) {
      if (library->dlpi_addr != reinterpret_cast<std::uintptr_t>(base))
        return 0;
      copy_segments(static_cast<char*>(base),
                    {library->dlpi_phdr, library->dlpi_phnum});
      return 1;
    },
    self.dli_fbase);
}

} // namespace
