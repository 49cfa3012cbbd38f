// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/border.hpp"

#include "leasehold/backend/due.hpp"

#include <utility>

namespace leasehold::internal {

standing to_standing(const unit_standing& x) {
  standing result{.counts = {.failures = x.failures,
                             .attempts = x.attempts,
                             .has_given_up = x.has_given_up,
                             .is_quarantined = x.is_quarantined,
                             .quarantine_limit = x.quarantine_limit,
                             .pause = if_set(x.pause),
                             .failed_on = if_set(x.failed_on),
                             .failed_after = x.failed_after,
                             .crashes = x.crashes,
                             .crashed_attempts = x.crashed_attempts,
                             .spent_attempts = x.spent_attempts,
                             .had_given_up = x.had_given_up},
                  .due = {.schedule = if_set(x.schedule),
                          .offset = x.offset,
                          .owed = time_if_set(x.owed_us),
                          .tried = time_if_set(x.tried_us),
                          .is_named = x.is_named,
                          .covered = time_if_set(x.covered_us),
                          .missed = time_if_set(x.missed_us)},
                  .is_open = x.is_open,
                  .is_triggered = x.is_triggered,
                  .state = if_set(x.state)};
  for (auto [first_us, last_us] : x.settled)
    result.due.settled.push_back({to_time(first_us), to_time(last_us)});
  return result;
}

unit_standing to_public(const standing& x) {
  unit_standing result{.failures = x.counts.failures,
                       .attempts = x.counts.attempts,
                       .is_open = x.is_open,
                       .has_given_up = x.counts.has_given_up,
                       .is_quarantined = x.counts.is_quarantined,
                       .is_triggered = x.is_triggered,
                       .pause = x.counts.pause.value_or(duration::zero()),
                       .state = x.state.value_or(0),
                       .schedule = x.due.schedule.value_or(0),
                       .offset = x.due.offset,
                       .owed_us = to_us(x.due.owed),
                       .tried_us = to_us(x.due.tried),
                       .covered_us = to_us(x.due.covered),
                       .crashes = x.counts.crashes,
                       .crashed_attempts = x.counts.crashed_attempts,
                       .spent_attempts = x.counts.spent_attempts,
                       .had_given_up = x.counts.had_given_up,
                       .quarantine_limit = x.counts.quarantine_limit,
                       .failed_on = x.counts.failed_on.value_or(0),
                       .failed_after = x.counts.failed_after,
                       .missed_us = to_us(x.due.missed),
                       .is_named = x.due.is_named};
  for (auto [first, last] : x.due.settled)
    result.settled.emplace_back(to_us(first), to_us(last));
  return result;
}

history_entry to_entry(run_record x) {
  return {.holder_id = std::move(x.holder_id),
          .number = x.number,
          .ending = x.ending,
          .began = to_time(x.began_us),
          .seen = to_time(x.seen_us),
          .updated = to_time(x.updated_us),
          .ended = time_if_set(x.ended_us),
          .state_bytes = x.state_bytes,
          .is_detached = x.is_detached,
          .due = time_if_set(x.note.due_us),
          .next = time_if_set(x.note.next_us),
          .rerun = if_set(x.note.rerun),
          .standing = x.note.standing.transform(to_standing),
          .has_discarded = x.note.discarded_us != 0,
          .note = std::move(x.note)};
}

std::vector<history_entry> to_entries(std::vector<run_record> all) {
  std::vector<history_entry> result;
  result.reserve(all.size());
  for (auto& x : all)
    result.push_back(to_entry(std::move(x)));
  return result;
}

last_success last_success_of(const backend::row& record) {
  return {time_if_set(record.details.success_began_us),
          time_if_set(record.details.success_ended_us)};
}

std::vector<history_entry> history_of(const backend::row& record,
                                      store_time now) {
  return to_entries(entries_of(record, to_us(now)));
}

std::vector<history_entry> shown_history_of(const backend::row& record,
                                            store_time now) {
  return to_entries(runs_of(record, to_us(now)));
}

store_time next_due(const fleet::schedule& times, store_time time) {
  return to_time(times.next(to_us(time)));
}

store_time latest_due(const fleet::schedule& times, store_time time) {
  return to_time(times.latest(to_us(time)));
}

std::optional<store_time> end_of_pause(store_time from, duration pause,
                                       store_time now) {
  return time_if_set(end_of_pause(to_us(from), pause, to_us(now)));
}

} // namespace leasehold::internal
