// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>

/// Who is whose child, by /proc. Everything here may be used between fork and
/// exec: it neither allocates nor locks, and needs no C++ library.
namespace leasehold::process {

/// Whether there is a /proc that tells of the processes that we see.
bool has_proc() noexcept;

/// Writes the children of a process to `into`, at most `room` of them, and
/// returns how many there are there. Zombies count. Of a process whose threads
/// come and go some may be missing: look again.
std::size_t list_children(pid_t parent, pid_t* into, std::size_t room) noexcept;

/// What the process calls itself, at most 15 bytes, in `into`; empty if it is
/// gone.
void read_name(pid_t pid, char (&into)[16]) noexcept;

/// Closes all descriptors from `first` on.
void close_from(int first) noexcept;

} // namespace leasehold::process
