// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/lateness.hpp"

#include "leasehold/unit/done.hpp"
#include "leasehold/unit/running_time.hpp"

#include <algorithm>
#include <span>

namespace leasehold::internal {

namespace {

/// The last success as the record shows it, or else as the history does.
success_time newest_success(const unit_evidence& unit) {
  auto stored = unit.success.value_or(last_success{});
  success_time result{stored.began, stored.ended};
  auto run = std::ranges::find_if(
    unit.runs, [](const history_entry& x) { return is_success(x.ending); });
  if (!result.ended && run != unit.runs.end())
    result.ended = run->ended;
  return result;
}

/// The start of a unit that a pool has put on its schedule, if its standing
/// tells that.
std::optional<expected_start> start_by_standing(const due_times& known,
                                                const expectation& expected) {
  if (!known.owed || expected.rerun)
    return std::nullopt;
  const auto& time = expected.scheduled;
  auto interval = time ? time->interval() : duration::zero();
  auto slack = slack_of(expected, interval);
  if (!known.covered)
    return expected_start{*known.owed + known.offset, slack};
  if (!time || interval <= duration::zero())
    return std::nullopt;
  // A run by hand has done the due times up to `covered`.
  auto beyond = (*known.covered - time->next) % interval;
  auto next = *known.covered - beyond;
  if (beyond >= duration::zero())
    next += interval;
  return expected_start{next + known.offset, slack};
}

/// A unit that has never succeeded counts as due since the oldest run in its
/// history began.
expected_start start_without_success(const unit_evidence& unit,
                                     const expectation& expected) {
  auto limit = expected.late_after ? expected.late_after : expected.period;
  if (!limit || unit.runs.empty())
    return {};
  return {if_set(unit.runs.back().began), std::max(*limit, least_lateness)};
}

expected_start start_after_success(const unit_evidence& unit,
                                   const expectation& expected) {
  auto due_after = [&](duration pause, duration limit) {
    auto last = timely_success(unit, limit);
    auto from = expected.rerun ? last.ended : last.began;
    if (const auto* run
        = last.due ? success_for(unit.runs, *last.due) : nullptr;
        from && run != nullptr && run->note.every != duration::zero())
      if (auto start = counted_start_of(unit, *run); start != run->began)
        from = std::min(*from, start);
    return from ? *from + pause : unit.standing.due.missed;
  };
  if (auto rerun = expected.rerun)
    return {due_after(*rerun,
                      *rerun + expected.late_after.value_or(duration::zero())),
            slack_of(expected, *rerun)};
  if (auto limit = expected.late_after) {
    auto period = std::min(expected.period.value_or(*limit), *limit);
    return {due_after(period, *limit), *limit - period};
  }
  // An outside scheduler such as cron starts the unit. Its true interval is
  // unknown and longer than `period`, so allow a whole period of slack.
  if (auto period = expected.period)
    return {due_after(*period, 2 * *period), std::max(*period, least_lateness)};
  return {};
}

/// If the last run of `every` was cancelled: when the unit is late without a
/// further success. As in a pool, the cancelled time is no longer expected.
std::optional<store_time> limit_after_cancel(const unit_evidence& unit) {
  auto run = std::ranges::find_if(unit.runs, &history_entry::is_work);
  if (run == unit.runs.end() || !run->due || run->due != unit.ledger.cancelled
      || run->note.every == duration::zero())
    return std::nullopt;
  return period_start_of(unit, *run) + run->note.every + run->note.every / 10;
}

/// How long after its due time running work without a period counts as late.
duration slack_without_period(const unit_evidence& unit,
                              const expectation& expected) {
  if (expected.may_be_service() || !unit.success)
    return max_duration;
  auto last_length = unit.success->ended.value_or(store_time{})
                     - unit.success->began.value_or(store_time{});
  return std::max(
    {most_lateness, expected.rerun.value_or(most_lateness),
     expected.period.value_or(most_lateness),
     10 * std::clamp(last_length, duration::zero(), max_duration)});
}

} // namespace

expected_start expected_start_of(const unit_evidence& unit,
                                 const expectation& expected) {
  if (auto start = start_by_standing(unit.standing.due, expected))
    return *start;
  auto success = unit.success.value_or(last_success{});
  if (auto time = expected.scheduled)
    return {success.began >= time->due ? time->next : time->due,
            slack_of(expected, time->interval())};
  auto start = success.ended ? start_after_success(unit, expected)
                             : start_without_success(unit, expected);
  if (auto limit = limit_after_cancel(unit);
      limit && start.at && *limit > *start.at + start.slack)
    return {limit};
  return start;
}

expectation expectation_of_member(const fleet::member& who,
                                  const unit_evidence& unit,
                                  expectation from_runs) {
  if (who.only_triggered)
    return {who.pool};
  expectation result{.pool = who.pool,
                     .rerun = if_set(who.rerun),
                     .late_after = if_set(who.late_after)};
  auto next = time_if_set(who.next_us);
  if (!next)
    return result.rerun ? std::move(result) : std::move(from_runs);
  const scheduled_time latest{to_time(who.due_us), *next};
  result.scheduled = latest;
  if (expected_start_of(unit, result).at != latest.due)
    return result;
  // The unit may still have to run for a scheduled time that is earlier than
  // the pool's latest one.
  auto open = from_runs.scheduled ? expected_start_of(unit, from_runs).at
                                  : std::nullopt;
  auto due = latest.due;
  if (open && open <= latest.due)
    due = *open;
  else if (latest.due < to_time(who.started_us))
    // A new unit need not make up for a due time from before the pool's start.
    due = latest.next;
  result.scheduled = {due, due + latest.interval()};
  return result;
}

success_time timely_success(const unit_evidence& unit, duration limit) {
  auto result = newest_success(unit);
  // Whether newer successes were make-ups, and the latest time that counts
  // among theirs.
  auto has_made_up = false;
  std::optional<store_time> made_up;
  for (std::span rest = unit.runs; !rest.empty(); rest = rest.subspan(1)) {
    const auto& run = rest.front();
    if (!is_success(run.ending))
      continue;
    auto is_repeat
      = run.is_for_named_time() && was_done_before(run, rest.subspan(1));
    if (is_repeat || run.is_before_missed_time(unit.standing.due)) {
      has_made_up = true;
    } else if (run.due && is_old_night(*run.due, run.began, limit)) {
      has_made_up = true;
      made_up = later_of(made_up, run.due);
    } else if (has_made_up && if_set(run.began) > made_up) {
      return {run.began, run.ended, run.due};
    } else {
      // With `history=off`, the record may know of a later success.
      if (run.is_not_before(result.began))
        result.due = run.due;
      break;
    }
  }
  return has_made_up ? success_time{made_up, made_up, made_up} : result;
}

success_time timely_success(const fleet::unit_report& unit, duration limit) {
  return timely_success(unit_evidence{to_entries(unit.runs),
                                      to_standing(unit.standing),
                                      unit.record.transform(last_success_of)},
                        limit);
}

duration slack_of(const expectation& expected, duration interval) {
  return expected.late_after.value_or(
    std::clamp(interval / 10, least_lateness, most_lateness));
}

expected_start start_while_held(const unit_evidence& unit,
                                const expectation& expected,
                                const expected_start& start) {
  if (!is_limited_by_period(unit, expected))
    return {start.at, expected.late_after
                        ? start.slack
                        : slack_without_period(unit, expected)};
  if (expected.scheduled)
    return {start.at, expected.scheduled->interval() + least_lateness};
  if (keeps_giving_up(unit.runs))
    return start;
  const auto& run = unit.runs.front();
  return {period_start_of(unit, run), run.note.every + least_lateness};
}

bool is_limited_by_period(const unit_evidence& unit,
                          const expectation& expected) {
  if (expected.scheduled)
    return !expected.late_after;
  return !unit.runs.empty() && unit.runs.front().note.every != duration::zero();
}

const history_entry* stopped_run(const unit_evidence& unit) {
  auto run = std::ranges::find_if(unit.runs, [](const history_entry& x) {
    return !x.note.is_lock && !x.note.is_dry_run
           && x.ending != run_ending::corrected;
  });
  if (run == unit.runs.end())
    return nullptr;
  auto was_stopped = run->ending == run_ending::stopped
                     || run->ending == run_ending::paused
                     || run->ending == run_ending::handed_over;
  return was_stopped ? &*run : nullptr;
}

std::optional<store_time> waiting_since(const unit_evidence& unit,
                                        const expectation& expected,
                                        std::optional<store_time> due,
                                        store_time now) {
  if (unit.runs.empty() || is_success(unit.runs.front().ending))
    return std::nullopt;
  if (const auto* run = stopped_run(unit))
    return run->ended;
  const auto& last = unit.runs.front();
  if (unit.standing.is_triggered)
    return last.ended;
  // After a mark, the unit waits only if it repeats after `rerun`, and has no
  // time set for its next run.
  auto is_wanted = last.is_mark() ? expected.rerun && !due
                                  : expected.rerun || expected.scheduled
                                      || unit.standing.counts.attempts != 0;
  return is_wanted && due <= now ? last.ended : std::nullopt;
}

} // namespace leasehold::internal
