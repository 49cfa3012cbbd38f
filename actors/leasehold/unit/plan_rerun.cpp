// SPDX-License-Identifier: Apache-2.0
//
// The step of `plan_run` for a pool that has no schedule.
#include "leasehold/unit/plan_draft.hpp"

namespace leasehold::internal {

namespace {

step_result await_trigger(plan_draft& plan) {
  const auto& facts = plan.facts;
  // Give the unit a record, so that operators find it even if the member's
  // roster has no room for its name.
  if (facts.has_history && facts.past.ended_entries == 0 && !facts.past.last)
    return plan.write_mark(run_ending::scheduled, {});
  if (plan.standing.counts.attempts != 0 || facts.owes_retry)
    return step_result::go_on;
  // The record is polled during the wait, so that this member can take over
  // from a holder that crashes.
  return plan.wait_for_change();
}

} // namespace

step_result follow_rerun(plan_draft& plan) {
  const auto& facts = plan.facts;
  auto& x = plan.standing;
  plan.has_ended_round = has_used_up_attempts(x.counts);
  // If the schedule was removed after a run for one of its due times had begun,
  // that run goes on as if an operator had named its time.
  if (has_tried_owed_time(x.due)) {
    x.due.is_named = true;
    x.is_triggered = x.is_triggered || x.counts.attempts == 0;
  }
  clear_schedule(x.due);
  if (auto time = plan.named_time(false))
    return plan.aim_at_named_time(*time);
  x.due.tried.reset();
  x.due.missed.reset();
  x.due.is_named = false;
  if (plan.is_forced())
    return step_result::go_on;
  if (plan.rules.pool.only_triggered)
    return await_trigger(plan);
  plan.out.rule = {.since_end = plan.rules.rerun};
  if (!facts.success.ended)
    return step_result::go_on;
  auto due = end_of_pause(*facts.success.ended, plan.rules.rerun, facts.now);
  return due > facts.now ? plan.wait(due, false) : step_result::go_on;
}

} // namespace leasehold::internal
