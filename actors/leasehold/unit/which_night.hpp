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
  /// `times` and `past` must outlive this object. Times after `limit` are from
  /// a clock that was ahead. If the unit's place on the calendar is known from
  /// elsewhere than its ledger, `place` is the last time that it has got past.
  open_times(const calendar& times, const unit_past& past, store_time limit,
             std::optional<store_time> place = {});

  /// The newest time up to the unit's place that has succeeded.
  std::optional<store_time> last_done() const {
    return last_done_;
  }

  /// The ledger's `owed`, unless that is beyond the limit.
  std::optional<store_time> ledger_owed() const;

  /// The newest time before `time` that has succeeded.
  std::optional<store_time> done_before(store_time time) const {
    return ledger_.done.last_until(std::min(time - duration{1}, limit_));
  }

  /// Whether the time itself has succeeded.
  bool is_done(store_time time) const;

  /// The success under another calendar that leaves this time out: one in its
  /// period, or the newest one, if that is later.
  std::optional<store_time> success_in_place_of(store_time time) const;

  /// As `success_in_place_of`, but only a success in the period of `time`.
  std::optional<store_time> success_in_period_of(store_time time) const {
    return other_in_period_of(time, ledger_.done);
  }

  /// `time` if it is open, or else the next time of the calendar that is.
  /// Without `skips_done`, successes after the unit's place do not count.
  store_time from(store_time time, bool skips_done = true) const;

  /// The earliest time that the unit has not got past, by its ledger alone.
  /// Absent if no run has been for a time.
  std::optional<store_time> first() const;

private:
  bool is_before_change(store_time time) const;

  /// A time of another calendar that is in `all`, and in the period of `time`.
  std::optional<store_time> other_in_period_of(store_time time,
                                               const time_set& all) const;

  const calendar& times_;
  const unit_past& past_;
  const unit_ledger& ledger_;
  const store_time limit_;
  std::optional<store_time> last_done_;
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

/// The time of `times` in the period of `due`, which may be from an earlier
/// calendar of the unit. It is `due` itself if that period has none.
store_time time_in_period(const unit_past& past, const calendar& times,
                          store_time due);

/// A time to run for.
struct night {
  store_time due;
  /// The time of the calendar for which that run counts. It differs from `due`
  /// if that is still owed under an earlier calendar.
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
