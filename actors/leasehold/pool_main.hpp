// SPDX-License-Identifier: Apache-2.0
//
// Runs a pool from an ordinary thread, which it blocks.
#pragma once

#include "leasehold/pool.hpp"

#include <string>
#include <vector>

namespace leasehold {

/// Does the work of a `main` function: runs a POOL with default options until
/// each unit is retired (done for good) or dead (failed for good), and then
/// ends the LEASE. It writes each problem to standard error, including the
/// error in `lease` if that could not be opened.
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
