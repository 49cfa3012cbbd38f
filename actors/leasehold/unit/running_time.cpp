// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/running_time.hpp"

#include "leasehold/schedule/calendar.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/lateness.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// A run seems to hang after this many times the longest whole one, but not
/// before `least_hang`.
constexpr int hang_factor = 10;
constexpr duration least_hang = std::chrono::hours{1};

/// When the first of the attempts began that have led to `run`.
store_time first_attempt_of(const unit_evidence& unit,
                            const history_entry& run) {
  const auto& origin = unit.ledger.origin;
  auto first = run.began;
  if (origin.since && origin.due == run.due)
    first = std::min(first, *origin.since);
  for (const auto& x : unit.runs) {
    if (x.number >= run.number || !x.is_work() || x.due != run.due)
      continue;
    if (is_success(x.ending) || x.is_detached)
      break;
    first = std::min(first, x.began);
  }
  return first;
}

/// Whether `run` did all of its work, and not only what one of the `earlier`
/// runs had left. The history may have lost that one, if it `is_full`.
bool is_whole_run(const history_entry& run,
                  std::span<const history_entry> earlier, bool is_full) {
  if (run.has_discarded)
    return true;
  auto before = std::ranges::find_if(earlier, &history_entry::is_work);
  if (before == earlier.end() || before->is_detached)
    return !is_full;
  // Work may report progress that it keeps elsewhere than in its checkpoint.
  auto has_progress = before->note.progress && before->due == run.due;
  return is_success(before->ending)
         || (earlier.front().state_bytes == 0 && !has_progress);
}

/// Whether a success shows how long the work takes. A run by hand may only mark
/// its time as done, and a repeat may find little left to do.
bool is_ordinary_run(const history_entry& run,
                     std::span<const history_entry> earlier) {
  auto is_called
    = run.next || run.note.attempt != 0 || run.note.every != duration::zero();
  return is_called && !(run.due && success_for(earlier, *run.due) != nullptr);
}

/// When the due time of `run` has come.
store_time due_instant_of(const unit_evidence& unit, const history_entry& run) {
  auto due = run.due.value_or(run.began);
  // Only a date begins at another instant than it is stored as.
  if (!is_midnight(due))
    return due;
  const auto& ledger = unit.ledger;
  auto times = calendar::from_text(
    ledger.origin.calendar.empty() ? ledger.calendar : ledger.origin.calendar);
  return times ? times->start_of(due) : due;
}

bool may_lack_runs(std::span<const history_entry> runs) {
  // A hidden mark may take up one entry.
  return runs.size() + 1 >= backend::default_history_runs
         || runs.back().is_detached;
}

/// When the newest run began. If the clock steps, a store may move the times of
/// a held lease along, but not the start that the run has noted in its ledger.
store_time start_of_newest(const unit_evidence& unit) {
  const std::span runs = unit.runs;
  const auto& run = runs.front();
  auto has_noted_start
    = unit.ledger.number == run.number
      && is_whole_run(run, runs.subspan(1), may_lack_runs(runs));
  return has_noted_start
           ? std::min(run.began, unit.ledger.origin.since.value_or(run.began))
           : run.began;
}

} // namespace

store_time period_start_of(const unit_evidence& unit,
                           const history_entry& run) {
  auto first = first_attempt_of(unit, run);
  auto due = due_instant_of(unit, run);
  return first - due > run.note.every + least_lateness ? due : first;
}

store_time counted_start_of(const unit_evidence& unit,
                            const history_entry& run) {
  auto end = due_instant_of(unit, run) + run.note.every;
  if (run.note.every == duration::zero() || run.began <= end + least_lateness)
    return run.began;
  // Without an attempt within a date, nothing shows at what hour it is run.
  auto is_date = run.due && is_midnight(*run.due);
  return is_date ? std::min(first_attempt_of(unit, run), end)
                 : period_start_of(unit, run);
}

bool keeps_giving_up(std::span<const history_entry> runs) {
  auto success = std::ranges::find_if(
    runs, [](const history_entry& x) { return is_success(x.ending); });
  return std::count_if(runs.begin(), success,
                       [](auto& x) { return x.note.given_up_us != 0; })
         > 1;
}

std::optional<duration> outlasted_run(const unit_evidence& unit,
                                      store_time now) {
  const std::span runs = unit.runs;
  if (runs.empty())
    return std::nullopt;
  auto length = now - start_of_newest(unit);
  if (length <= least_hang)
    return std::nullopt;
  duration longest{1};
  auto has_example = false;
  for (auto rest = runs; !rest.empty(); rest = rest.subspan(1)) {
    const auto& run = rest.front();
    if (!run.is_work() || !is_success(run.ending)
        || !is_whole_run(run, rest.subspan(1), may_lack_runs(runs)))
      continue;
    longest = std::max(longest, run.ended.value_or(run.began) - run.began);
    has_example = has_example || is_ordinary_run(run, rest.subspan(1));
  }
  if (has_example && length / hang_factor > longest)
    return longest;
  return std::nullopt;
}

bool holds_back_later_times(const unit_evidence& unit) {
  const auto& ledger = unit.ledger;
  auto due = ledger.unfinished_time();
  auto run = std::ranges::find_if(unit.runs, &history_entry::is_work);
  if (!due || due != ledger.owed || due == ledger.cancelled
      || run == unit.runs.end() || run->due != due || run->note.attempt != 0
      || run->next)
    return false;
  // A run by hand has neither of the two limits that a call can have.
  if (std::max(run->note.every, run->note.late_after) == duration::zero())
    return false;
  auto times = calendar::from_text(ledger.origin.calendar);
  return times && run->began >= times->start_of(times->next(*due));
}

} // namespace leasehold::internal
