// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

/// Where a service manager has delegated a cgroup to us, each command gets one
/// below it: killing it also ends processes that have changed their user, which
/// we may not signal. Root may signal any process and needs none.
namespace leasehold::process {

/// Returns the path for a new cgroup, without creating it. The path is empty if
/// we may not create cgroups.
std::string next_cgroup();

/// Moves this process from a command's cgroup to the parent cgroup.
void leave_own_cgroup();

} // namespace leasehold::process
