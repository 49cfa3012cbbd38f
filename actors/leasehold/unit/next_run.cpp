// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/next_run.hpp"

#include "leasehold/unit/plan_draft.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

void take_plan_steps(plan_draft& plan) {
  if (apply_failure_policy(plan) == step_result::decided)
    return;
  const auto& times = plan.rules.pool.schedule;
  auto result = times ? follow_schedule(plan, *times) : follow_rerun(plan);
  if (result == step_result::go_on)
    result = await_prerequisites(plan);
  if (result == step_result::go_on)
    start_or_back_off(plan);
}

next_run result_of_draft(plan_draft& plan) {
  const auto& facts = plan.facts;
  auto& out = plan.out;
  out.discards_state
    = facts.discards && facts.past.due_of_state() != facts.named;
  out.note.due_us = to_us(plan.due);
  out.note.next_us = to_us(plan.next);
  if (facts.has_history || plan.standing.is_triggered)
    out.note.standing = to_public(plan.standing);
  return std::move(out);
}

} // namespace

void add_triggers(const fleet::view& all, std::optional<std::int64_t> last,
                  unit_facts& facts) {
  for (const auto& each : all.wishes) {
    if (each.kind != fleet::wish_kind::trigger)
      continue;
    auto pos = each.units.find(facts.work_id);
    if (pos == each.units.end() || last > pos->second.number)
      continue;
    auto named = time_if_set(pos->second.due_us);
    // Only a history could tell a successor to resume a run for a named time.
    if (named && !facts.has_history)
      continue;
    facts.has_trigger = true;
    if (named) {
      facts.named = named;
      facts.discards = pos->second.discards;
    }
  }
}

next_run plan_run(const run_rules& rules, const unit_facts& facts) {
  plan_draft plan{rules, facts};
  auto& out = plan.out;
  out.note.pool = rules.pool.name;
  out.note.late_after = rules.pool.late_after;
  // The store is to refuse the acquire if another run has succeeded since the
  // record was read.
  if (auto began = facts.success.began.value_or(store_time{});
      began < facts.now)
    out.rule.at_us = to_us(began + duration{1});
  take_plan_steps(plan);
  return result_of_draft(plan);
}

next_run plan_run(const run_spec& call, const unit_facts& facts) {
  static const fleet::options no_pool;
  static const run_rules no_rules{no_pool, {}, {}, {}, {}, {}};
  plan_draft plan{no_rules, facts};
  if (follow_call(plan, call) == step_result::go_on)
    plan.out.act = next_run::action::run;
  // A dry run stores nothing, so its sequel would be the same run again.
  if (call.is_dry_run())
    plan.out.then = sequel::none;
  return result_of_draft(plan);
}

planned_run to_planned_run(next_run plan, unit_facts facts) {
  return {.note = std::move(plan.note),
          .past = std::make_shared<unit_past>(std::move(facts.past)),
          .now = facts.now,
          .discards_state = plan.discards_state,
          .times = std::move(plan.times),
          .owed = plan.owed,
          .then = plan.then};
}

} // namespace leasehold::internal
