// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/ledger_repair.hpp"

#include "leasehold/schedule/calendar.hpp"
#include "leasehold/unit/repairs.hpp"

#include <algorithm>
#include <ranges>

namespace leasehold::internal {

namespace {

/// A calendar that has called for a time further ahead had a wrong clock.
constexpr duration tolerated_lead = std::chrono::minutes{1};

/// The first due time from which on the history tells all successes.
store_time horizon_of_history(const unit_ledger& x,
                              std::span<const history_entry> entries,
                              store_time now) {
  std::optional<store_time> first;
  std::optional<store_time> last;
  for (const auto& run : entries)
    if (run.due && run.is_work()) {
      first = std::min(first.value_or(*run.due), *run.due);
      last = later_of(last, run.due);
    }
  // The reader's own grant may have no entry.
  auto has_lost_runs
    = entries.size() + 1 >= backend::default_history_runs || x.owed > last;
  if (first && !has_lost_runs)
    return std::chrono::floor<std::chrono::seconds>(std::min(*first, now));
  // The lost runs were for times that had come when they began. The runs that
  // are left may all be make-ups, so their own times say nothing of that.
  auto bound = entries.empty() ? now : std::min(entries.back().began, now);
  if (x.owed)
    bound = std::min(bound, std::max(*x.owed, last.value_or(*x.owed)));
  return std::chrono::floor<std::chrono::seconds>(bound)
         + std::chrono::seconds{1};
}

/// The latest due time that a right clock can have led to.
store_time latest_true_time(const unit_ledger& x, const due_times& known,
                            store_time now) {
  if (has_settled_future(known, now))
    return now;
  // A date may have begun in its own zone only, and a caller may name any time
  // that has come somewhere.
  auto times = calendar::from_text(
    x.origin.calendar.empty() ? x.calendar : x.origin.calendar);
  auto present = times ? times->due_clock(now) : now + most_ahead;
  return x.owed > present + tolerated_lead ? present : now + most_ahead;
}

} // namespace

unit_ledger rebuilt_ledger(unit_ledger damaged,
                           std::span<const history_entry> entries,
                           store_time now) {
  if (!entries.empty() && entries.back().is_detached)
    entries = entries.first(entries.size() - 1);
  // What could be read of the due times stays, since it only keeps runs away.
  auto x = std::move(damaged);
  for (const auto& run : entries | std::views::reverse) {
    if (!run.due || !run.is_work())
      continue;
    const store_time due = std::chrono::floor<std::chrono::seconds>(*run.due);
    if (is_success(run.ending)) {
      x.done.insert(due);
      x.dropped.erase({due, due});
    } else {
      x.done.erase({due, due});
    }
  }
  x.horizon = horizon_of_history(x, entries, now);
  return x;
}

unit_ledger without_future_times(unit_ledger x, const due_times& known,
                                 store_time now) {
  auto limit = latest_true_time(x, known, now);
  for (auto* times : {&x.done, &x.dropped})
    if (times->last_until(store_time::max()) > limit)
      times->erase({limit + duration{1}, store_time::max()});
  for (auto* time : {&x.owed, &x.cancelled})
    if (*time > limit)
      time->reset();
  return x;
}

} // namespace leasehold::internal
