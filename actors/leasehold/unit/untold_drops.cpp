// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/untold_drops.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// The time whose checkpoint `run` may have discarded without being told to.
std::optional<store_time>
time_discarded_by(const history_entry& run,
                  std::span<const history_entry> earlier,
                  const unit_ledger& ledger) {
  if (!run.due && run.was_unreleased()) {
    // Its holder may have died between the discard and the note of its start.
    auto before = std::ranges::find_if(earlier, &history_entry::is_work);
    auto time = before != earlier.end() ? before->due : std::nullopt;
    return time && ledger.dropped.contains(*time) ? time : std::nullopt;
  }
  auto time = time_if_set(run.note.discarded_us);
  auto is_by_calendar = run.next || run.note.every != duration::zero()
                        || run.note.given_up_us != 0;
  // A trigger tells its operator, and a later time goes only with `discard`.
  auto is_triggered = run.standing && run.standing->is_triggered;
  return is_by_calendar && run.note.is_afresh && !is_triggered && time < run.due
           ? time
           : std::nullopt;
}

/// Whether the last attempt for `time` has failed, or was given up aloud.
bool has_ended_aloud(store_time time, std::span<const history_entry> runs) {
  for (const auto& run : runs) {
    if (run.due != time)
      continue;
    if (run.ending == run_ending::cancelled
        || run.ending == run_ending::gave_up)
      return true;
    if (run.is_work())
      return run.ending == run_ending::failed
             || run.ending == run_ending::quarantined;
  }
  return false;
}

/// Whether two of `runs` have succeeded, other than to make up a time up to
/// `time`, or to repeat one.
bool has_gone_on_twice(store_time time, std::span<const history_entry> runs) {
  const history_entry* first = nullptr;
  for (const auto& run : runs) {
    if (!run.is_work() || !is_success(run.ending)
        || (run.due && *run.due <= time))
      continue;
    if (first != nullptr && (!run.due || run.due != first->due))
      return true;
    first = &run;
  }
  return false;
}

} // namespace

std::vector<store_time> untold_drops(std::span<const history_entry> runs,
                                     const unit_ledger& ledger) {
  std::vector<store_time> result;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    const auto& run = runs[i];
    if (run.is_detached || run.ending == run_ending::reset
        || run.ending == run_ending::removed)
      break;
    if (!run.is_work())
      continue;
    // While a make-up is the last run, the unit's condition tells of it.
    if (auto time = time_discarded_by(run, runs.subspan(i + 1), ledger);
        time && !ledger.done.contains(*time)
        && (ledger.dropped.contains(*time) || ledger.unfinished_time() != time)
        && !has_ended_aloud(*time, runs)
        && !has_gone_on_twice(*time, runs.first(i + 1))
        && !std::ranges::contains(result, *time))
      result.push_back(*time);
  }
  std::ranges::sort(result);
  return result;
}

} // namespace leasehold::internal
