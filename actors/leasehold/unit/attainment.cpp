// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/attainment.hpp"

#include "leasehold/unit/done.hpp"
#include "leasehold/unit/which_night.hpp"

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

/// Whether the unit has run for earlier times, but no success stands for `due`.
/// So it is if a change of the schedule has passed over that time.
bool has_passed_over(const unit_facts& facts, const fleet::schedule& times,
                     store_time due) {
  const auto& past = facts.past;
  if (!past.ledger || past.ledger->done.all.empty() || past.off_list
      || (past.last && !past.last->due) || is_done(past, due))
    return false;
  const calendar own{times};
  return !open_times{own, past, facts.now + most_ahead}.success_in_place_of(
    due);
}

} // namespace

bool attainment::has_stand_in(const fleet::schedule& times, store_time due,
                              bool needs_zone) const {
  const internal::calendar own{times};
  const unit_past past{.ledger
                       = unit_ledger{.done = done, .calendar = calendar}};
  // With the epoch as its limit, it looks for no change of the calendar.
  auto other = open_times{own, past, {}}.success_in_period_of(due);
  if (!other || !needs_zone)
    return other.has_value();
  auto known = internal::calendar::from_text(calendar);
  return known && known->has(*other);
}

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
  const auto& times = *pool.schedule;
  if (auto latest = latest_due(times, facts.now);
      owes_nothing(facts, plan, known, {latest, next_due(times, facts.now)})
      && !has_passed_over(facts, times, latest))
    x.reached = latest;
  if (pool.missed == fleet::missed_mode::all && ledger
      && !ledger->done.all.empty()) {
    x.done = ledger->done;
    x.calendar = ledger->calendar;
    x.start = known.settled.empty() ? x.done.all.front().first
                                    : known.settled.front().first;
    x.start = std::max(x.start, ledger->horizon.value_or(x.start));
  }
  return x;
}

} // namespace leasehold::internal
