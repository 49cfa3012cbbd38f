// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace leasehold::process {

/// For ExecStopPost= of a systemd service with KillMode=process. Kills what is
/// left in the service's cgroup, as KillMode=mixed would, but lets guards
/// finish first: they may have a stop command to run. Returns an exit code.
int end_service() noexcept;

} // namespace leasehold::process
