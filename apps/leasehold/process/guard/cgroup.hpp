// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

/// If a service manager has delegated a cgroup to this process, each command
/// gets a child cgroup of it. Killing that cgroup also ends processes that have
/// changed their user, which we may not signal. Root uses no cgroups, since it
/// may signal any process.
namespace leasehold::process {

/// Returns the path for a new cgroup, without creating it. The path is empty if
/// we may not create cgroups.
std::string next_cgroup();

/// Moves this process from a command's cgroup to the parent cgroup.
void leave_own_cgroup();

} // namespace leasehold::process
