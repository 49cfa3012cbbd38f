// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool.hpp"

namespace leasehold::internal {

enum class pool_stage : std::uint8_t {
  working,
  /// All units have ended, but the pool is still a member, and takes new ones.
  idle,
  /// The pool's run has ended.
  over,
};

/// How far a POOL has come.
struct pool_report {
  pool_stage stage = pool_stage::working;
  /// How many `replace_work_ids` the pool has handled. The sender of those can
  /// tell by it whether the report covers its last list.
  std::uint64_t lists = 0;
  /// Unless the pool is working: the answer that run_pool gets, or would get.
  caf::expected<pool_result> result{pool_result{}};
  /// The result is bad, and not only because of units that had failed for good
  /// in another pool before. Only then does it spoil a clean stop.
  bool has_failed_here = false;

  bool has_failed() const {
    return !result || result->dead > 0;
  }
};

/// Called in the POOL when its stage changes, and after each list.
using pool_watcher = std::function<void(const pool_report&)>;

/// What only leasehold's own callers say about a pool.
struct pool_origin {
  /// See held_as::run.
  bool takes_retired = false;
  /// The options come from a YAML file.
  bool is_from_file = false;
  /// See slot_options::stated_grace.
  std::optional<duration> stated_grace = {};
};

/// Checks `options`, fills in their defaults, and applies the lease_config of
/// `sys`, if it has one.
caf::error prepare_pool(const caf::actor_system& sys, pool_options& options);

/// Spawns a POOL with exactly these options: a lease_config does not override
/// them. Without `options.current_failures`, the pool counts no failures.
/// @pre `check(options)` finds nothing.
pool_actor spawn_fixed_pool(caf::actor_system& sys, pool_options options,
                            pool_watcher watcher = {}, pool_origin origin = {});

/// As spawn_pool, for a caller that follows the pool without a request.
spawned<pool_actor> spawn_watched_pool(caf::actor_system& sys,
                                       pool_options options,
                                       pool_watcher watcher,
                                       pool_origin origin = {});

/// An error for the first work ID that is no valid identifier.
caf::error check_each_work_id(const std::vector<std::string>& work_ids);

} // namespace leasehold::internal
