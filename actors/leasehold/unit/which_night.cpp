// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/which_night.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/same_period.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

namespace leasehold::internal {

namespace {

/// A run that was cut short counts as going on for this long.
constexpr duration resume_tolerance = std::chrono::minutes{5};
constexpr std::uint32_t most_counted_skips = 100;
/// How many stored times around a time are looked at for one in its period.
constexpr std::size_t most_nearby_times = 100;

const unit_ledger& ledger_in(const unit_past& past) {
  static const unit_ledger none;
  return past.ledger ? *past.ledger : none;
}

/// The period of the time `due`, unless it is a time of the calendar `times`.
/// `stored` is the calendar that the ledger has for it, and counts as `times`
/// if it is missing.
std::optional<same_period> foreign_period(const unit_past& past,
                                          const std::string& stored,
                                          store_time due,
                                          const calendar& times) {
  auto known = stored == times.text() ? times : calendar::from_text(stored);
  if (known) {
    if (known->has(due) && known->has_same_times(times))
      return std::nullopt;
    return same_period{calendar_for(known, due).value_or(times), due, times};
  }
  if (times.has(due))
    return std::nullopt;
  // West of UTC, midnight is either a date or a time of the evening before.
  const auto& last = past.last;
  auto is_evening = last && last->due == due
                    && (last->next || times.date_of(last->began) < due);
  if (is_midnight(due) && times.date_of(due) < due && !is_evening)
    due += std::chrono::hours{12};
  return same_period{times, due, times};
}

/// As `foreign_period`, for a time that has not succeeded.
std::optional<same_period> period_of_open_time(const unit_past& past,
                                               store_time due,
                                               const calendar& times) {
  const auto& ledger = ledger_in(past);
  // A run for a named time stores no calendar.
  auto has_own
    = due == ledger.unfinished_time() && !ledger.origin.calendar.empty();
  return foreign_period(
    past, has_own ? ledger.origin.calendar : ledger.calendar, due, times);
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
                       store_time limit, std::optional<store_time> place)
  : times_(times), past_(past), ledger_(ledger_in(past)), limit_(limit) {
  last_done_ = ledger_.done.last_until(
    std::min(place.value_or(ledger_owed().value_or(limit)), limit));
  if (!last_done_)
    return;
  if (auto period = foreign_period(past, ledger_.calendar, *last_done_, times))
    after_change_ = period->first_after();
}

std::optional<store_time> open_times::ledger_owed() const {
  return ledger_.owed <= limit_ ? ledger_.owed : std::nullopt;
}

bool open_times::is_done(store_time time) const {
  // Midnight in UTC may be yesterday's time of a schedule, and today's date.
  auto is_other_work = time == after_change_ && time == last_done_;
  return ledger_.done.contains(time) && !is_other_work;
}

bool open_times::is_before_change(store_time time) const {
  return after_change_ && time != after_change_
         && (time <= last_done_ || (time < after_change_ && times_.has(time)));
}

std::optional<store_time>
open_times::other_in_period_of(store_time time, const time_set& all) const {
  // This calendar's zone says nothing of the period of another calendar's time.
  if (!times_.has(time))
    return std::nullopt;
  auto before = times_.latest(time - duration{1});
  auto after = times_.next(time);
  // A date may be stored up to a day before or after its time in a schedule.
  auto margin = after - before > std::chrono::days{1} ? std::chrono::days{1}
                                                      : duration::zero();
  std::vector<store_time> near;
  for (auto done = all.last_until(after + margin);
       done && *done >= before - margin && near.size() < most_nearby_times;
       done = all.last_until(*done - duration{1}))
    near.push_back(*done);
  // The closer the times of a calendar are, the shorter is the period.
  std::ranges::sort(near, {}, [time](store_time x) { return abs(x - time); });
  for (auto done : near | std::views::take(3))
    if (!times_.has(done))
      if (auto period = foreign_period(past_, ledger_.calendar, done, times_);
          period && period->has(time))
        return done;
  return std::nullopt;
}

std::optional<store_time>
open_times::success_in_place_of(store_time time) const {
  return is_before_change(time) ? last_done_ : success_in_period_of(time);
}

store_time open_times::from(store_time time, bool skips_done) const {
  if (after_change_ && is_before_change(time))
    time = *after_change_;
  while (ledger_.dropped.contains(time) || time == ledger_.cancelled
         || other_in_period_of(time, ledger_.dropped)
         || (skips_done && (is_done(time) || success_in_period_of(time))))
    time = times_.next(time);
  return time;
}

std::optional<store_time> open_times::first() const {
  if (ledger_.is_damaged())
    return std::nullopt;
  auto known = ledger_owed();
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

store_time time_in_period(const unit_past& past, const calendar& times,
                          store_time due) {
  auto period
    = times.has(due) ? std::nullopt : period_of_open_time(past, due, times);
  return period ? period->time_in_it().value_or(due) : due;
}

night choose_night(const plan_draft& plan, const calendar& times, bool runs_all,
                   store_time owed, store_time now) {
  const auto& past = plan.facts.past;
  const auto& ledger = ledger_in(past);
  auto begun = ledger.unfinished_time();
  auto latest = times.latest(now);
  night chosen{latest, latest};
  if (owed <= now) {
    auto own = time_in_period(past, times, owed);
    if (runs_all || own >= latest)
      chosen = {owed, own};
  }
  auto would_repeat = past.unfinished_since && !ledger.origin.calendar.empty();
  if (begun && begun != chosen.due && (would_repeat || begun == owed))
    if (auto period = period_of_open_time(past, *begun, times);
        period && period->has(chosen.stands_for))
      chosen.due = *begun;
  return chosen;
}

void note_passed_times(plan_draft& plan, store_time owed, store_time end,
                       const std::function<store_time(store_time)>& next_open) {
  auto& note = plan.out.note;
  for (auto time = owed; time < end && note.skipped < most_counted_skips;
       time = next_open(time)) {
    if (note.skipped == 0)
      note.skipped_us = to_us(owed);
    ++note.skipped;
  }
  if (owed < end && ledger_in(plan.facts.past).unfinished_time() == owed)
    note.given_up_us = to_us(owed);
}

} // namespace leasehold::internal
