// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/which_night.hpp"

#include "leasehold/schedule/same_period.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// A run that was cut short counts as going on for this long.
constexpr duration resume_tolerance = std::chrono::minutes{5};
constexpr std::uint32_t most_counted_skips = 100;

const unit_ledger& ledger_in(const unit_past& past) {
  static const unit_ledger none;
  return past.ledger ? *past.ledger : none;
}

/// The calendar of the time `due`, unless that is `times` and has it. `stored`
/// is what the ledger says, and counts as `times` if it cannot be read.
std::optional<calendar> other_calendar(const std::string& stored,
                                       store_time due, const calendar& times) {
  auto known = stored.empty() || stored == times.text()
                 ? times
                 : calendar::from_text(stored).value_or(times);
  if (!known.has(due))
    return calendar_for(std::move(known), due);
  return known.has_same_times(times) ? std::nullopt : std::optional{known};
}

/// Whether the last run has failed by a fault of its work. A first crash and a
/// lost lease do not count.
bool has_work_failed(const plan_draft& plan, const history_entry& run) {
  if (run.ending == run_ending::crashed)
    return plan.standing.counts.failures > 1;
  return plan.facts.past.failed
         || (is_failure(run.ending) && run.ending != run_ending::lost);
}

} // namespace

open_times::open_times(const calendar& times, const unit_past& past,
                       store_time limit, bool skips_done)
  : times_(times), ledger_(ledger_in(past)), limit_(limit),
    skips_done_(skips_done), last_done_(ledger_.done.last_until(limit)) {
  if (!last_done_)
    return;
  if (auto other = other_calendar(ledger_.calendar, *last_done_, times))
    after_change_ = same_period{*other, *last_done_, times}.first_after();
}

bool open_times::is_done(store_time time) const {
  // Midnight in UTC may be yesterday's time of a schedule, and today's date.
  auto is_other_work = time == after_change_ && time == last_done_;
  return ledger_.done.contains(time) && !is_other_work;
}

bool open_times::is_left_out(store_time time) const {
  return after_change_ && time != after_change_
         && (time <= last_done_ || (time < after_change_ && times_.has(time)));
}

store_time open_times::from(store_time time) const {
  if (after_change_ && is_left_out(time))
    time = *after_change_;
  while ((skips_done_ && is_done(time)) || ledger_.dropped.contains(time)
         || time == ledger_.cancelled)
    time = times_.next(time);
  return time;
}

std::optional<store_time> open_times::first() const {
  if (ledger_.is_damaged())
    return std::nullopt;
  // A time beyond the limit is from a clock that was ahead.
  auto known = ledger_.owed <= limit_ ? ledger_.owed : std::nullopt;
  auto unfinished = ledger_.unfinished_time();
  if (!known)
    known
      = unfinished <= limit_ ? later_of(last_done_, unfinished) : last_done_;
  if (known && ledger_.horizon && ledger_.has_forgotten(*known))
    known = times_.next(*ledger_.horizon - duration{1});
  return known.transform([this](store_time x) { return from(x); });
}

bool is_recent(const plan_draft& plan, const history_entry& run) {
  return !run.ended || plan.is_within(resume_tolerance, *run.ended);
}

bool was_cut_short(const plan_draft& plan, bool at_any_age) {
  const auto& last = plan.facts.past.last;
  return last && !has_work_failed(plan, *last)
         && (at_any_age || is_recent(plan, *last));
}

night choose_night(const plan_draft& plan, const calendar& times, bool runs_all,
                   store_time owed, store_time now) {
  auto due = times.latest(now);
  if (owed <= now)
    due = runs_all ? owed : std::max(due, owed);
  const auto& past = plan.facts.past;
  const auto& ledger = ledger_in(past);
  auto begun = ledger.unfinished_time();
  auto would_repeat = past.unfinished_since && !ledger.origin.calendar.empty();
  if (!begun || begun == due || !(would_repeat || begun == owed))
    return {due, due};
  auto other = other_calendar(ledger.origin.calendar, *begun, times);
  auto is_same_work = other && same_period{*other, *begun, times}.has(due);
  return {is_same_work ? *begun : due, due};
}

void note_passed_times(plan_draft& plan, store_time owed, store_time end,
                       const std::function<store_time(store_time)>& next_open) {
  auto& note = plan.out.note;
  for (auto time = owed; time < end && note.skipped < most_counted_skips;
       time = next_open(time)) {
    ++note.skipped;
    note.skipped_us = to_us(owed);
  }
  if (owed < end && ledger_in(plan.facts.past).unfinished_time() == owed)
    note.given_up_us = to_us(owed);
}

} // namespace leasehold::internal
