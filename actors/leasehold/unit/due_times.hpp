// SPDX-License-Identifier: Apache-2.0
//
// How a standing moves from one due time to another.
#pragma once

#include "leasehold/schedule.hpp"
#include "leasehold/unit/history_entry.hpp"

namespace leasehold::internal {

/// Whether the scheduled time that was tried last is still pending, no matter
/// whether somebody has named it.
inline bool has_tried_owed_time(const due_times& x) {
  return x.owed && x.tried == x.owed && !x.covered;
}

/// Whether the schedule has called for the time that was tried last, and that
/// time is still pending.
inline bool owes_tried_time(const due_times& x) {
  return has_tried_owed_time(x) && !x.is_named;
}

/// Takes the unit off its schedule.
void clear_schedule(due_times& x);

/// Clears the attempts, but not the failures in a row.
void clear_attempts(failure_counts& x);

/// The rule by which attempts end without a result: they belong to the time
/// that was tried, and end when the unit turns to another.
void turn_to(standing& x, std::optional<store_time> due);

/// Turns to `due` as the time that the unit is tried for.
void set_tried_time(standing& x, std::optional<store_time> due);

/// Turns to `due` as the next time of the schedule to run for.
void set_owed_time(standing& x, store_time due);

/// As `set_tried_time`, for a time that an operator has named. If the last run
/// was for a later named time and `is_undone`, that later time is recorded as
/// missed.
void set_named_time(standing& x, store_time due, bool is_undone);

/// Records that `time.due` needs no further run, and that `time.next` is the
/// next one to run for.
void settle(standing& x, scheduled_time time);

/// Records that times after the pending one need no run, if there is room.
void settle_later_times(due_times& x, time_range times);

/// As `settle`, for a due time that has had no success. It is also recorded as
/// missed.
void settle_missed(standing& x, scheduled_time time);

/// Records what the success of `run` means for the schedule.
void settle_success(standing& x, const history_entry& run);

/// Makes a time pending again that was settled.
void reopen(due_times& x, scheduled_time time);

/// Joins the settled ranges that have no time of the schedule between them.
void merge_settled_ranges(due_times& x, const fleet::schedule& times);

} // namespace leasehold::internal
