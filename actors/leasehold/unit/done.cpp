// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/done.hpp"

#include "leasehold/schedule/due_text.hpp"

#include <algorithm>

namespace leasehold::internal {

bool is_done(const unit_past& past, store_time due) {
  return past.ledger && past.ledger->done.contains(due);
}

bool is_dropped(const unit_past& past, store_time due) {
  return past.ledger && past.ledger->dropped.contains(due);
}

std::string night_name(store_time due) {
  // Midnight in UTC stands for a date, in whichever zone.
  return is_midnight(due) ? date_text(floor<std::chrono::days>(due))
                          : due_text(due);
}

fallible<> refuse_if_done(const backend::row& record, const unit_past& past,
                          store_time due, store_time now, const char* advice) {
  auto title = printable(record.work_id);
  auto time = night_name(due);
  if (!past.ledger)
    return fail_with(
      ec::invalid_argument,
      "a due time needs the past runs of " + title
        + ", which this store does not keep; use a table of leasehold's own");
  if (past.ledger->has_forgotten(due) && past.ledger->is_damaged())
    return fail_with(ec::invalid_argument,
                     "the record of " + title
                       + " has a damaged list of due times, and so no longer "
                         "knows whether "
                       + time
                       + " has succeeded; rebuild the list from its history "
                         "with: leasehold reset "
                       + title);
  if (past.ledger->has_forgotten(due))
    return fail_with(ec::invalid_argument,
                     "the record of " + title + " no longer knows whether "
                       + time + " has succeeded; to run it all the same, "
                       + advice);
  if (is_dropped(past, due))
    return fail_with(ec::invalid_argument,
                     "the unfinished checkpoint of " + title + " for " + time
                       + " was discarded, so a run would repeat the part that "
                         "was finished; to run it all the same, "
                       + advice);
  if (!is_done(past, due))
    return {};
  auto runs = shown_history_of(record, now);
  const auto* run = success_for(runs, due);
  return fail_with(
    ec::not_due, title + " has already succeeded for " + time
                   + (run == nullptr ? "" : ", on " + printable(run->holder_id))
                   + "; to repeat it, " + advice);
}

bool is_left_undone(const unit_past& past) {
  if (past.failed)
    return true;
  const auto& last = past.last;
  if (!last || last->number != past.newest || is_success(last->ending))
    return false;
  const auto& tried = past.standing.due.tried;
  return !tried || !is_done(past, *tried);
}

store_time first_open(const due_times& x, const fleet::schedule& times,
                      store_time time) {
  if (!x.settled.empty())
    time = std::max(time, x.settled.front().first);
  for (auto [first, last] : x.settled)
    if (first <= time && time <= last)
      time = next_due(times, last);
  return time;
}

const history_entry* success_for(std::span<const history_entry> runs,
                                 store_time due) {
  auto pos = std::ranges::find_if(runs, [due](const history_entry& x) {
    return is_success(x.ending) && x.due == due;
  });
  return pos == runs.end() ? nullptr : &*pos;
}

bool was_done_before(const history_entry& run,
                     std::span<const history_entry> earlier) {
  auto end
    = std::ranges::find(earlier, run_ending::removed, &history_entry::ending);
  return std::any_of(earlier.begin(), end, [&run](const history_entry& x) {
    return is_success(x.ending) && x.due >= run.due && x.began <= run.began;
  });
}

} // namespace leasehold::internal
