// SPDX-License-Identifier: Apache-2.0
//
// Runs a pool from an ordinary thread. Both calls block.
#pragma once

#include "leasehold/pool.hpp"

#include <string>
#include <vector>

namespace leasehold {

/// Spawns a POOL, runs it until all units are retired or dead, and ends it.
/// Errors: those of spawn_pool and run_pool.
caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options);

/// The rest of a `main`: run_to_end with default options, then ends the LEASE.
/// Writes each problem to standard error, also that of a `lease` that could not
/// be opened. Returns 0 if all units were retired, and otherwise 1.
[[nodiscard]] int pool_main(caf::actor_system& sys,
                            const caf::expected<lease_actor>& lease,
                            std::vector<std::string> work_ids,
                            worker_factory work);

} // namespace leasehold
