// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool.hpp"

namespace leasehold::internal {

/// Checks `options`, fills in their defaults, and applies the lease_config of
/// `sys`, if it has one.
caf::error prepare_pool(const caf::actor_system& sys, pool_options& options);

/// Spawns a POOL whose timing no lease_config overrides. Without
/// `current_failures` it counts no failures.
/// @pre `check(options)` finds nothing.
pool_actor spawn_fixed_pool(caf::actor_system& sys, pool_options options);

/// The first work ID that breaks the rules of identifiers.
caf::error check_each_work_id(const std::vector<std::string>& work_ids);

/// The first problem with a list of work IDs by itself.
caf::error check_work_ids(const std::vector<std::string>& work_ids);

} // namespace leasehold::internal
