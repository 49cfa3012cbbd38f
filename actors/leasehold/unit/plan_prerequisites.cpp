// SPDX-License-Identifier: Apache-2.0
//
// The step of `plan_run` for what must come before a due run: the pool in
// `after`, and then the list of units.
#include "leasehold/unit/which_night.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// The time for which the other pool must be complete. If both pools have
/// changed to the same schedule, a pending time moves with them.
std::optional<store_time> time_to_follow(const plan_draft& plan,
                                         const fleet::followed_pool& other) {
  const auto& own = plan.rules.pool.schedule;
  if (!plan.due || !own || !other.times || own->id() != other.times->id())
    return plan.due;
  return time_in_period(plan.facts.past, calendar{*own}, *plan.due);
}

prerequisite first_missing(const plan_draft& plan) {
  const auto& facts = plan.facts;
  if (!plan.rules.pool.after.empty()
      && (facts.followed == nullptr
          || !facts.followed->allows(time_to_follow(plan, *facts.followed))))
    return prerequisite::other_pool;
  // A pool without due times has this limit only while it awaits a list.
  return facts.listed_until && (!plan.due || plan.due > facts.listed_until)
           ? prerequisite::list
           : prerequisite::none;
}

/// When the deadline or the next due time changes what the unit waits for.
std::optional<store_time> end_of_wait(const plan_draft& plan) {
  std::optional<store_time> end;
  auto consider = [&](store_time time) {
    if (time > plan.facts.now)
      end = std::min(end.value_or(time), time);
  };
  if (plan.deadline)
    consider(*plan.deadline + duration{1});
  if (plan.next)
    consider(*plan.next + plan.standing.due.offset);
  return end;
}

} // namespace

step_result await_prerequisites(plan_draft& plan) {
  if (plan.is_forced() || plan.standing.due.is_named)
    return step_result::go_on;
  plan.out.awaits = first_missing(plan);
  return plan.out.awaits == prerequisite::none
           ? step_result::go_on
           : plan.wait(end_of_wait(plan), false);
}

} // namespace leasehold::internal
