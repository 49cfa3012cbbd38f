// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

/// Returns the path for a command's cgroup, without creating it. Where a
/// service manager has delegated a cgroup to us, each command gets a child
/// cgroup: killing that also ends processes that have changed their user, which
/// we may not signal. The path is empty if we may not create cgroups, and for
/// root, who may signal any process.
namespace leasehold::process {

/// Returns the path for a new cgroup, without creating it. The path is empty if
/// we may not create cgroups.
std::string next_cgroup();

/// Moves this process from a command's cgroup to the parent cgroup.
void leave_own_cgroup();

} // namespace leasehold::process
