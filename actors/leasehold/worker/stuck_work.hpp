// SPDX-License-Identifier: Apache-2.0
//
// Work is stuck if it has not ended within its grace period. Nothing can end a
// function or a handler that does not return. So once a stop or a limit has
// given up waiting for such work, the process has to know of it when it chooses
// its exit code, and when it exits.
#pragma once

#include "leasehold/work.hpp"

#include <atomic>
#include <memory>

namespace leasehold::internal {

using stuck_flag = std::shared_ptr<std::atomic<bool>>;

/// Wraps `work`, so that `flag` becomes true if one of its runs gets stuck.
/// Null stays null.
worker_factory flag_if_stuck(stuck_flag flag, worker_factory work);

/// The reason with which the owner of `flag` ends its LEASE. Even in a hurry it
/// must not kill a LEASE that renews the lease of stuck work.
inline caf::exit_reason lease_exit(bool is_hurried, const stuck_flag& flag) {
  return is_hurried && !*flag ? caf::exit_reason::kill
                              : caf::exit_reason::user_shutdown;
}

/// Wraps `work` for an owner that cannot return before its work has; see
/// worker_family::is_awaited.
worker_factory awaited_by_owner(worker_factory work);

/// Records that a run is stuck, until its worker and all children have ended.
void note_stuck_work(const caf::actor_system& sys, const std::string& work_id,
                     const std::shared_ptr<work_control>& control,
                     const caf::actor& worker);

} // namespace leasehold::internal
