// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>

/// The process tree, from /proc. Everything here may be used between fork and
/// exec: it neither allocates nor locks, and needs no C++ library.
namespace leasehold::process {

/// Whether /proc is mounted, and for our PID namespace.
bool has_proc() noexcept;

/// Any number of processes. Grows by mapping pages, not on the heap.
class pid_list {
public:
  pid_list() noexcept = default;
  pid_list(const pid_list&) = delete;
  pid_list& operator=(const pid_list&) = delete;
  ~pid_list();

  void add(pid_t pid) noexcept;

  /// Includes zombies. May miss children while the parent starts or ends
  /// threads, so callers repeat it.
  void add_children(pid_t parent) noexcept;

  void add_all() noexcept;

  /// The numbers in a file; false if it cannot be opened.
  bool add_listed(const char* path) noexcept;

  /// False if some were left out for lack of memory.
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

/// 0 if it is gone.
pid_t read_parent(pid_t pid) noexcept;

/// Reads /proc/PID/NAME as text; empty if it is gone. False if it is cut.
bool read_proc(pid_t pid, const char* name, char* into,
               std::size_t room) noexcept;

/// The name of the process, at most 15 bytes, in `into`; empty if it is
/// gone.
void read_name(pid_t pid, char (&into)[16]) noexcept;

/// Closes all descriptors from `first` on.
void close_from(int first) noexcept;

/// The same, but at the next exec. False if they cannot be listed.
bool close_on_exec_from(int first) noexcept;

} // namespace leasehold::process
