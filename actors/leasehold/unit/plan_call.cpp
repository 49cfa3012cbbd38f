// SPDX-License-Identifier: Apache-2.0
//
// The step of `plan_run` for a run outside of a pool. The unit's failures and
// the schedule of its pool do not hold such a run back, but are copied into its
// note.
#include "leasehold/unit/plan_call.hpp"

#include "leasehold/unit/done.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/plan_draft.hpp"
#include "leasehold/unit/removal.hpp"

namespace leasehold::internal {

backend::due_rule due_rule_of(const run_spec& spec) {
  const auto* once = std::get_if<when::once>(&spec.when);
  return {.since_begin
          = std::min(spec.min_gap().value_or(duration::zero()), max_duration),
          // Any success has begun after the first microsecond.
          .at_us = once != nullptr && !once->again ? 1 : 0};
}

unit_facts facts_of_call(const run_spec& spec, const backend::row& record,
                         std::optional<std::uint32_t> state, store_time now,
                         store_time own_time) {
  unit_facts facts{.work_id = record.work_id,
                   .now = now,
                   .state = state,
                   .record = &record,
                   .own_time = own_time};
  if (record.number == 0)
    return facts;
  auto& past = facts.past;
  past = past_of(record, now);
  // The schedule of a removed unit must not outlast the mark of its removal.
  if (list_status_of(record, now).is_removed)
    clear_schedule(past.standing.due);
  note_progress(past.standing, state);
  if (spec.named_time() == nullptr && !spec.state.resumes_any()
      && catch_up_due_time(past, now))
    past.round_ended = later_of(past.round_ended, past.standing.due.tried);
  return facts;
}

step_result aim_call_at(plan_draft& plan, store_time due) {
  const auto& facts = plan.facts;
  plan.aim_at_named_time(due);
  // A time that a pool has to run anyway does not count as named, so that the
  // count of its attempts is kept.
  plan.standing.due.is_named = due != plan.standing.due.owed;
  // Make-ups must not push a cron job's limit out of its history.
  if (const auto& last = facts.past.last;
      last && last->note.attempt == 0
      && is_old_night(due, facts.now, last->note.late_after))
    plan.out.note.late_after = last->note.late_after;
  return step_result::go_on;
}

step_result follow_call(plan_draft& plan, const run_spec& spec) {
  const auto& facts = plan.facts;
  const auto& ledger = facts.past.ledger;
  if (const auto* offer = std::get_if<when::each_period>(&spec.when);
      offer != nullptr && ledger)
    return follow_offer(plan, *offer, *ledger);
  const auto* named = spec.named_time();
  if (named == nullptr)
    return step_result::go_on;
  if (!named->again || !ledger)
    if (auto open
        = refuse_if_done(*facts.record, facts.past, named->due, facts.now);
        !open)
      return plan.refuse(std::move(open.error()));
  return aim_call_at(plan, named->due);
}

} // namespace leasehold::internal
