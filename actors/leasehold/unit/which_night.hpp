// SPDX-License-Identifier: Apache-2.0
//
// Which due time a calendar calls for. These rules are the same for the
// schedule of a pool and for the option `every`.
#pragma once

#include "leasehold/schedule/calendar.hpp"
#include "leasehold/unit/plan_draft.hpp"

namespace leasehold::internal {

/// Tells which times of a calendar the ledger of a unit leaves to be run.
class open_times {
public:
  /// `times` and `past` must outlive this object. Successes for times after
  /// `limit` say nothing of the calendar. Without `skips_done`, times that have
  /// succeeded are left to the caller.
  open_times(const calendar& times, const unit_past& past, store_time limit,
             bool skips_done);

  const calendar& times() const {
    return times_;
  }

  /// The newest time up to the limit that has succeeded.
  std::optional<store_time> last_done() const {
    return last_done_;
  }

  bool is_done(store_time time) const;

  /// Whether a success under another calendar stands for this time, or is for
  /// a later one.
  bool is_left_out(store_time time) const;

  /// `time` if it is open, or else the next time of the calendar that is.
  store_time from(store_time time) const;

  /// The earliest time that the unit has not got past, by its ledger alone.
  /// Absent if no run has been for a time.
  std::optional<store_time> first() const;

private:
  const calendar& times_;
  const unit_ledger& ledger_;
  const store_time limit_;
  const bool skips_done_;
  const std::optional<store_time> last_done_;
  /// If `last_done_` is from another calendar: the first time of this one that
  /// is not left out.
  std::optional<store_time> after_change_;
};

/// Whether a run is held, or has ended only a short while ago.
bool is_recent(const plan_draft& plan, const history_entry& run);

/// Whether the last run would still be going on, had it not been stopped or
/// moved, or had its holder not crashed a single time. It must be recent too,
/// unless `at_any_age`.
bool was_cut_short(const plan_draft& plan, bool at_any_age = false);

/// A time to run for.
struct night {
  store_time due;
  /// The time of the calendar for which that run counts. It differs from `due`
  /// if the run finishes what was begun under another calendar.
  store_time stands_for;
};

/// Chooses among the open times from `owed` up to `now`: the oldest if the unit
/// `runs_all`, and else the latest. If there is none, the result is the latest
/// time of the calendar.
night choose_night(const plan_draft& plan, const calendar& times, bool runs_all,
                   store_time owed, store_time now);

/// Notes for the history which open times from `owed` on and before `end` get
/// no run, or no further one.
void note_passed_times(plan_draft& plan, store_time owed, store_time end,
                       const std::function<store_time(store_time)>& next_open);

} // namespace leasehold::internal
