// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/due_times.hpp"

#include "leasehold/unit/border.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// Records that a scheduled time needs no further run.
void add_settled(due_times& x, store_time due) {
  auto& all = x.settled;
  auto pos = std::ranges::find_if(
    all, [due](const time_range& range) { return range.last >= due; });
  if (pos == all.end() || pos->first > due)
    all.insert(pos, {due, due});
  if (all.size() > unit_standing::max_stretches) {
    all[1].first = all[0].first;
    all.erase(all.begin());
  }
}

/// Drops the ranges that were settled while the clock was far ahead of `due`,
/// since they must run when they really come. But if most of the settled time
/// lies that far ahead, the clock is more likely behind now, so they stay.
void drop_far_ranges(due_times& x, store_time due) {
  auto is_far = [due](const time_range& range) {
    return range.first - due > std::chrono::days{30};
  };
  duration near{0};
  duration far{0};
  for (const auto& range : x.settled)
    (is_far(range) ? far : near) += range.last - range.first;
  if (near >= far)
    std::erase_if(x.settled, is_far);
}

/// Whether a success that the schedule did not start has done the owed time.
bool covers_owed_time(const history_entry& run, const due_times& x) {
  if (!x.owed)
    return false;
  if (run.due == x.owed)
    return true;
  auto time = run.due.value_or(run.began);
  return run.note.attempt == 0 && x.owed <= time && time <= run.began;
}

} // namespace

void clear_schedule(due_times& x) {
  x.schedule.reset();
  x.owed.reset();
  x.covered.reset();
  x.settled.clear();
}

void clear_attempts(failure_counts& x) {
  x.attempts = 0;
  x.spent_attempts = 0;
  x.crashed_attempts.clear();
}

void turn_to(standing& x, std::optional<store_time> due) {
  if (x.due.tried != due)
    clear_attempts(x.counts);
}

void set_tried_time(standing& x, std::optional<store_time> due) {
  turn_to(x, due);
  x.due.tried = due;
}

void set_owed_time(standing& x, store_time due) {
  // Attempts that were used up stay on record, for `uncount_crash`.
  if (x.due.owed != due && x.counts.attempts != 0)
    turn_to(x, due);
  x.due.owed = due;
}

void set_named_time(standing& x, store_time due, bool is_undone) {
  if (is_undone && x.due.is_named && x.due.tried > due) {
    x.due.missed = later_of(x.due.missed, x.due.tried);
    x.counts.has_given_up = true;
  }
  set_tried_time(x, due);
  x.due.is_named = true;
}

void settle(standing& x, scheduled_time time) {
  set_owed_time(x, time.next);
  drop_far_ranges(x.due, time.due);
  add_settled(x.due, time.due);
}

void settle_later_times(due_times& x, time_range times) {
  auto& all = x.settled;
  auto overlaps = [times](const time_range& other) {
    return other.first <= times.last && times.first <= other.last;
  };
  // All times before the first range count as settled. One place stays free for
  // the pending time, since full ranges are joined.
  if (all.empty() || times.first <= all.front().last
      || all.size() + 1 >= unit_standing::max_stretches
      || std::ranges::any_of(all, overlaps))
    return;
  all.insert(std::ranges::upper_bound(all, times.first, {}, &time_range::first),
             times);
}

void settle_missed(standing& x, scheduled_time time) {
  settle(x, time);
  x.due.missed = if_set(time.due);
}

void settle_success(standing& x, const history_entry& run) {
  auto& known = x.due;
  known.is_named = false;
  if (!known.owed)
    known.tried.reset();
  if (!run.is_before_missed_time(known))
    known.missed.reset();
  if (auto time = run.scheduled())
    return settle(x, *time);
  if (covers_owed_time(run, known)) {
    known.covered = later_of(known.covered, run.due.value_or(run.began));
    return;
  }
  // A skipped time comes again if the store's clock goes back, unless it was
  // made up. Times before the first range never do.
  if (run.due && run.due < known.owed && !known.settled.empty()
      && known.settled.front().first < run.due)
    add_settled(known, *run.due);
}

void reopen(due_times& x, scheduled_time time) {
  x.owed = if_set(time.due);
  const store_time before = time.due - std::chrono::seconds{1};
  for (auto [first, last] : std::exchange(x.settled, {})) {
    if (first < time.due)
      x.settled.push_back({first, std::min(last, before)});
    if (last >= time.next)
      x.settled.push_back({std::max(first, time.next), last});
  }
}

void merge_settled_ranges(due_times& x, const fleet::schedule& times) {
  auto& all = x.settled;
  for (auto i = all.size(); i > 1; --i) {
    if (next_due(times, all[i - 2].last) < all[i - 1].first)
      continue;
    all[i - 2].last = all[i - 1].last;
    all.erase(all.begin() + static_cast<std::ptrdiff_t>(i - 1));
  }
}

} // namespace leasehold::internal
