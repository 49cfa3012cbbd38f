// SPDX-License-Identifier: Apache-2.0
//
// Runs a pool from an ordinary thread. All calls block.
#pragma once

#include "leasehold/pool.hpp"

#include <stop_token>
#include <string>
#include <vector>

namespace leasehold {

/// Spawns a POOL, runs it until each unit is retired (done for good) or dead
/// (failed for good), and ends it. Errors: those of spawn_pool and run_pool.
caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options);

/// Runs a POOL until all units are retired or dead, or until `stop`. After a
/// stop, running work is asked to stop, its state is stored and its leases are
/// released.
caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options,
                                      const std::stop_token& stop);

/// Does the work of a `main` function: calls run_to_end with default options,
/// and then ends the LEASE. It writes each problem to standard error, including
/// the error in `lease` if that could not be opened.
///
/// TERM, INT and QUIT stop the pool, unless the program handles or ignores
/// them. A second signal, at least a second later, skips the grace period, and
/// a third ends the process.
///
/// Returns 1 after an error, a dead unit, work that did not stop, or a second
/// signal; otherwise 0. After a signal, a dead unit does not count if it had
/// failed for good in another process before.
[[nodiscard]] int pool_main(caf::actor_system& sys,
                            const caf::expected<lease_actor>& lease,
                            std::vector<std::string> work_ids,
                            worker_factory work);

} // namespace leasehold
