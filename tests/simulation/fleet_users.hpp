// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "simulation/ledger.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

/// Work that runs as `book` says. When it is stopped it stores a state and
/// reports success, like a command that exits with 0 on a signal.
worker_factory steady_work(site& at, ledger& book);

/// Spawns a simulated cron job, which acts like `leasehold run --at-most-every
/// 20h`. It starts `delay` after each midnight.
caf::actor spawn_cron(caf::actor_system& sys, site& at, ledger& book,
                      runner_actor runner, ticks delay);

} // namespace leasehold::proof
