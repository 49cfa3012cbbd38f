// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/failure_policy.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/slot.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold {

/// The options of a POOL.
struct pool_options {
  lease_actor lease;

  /// No two equal, and at least one unless the pool `outlives_units`. They can
  /// change later: see work_list_of and replace_work_ids.
  std::vector<std::string> work_ids;

  worker_factory work;

  slot_timing timing;

  /// How many leases this pool holds at once; 0 = all it gets.
  std::uint32_t max_held = 0;

  /// May be null. Why a unit's runs are refused then goes to standard error.
  event_stream_ptr observer;

  /// Null means the system's random source.
  random_source_ptr random;

  /// Shares, weight and schedule.
  leasehold::fleet::options fleet{};
  failure_policy failures{};
  /// Replaces `failures`, for a policy that changes while the pool runs. Called
  /// from several threads at once. May be null.
  std::function<failure_policy()> current_failures{};
  /// What a run does with the checkpoint of a success, or of another due time.
  /// With true it starts without one, and a success clears the state. With
  /// false it continues. Having due times implies true. Otherwise a pool
  /// with a `rerun` or `only_triggered` refuses such a run, and any other pool
  /// continues.
  std::optional<bool> afresh{};
  /// The pool may start without units, and runs until it is stopped.
  bool outlives_units = false;
  /// A run that stores no checkpoint for so long is stopped, and fails with
  /// work_failed. Zero or less means no limit.
  duration progress_within{0};
};

/// The first problem, in this order: pool_lease_required, pool_empty_work_ids,
/// pool_empty_work_id, pool_duplicate_work_id, pool_work_fn_required, a problem
/// with `fleet`; or no error. All match pool_config_invalid and config_invalid.
caf::error check(const pool_options& options);

/// Spawns a POOL; nothing starts before run_pool. See `check` for the errors.
spawned<pool_actor> spawn_pool(caf::actor_system& sys, pool_options options);

/// The same POOL, with the interface that takes a whole new list of units:
///
///     post_anon(work_list_of(pool), replace_work_ids{{"eu", "us"}});
///
/// @pre `pool` is a result of spawn_pool.
inline work_list_actor work_list_of(const pool_actor& pool) {
  return caf::actor_cast<work_list_actor>(pool);
}

namespace internal {

/// Takes units off the list of a pool from spawn_pool, if it has them.
inline void remove_units(const pool_actor& pool,
                         std::vector<std::string> work_ids) {
  post_anon(caf::actor_cast<actor_with<caf::result<void>(remove_work)>>(pool),
            remove_work{std::move(work_ids)});
}

} // namespace internal

} // namespace leasehold
