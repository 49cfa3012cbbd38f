// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace leasehold::process {

/// Cleans up in ExecStopPost= of a systemd service with KillMode=process. It
/// kills what is left in the service's cgroup, as KillMode=mixed would, but
/// first lets guards (the parent processes of commands) finish: they may have a
/// stop command to run. Returns an exit code.
int end_service() noexcept;

} // namespace leasehold::process
