// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <string>

/// Where a service manager has delegated a cgroup to us, each command gets one
/// below it: that ends steps, too, that have become another user and that we
/// may not kill. Root may kill anybody and needs none.
namespace leasehold::process {

/// The path of a cgroup that is not there yet; empty where we may not make
/// one.
std::string next_cgroup();

/// As fork, with the child in a new cgroup at `path`. Sets `path` to null if
/// there is none, or if it was not possible. Async-signal-safe.
pid_t fork_into(const char*& path) noexcept;

/// Moves this process to where its leasehold is, if it is in a cgroup as made
/// here.
void leave_own_cgroup();

} // namespace leasehold::process
