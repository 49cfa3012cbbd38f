// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/attainment.hpp"

#include "leasehold/unit/done.hpp"

namespace leasehold::internal {

namespace {

/// Whether the unit has nothing to do until a due time that lies ahead, and has
/// left nothing undone. So it is for a new unit, and after a change of the
/// schedule.
bool owes_nothing(const unit_facts& facts, const next_run& plan,
                  const due_times& known, scheduled_time present) {
  if (plan.act != next_run::action::wait || plan.awaits != prerequisite::none
      || plan.is_quarantined)
    return false;
  if (!facts.has_history)
    return !facts.expires && facts.known_since > present.due;
  // A run by hand may have succeeded without naming the time.
  return known.owed >= present.next && !known.missed
         && (!known.tried || is_done(facts.past, *known.tried)
             || facts.success.began >= known.tried);
}

} // namespace

attainment attainment_of(const fleet::options& pool, const unit_facts& facts,
                         const next_run& plan) {
  if (!pool.schedule)
    return {};
  auto known = to_standing(plan.note.standing.value_or(unit_standing{})).due;
  const auto& ledger = facts.past.ledger;
  attainment x{.reached = ledger ? ledger->done.last_until(facts.now)
                                 : facts.success.began,
               .has_succeeded = facts.success.began.has_value(),
               .has_missed = known.missed.has_value()};
  if (auto latest = latest_due(*pool.schedule, facts.now); owes_nothing(
        facts, plan, known, {latest, next_due(*pool.schedule, facts.now)}))
    x.reached = latest;
  if (pool.missed == fleet::missed_mode::all && ledger
      && !ledger->done.all.empty()) {
    x.done = ledger->done;
    x.start = known.settled.empty() ? x.done.all.front().first
                                    : known.settled.front().first;
    x.start = std::max(x.start, ledger->horizon.value_or(x.start));
  }
  return x;
}

} // namespace leasehold::internal
