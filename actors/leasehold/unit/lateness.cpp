// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/lateness.hpp"

#include "leasehold/unit/past.hpp"

#include <algorithm>
#include <functional>
#include <span>

namespace leasehold::fleet {

namespace {

/// Whether one of the `earlier` runs has succeeded for the due time of `run`,
/// or for a later one. Runs under a clock that was ahead do not count. Nor do
/// those before a removal, since a pool's times do not compare with dates.
bool was_done_before(const run_record& run,
                     std::span<const run_record> earlier) {
  auto end
    = std::ranges::find(earlier, run_ending::removed, &run_record::ending);
  return std::any_of(earlier.begin(), end, [&run](const run_record& x) {
    return is_success(x.ending) && x.note.due_us >= run.note.due_us
           && x.began_us <= run.began_us;
  });
}

} // namespace

std::int64_t slack_of(const run_note& expected, std::int64_t interval_us) {
  return (expected.late_after.count() != 0
            ? expected.late_after
            : std::clamp(duration{interval_us / 10}, least_lateness,
                         most_lateness))
    .count();
}

bool may_be_service(const run_note& expected) {
  return expected.late_after.count() == 0 && expected.next_us == 0
         && std::max(expected.rerun, expected.period) < std::chrono::minutes{1};
}

duration slack_while_held(const unit_report& x, const run_note& expected,
                          const due_time& due) {
  if (expected.late_after.count() != 0)
    return duration{due.slack_us};
  if (expected.next_us != 0)
    return duration{expected.next_us - expected.due_us} + least_lateness;
  if (may_be_service(expected) || !x.record)
    return internal::max_duration;
  auto& last = x.record->details;
  return std::max(
    {expected.rerun, expected.period, most_lateness,
     10
       * std::clamp(duration{last.success_ended_us - last.success_began_us},
                    duration{0}, internal::max_duration)});
}

success_time timely_success(const unit_report& x, duration limit) {
  std::optional<std::int64_t> made_up_us;
  success_time last{x.record ? x.record->details.success_began_us : 0,
                    x.success_us()};
  for (auto run = x.runs.begin(); run != x.runs.end(); ++run) {
    auto due_us = run->note.due_us;
    if (!is_success(run->ending))
      continue;
    if (is_for_named_time(run->note)
        && (due_us < x.standing.missed_us
            || was_done_before(*run, {run + 1, x.runs.end()}))) {
      made_up_us = made_up_us.value_or(0);
    } else if (is_old_night(due_us, run->began_us, limit)) {
      made_up_us = std::max(made_up_us.value_or(0), due_us);
    } else if (made_up_us && run->began_us > *made_up_us) {
      return {run->began_us, run->ended_us, due_us};
    } else {
      // With `history=off`, the record may know of a later success.
      last.due_us = last.began_us < run->ended_us + 1000 ? due_us : 0;
      break;
    }
  }
  return made_up_us ? success_time{*made_up_us, *made_up_us, *made_up_us}
                    : last;
}

due_time due_time_of(const unit_report& x, const run_note& expected) {
  auto success = x.record ? x.record->details : backend::row_details{};
  auto slack = std::bind_front(slack_of, std::cref(expected));
  if (auto& known = x.standing;
      known.owed_us != 0 && expected.rerun.count() == 0) {
    auto interval_us = expected.next_us - expected.due_us;
    if (known.covered_us == 0)
      return {known.owed_us + known.offset.count(), slack(interval_us)};
    // A run by hand has done the due times up to `covered_us`.
    if (interval_us > 0) {
      auto past_us = (known.covered_us - expected.next_us) % interval_us;
      return {known.covered_us - past_us + (past_us < 0 ? 0 : interval_us)
                + known.offset.count(),
              slack(interval_us)};
    }
  }
  if (expected.next_us != 0) {
    auto is_done = success.success_began_us >= expected.due_us;
    return {is_done ? expected.next_us : expected.due_us,
            slack(expected.next_us - expected.due_us)};
  }
  if (success.success_ended_us == 0) {
    // The unit has never succeeded, so it counts as due since the oldest run in
    // its history began.
    auto limit = expected.late_after.count() != 0 ? expected.late_after
                                                  : expected.period;
    if (limit.count() == 0 || x.runs.empty())
      return {};
    return {x.runs.back().began_us, std::max(limit, least_lateness).count()};
  }
  auto due_after = [&](duration period, duration limit) {
    auto last = timely_success(x, limit);
    auto from_us = expected.rerun.count() != 0 ? last.ended_us : last.began_us;
    return from_us != 0 ? from_us + period.count() : x.standing.missed_us;
  };
  if (auto rerun = expected.rerun; rerun.count() != 0)
    return {due_after(rerun, rerun + expected.late_after),
            slack(rerun.count())};
  if (auto limit = expected.late_after; limit.count() != 0) {
    auto period
      = expected.period.count() == 0 ? limit : std::min(expected.period, limit);
    return {due_after(period, limit), (limit - period).count()};
  }
  // An outside scheduler such as cron starts the unit. Its true interval is
  // unknown and longer than `period`, so allow a whole period of slack.
  if (auto period = expected.period.count(); period != 0)
    return {due_after(expected.period, 2 * expected.period),
            std::max(period, least_lateness.count())};
  return {};
}

const run_record* stopped_run(const unit_report& x) {
  auto run = std::ranges::find_if(x.runs, [](const run_record& each) {
    return !each.note.is_lock && !each.note.is_dry_run
           && each.ending != run_ending::corrected;
  });
  return run != x.runs.end()
             && (run->ending == run_ending::stopped
                 || run->ending == run_ending::paused
                 || run->ending == run_ending::handed_over)
           ? &*run
           : nullptr;
}

std::int64_t waiting_since(const unit_report& x, const run_note& expected,
                           std::int64_t now_us) {
  if (x.runs.empty() || is_success(x.runs[0].ending))
    return 0;
  if (const auto* run = stopped_run(x))
    return run->ended_us;
  auto& last = x.runs[0];
  // If the newest history entry records no run (`is_mark`), the unit waits only
  // if it repeats after a delay (`rerun`) and has no time set for its next run,
  // or if an operator has triggered it.
  auto is_wanted = internal::is_mark(last.ending)
                     ? expected.rerun.count() != 0 && x.due_us == 0
                     : expected.rerun.count() != 0 || expected.next_us != 0
                         || x.standing.attempts != 0;
  return (is_wanted && x.due_us <= now_us) || x.standing.is_triggered
           ? last.ended_us
           : 0;
}

} // namespace leasehold::fleet
