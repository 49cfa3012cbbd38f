// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool.hpp"

namespace leasehold::internal {

/// Checks `options`, fills in their defaults, and applies the lease_config of
/// `sys`, if it has one.
caf::error prepare_pool(const caf::actor_system& sys, pool_options& options);

/// Spawns a POOL with exactly these options: a lease_config does not override
/// them. Without `options.current_failures`, the pool counts no failures.
/// @pre `check(options)` finds nothing.
pool_actor spawn_fixed_pool(caf::actor_system& sys, pool_options options);

/// An error for the first work ID that is no valid identifier.
caf::error check_each_work_id(const std::vector<std::string>& work_ids);

/// An error if the list is empty, or has an invalid or a duplicate work ID.
caf::error check_work_ids(const std::vector<std::string>& work_ids);

} // namespace leasehold::internal
