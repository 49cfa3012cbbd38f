// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>

/// The process tree, from /proc. Everything here may be used between fork and
/// exec: it neither allocates nor locks, and needs no C++ library.
namespace leasehold::process {

/// Whether /proc is mounted, and for our PID namespace.
bool has_proc() noexcept;

/// A list of process IDs. It grows with mmap, since it must not use the heap.
class pid_list {
public:
  pid_list() noexcept = default;
  pid_list(const pid_list&) = delete;
  pid_list& operator=(const pid_list&) = delete;
  ~pid_list();

  void add(pid_t pid) noexcept;

  /// Adds the children of `parent`, including zombies. It may miss some while
  /// the parent starts or ends threads, so callers repeat it.
  void add_children(pid_t parent) noexcept;

  void add_all() noexcept;

  /// Adds the process IDs that a file lists. Returns false if the file cannot
  /// be opened.
  bool add_listed(const char* path) noexcept;

  /// The same for an open file, which it closes. `fd` may be negative.
  bool add_listed(int fd) noexcept;

  /// False if process IDs were left out for lack of memory.
  bool is_complete() const noexcept {
    return is_complete_;
  }

  std::size_t size() const noexcept {
    return size_;
  }

  pid_t* begin() const noexcept {
    return data_;
  }

  pid_t* end() const noexcept {
    return data_ + size_;
  }

private:
  void unmap() noexcept;

  static constexpr std::size_t first_room = 256;
  pid_t first_[first_room];
  pid_t* data_ = first_;
  std::size_t room_ = first_room;
  std::size_t size_ = 0;
  bool is_complete_ = true;
};

/// Returns the parent of a process; 0 if the process is gone.
pid_t read_parent(pid_t pid) noexcept;

/// Reads /proc/PID/NAME as text, which is empty if the process is gone. Returns
/// false if the text was truncated.
bool read_proc(pid_t pid, const char* name, char* into,
               std::size_t room) noexcept;

/// The name of the process, at most 15 bytes, in `into`; empty if it is
/// gone.
void read_name(pid_t pid, char (&into)[16]) noexcept;

/// Closes all descriptors from `first` on.
void close_from(int first) noexcept;

/// Marks all descriptors from `first` on as close-on-exec. Returns false if
/// they cannot be listed.
bool close_on_exec_from(int first) noexcept;

} // namespace leasehold::process
