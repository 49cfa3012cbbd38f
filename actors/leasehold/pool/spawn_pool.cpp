// SPDX-License-Identifier: Apache-2.0
//
// Checks the options of a POOL, and fills in their defaults.
#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/member/timetable.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/waiting/places.hpp"

#include <unordered_set>

namespace leasehold {

namespace {

caf::error bad(ec code, std::string detail = {}) {
  return fail(code, std::move(detail), ec::config_invalid);
}

caf::error check(const fleet::options& x, const lease_actor& lease) {
  if (auto checked = internal::check_identifier("pool name", x.name);
      !checked && !x.name.empty())
    return bad(ec::pool_config_invalid, checked.error().detail);
  if (x.weight > internal::max_weight)
    return bad(ec::pool_config_invalid,
               "a weight of " + std::to_string(x.weight)
                 + " is out of range; use 1 to "
                 + std::to_string(internal::max_weight));
  if (auto valid = internal::check_semaphore(
        x.semaphore.empty() ? x.name : x.semaphore, x.places);
      x.places != 0 && !valid)
    return bad(ec::pool_config_invalid,
               valid.error().detail + " (fleet.semaphore, or else fleet.name)");
  if (x.only_triggered && x.schedule)
    return bad(ec::pool_config_invalid,
               "fleet.only_triggered rules out a schedule; remove one of them");
  if (x.only_triggered && !x.after.empty())
    return bad(
      ec::pool_config_invalid,
      "fleet.only_triggered rules out fleet.after; remove one of them");
  if (auto checked = internal::check_identifier("fleet.after", x.after);
      !checked && !x.after.empty())
    return bad(ec::pool_config_invalid, checked.error().detail);
  if (auto why = timetable_problem(timetable_of(x, {}, {}), x.name);
      !why.empty())
    return bad(ec::pool_config_invalid, why);
  auto has_times = x.schedule || !x.after.empty();
  if (x.deadline > duration::zero() && (!has_times || x.deadline <= x.jitter))
    return bad(
      ec::pool_config_invalid,
      "a deadline of " + internal::format_duration(x.deadline)
        + " needs a schedule with a shorter jitter; set one, or remove it");
  if ((has_times || x.only_triggered || x.places != 0 || x.weight != 0
       || x.share != fleet::share_mode::greedy)
      && (!x.enabled || fleet::facts_of(lease) == nullptr))
    return bad(ec::pool_config_invalid,
               "shares, schedules, after, triggers and places need a fleet; "
               "leave fleet.enabled on and use an actor from spawn_lease");
  return {};
}

/// An error if the list is empty, or has an invalid or a duplicate work ID.
caf::error check_work_ids(const std::vector<std::string>& work_ids) {
  if (work_ids.empty())
    return bad(ec::pool_empty_work_ids);
  if (auto err = internal::check_each_work_id(work_ids))
    return err;
  std::unordered_set<std::string_view> seen;
  for (auto& work_id : work_ids) {
    if (!seen.insert(work_id).second)
      return bad(ec::pool_duplicate_work_id,
                 "duplicate work ID " + internal::printable(work_id));
  }
  return {};
}

} // namespace

caf::error
internal::check_each_work_id(const std::vector<std::string>& work_ids) {
  for (auto& work_id : work_ids) {
    if (auto problem = fleet::work_id_problem(work_id); !problem.empty())
      return bad(ec::pool_empty_work_id, "work ID "
                                           + internal::printable(work_id) + " "
                                           + std::string{problem});
  }
  return {};
}

caf::error check(const pool_options& options) {
  if (!options.lease)
    return bad(ec::pool_lease_required);
  if (!options.outlives_units || !options.work_ids.empty())
    if (auto err = check_work_ids(options.work_ids))
      return err;
  if (!options.work)
    return bad(ec::pool_work_fn_required);
  const auto& x = options.fleet;
  if (const auto& name = x.semaphore.empty() ? x.name : x.semaphore;
      x.places != 0 && std::ranges::contains(options.work_ids, name))
    return bad(ec::pool_config_invalid,
               internal::own_semaphore_problem(name) + " in fleet.semaphore");
  return check(x, options.lease);
}

caf::error internal::prepare_pool(const caf::actor_system& sys,
                                  pool_options& options) {
  auto& x = options.fleet;
  auto& timing = options.timing;
  if (x.current_timetable)
    apply_timetable(within_limits(x.current_timetable()), x, timing.rerun,
                    timing.backoff);
  if (auto err = leasehold::check(options))
    return err;
  std::optional<duration> rerun;
  std::optional<duration> backoff;
  if (auto err = apply_overrides(sys, {{"idle", &timing.idle},
                                       {"rerun", &rerun},
                                       {"backoff", &backoff},
                                       {"cleanup", &timing.cleanup},
                                       {"grace", &timing.grace}}))
    return err;
  auto in_force = [rerun, backoff](fleet::timetable times) {
    times.rerun = rerun.value_or(times.rerun);
    times.backoff = backoff.value_or(times.backoff);
    return within_limits(std::move(times));
  };
  apply_timetable(in_force(timetable_of(x, timing.rerun, timing.backoff)), x,
                  timing.rerun, timing.backoff);
  if (x.current_timetable)
    x.current_timetable
      = [in_force, given = x.current_timetable] { return in_force(given()); };
  if (!options.current_failures)
    options.current_failures = [policy = options.failures] { return policy; };
  if (x.only_triggered || x.current_timetable)
    options.current_failures
      = [given = options.current_failures, times = x.current_timetable] {
          auto policy = given();
          if (!times || times().only_triggered)
            policy.attempts = std::max(policy.attempts, 1u);
          return policy;
        };
  x.semaphore = x.places == 0 ? "" : x.semaphore.empty() ? x.name : x.semaphore;
  if (x.places != 0 && (options.max_held == 0 || options.max_held > x.places))
    options.max_held = x.places;
  return {};
}

spawned<pool_actor> internal::spawn_watched_pool(caf::actor_system& sys,
                                                 pool_options options,
                                                 pool_watcher watcher,
                                                 pool_origin origin) {
  if (auto err = prepare_pool(sys, options))
    return err;
  return spawn_fixed_pool(sys, std::move(options), std::move(watcher), origin);
}

spawned<pool_actor> spawn_pool(caf::actor_system& sys, pool_options options) {
  return internal::spawn_watched_pool(sys, std::move(options), {});
}

} // namespace leasehold
