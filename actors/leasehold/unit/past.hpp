// SPDX-License-Identifier: Apache-2.0
//
// The failures and due times of a unit, as its record tells them (ADR 60).
#pragma once

#include "leasehold/unit/border.hpp"
#include "leasehold/unit/counting.hpp"
#include "leasehold/unit/ledger.hpp"

#include <algorithm>

namespace leasehold::internal {

/// What the record of a unit says of its past.
struct unit_past {
  /// The unit's standing, with all ended runs counted.
  internal::standing standing = {};
  /// The pool that has put the unit on its schedule.
  std::string pool = {};
  /// The interval between the due time of the last scheduled run and the next
  /// due time.
  std::optional<duration> interval = {};
  /// If the unit was removed, and no run since has been for a due time: from
  /// when it was off its list, and until when, or else `store_time::max()`.
  std::optional<time_range> off_list = {};

  // -- the history ------------------------------------------------------------

  /// The newest run that has ended or has noted its start. Marks do not count.
  std::optional<history_entry> last = {};
  /// The token of the newest entry, and when that entry was last written.
  std::optional<std::int64_t> newest = {};
  std::optional<store_time> seen = {};
  /// How many entries have ended, runs and marks alike.
  std::size_t ended_entries = 0;
  /// What to tell the next run about its predecessor, if marks follow the last
  /// run. The store would name the writer of the last mark instead.
  std::optional<prior> found = {};

  // -- failures ---------------------------------------------------------------

  /// When the failure happened from which the backoff counts, if one applies.
  std::optional<store_time> failed = {};
  /// When the lease of the last crash lapsed.
  std::optional<store_time> crashed = {};
  /// The holder of each of the latest runs, as far as those have all failed.
  std::vector<std::string> failed_on = {};
  /// The token of the last failed run that was followed by a success on another
  /// holder.
  std::optional<std::int64_t> succeeded_elsewhere = {};

  // -- the checkpoint ---------------------------------------------------------

  /// No run has begun since the last round of work ended. A round ends when a
  /// run succeeds, when a due time is skipped, or when `rerun` has passed after
  /// the unit was given up.
  bool has_spent_state = false;
  /// When the last round ended without a success.
  std::optional<store_time> round_ended = {};
  /// If the checkpoint is from unfinished runs: when the first of them began.
  std::optional<store_time> unfinished_since = {};
  /// The record's ledger, with the runs that only the history shows. Absent if
  /// the store keeps none.
  std::optional<unit_ledger> ledger = {};
  /// The next run has to store the ledger even if it has neither a due time nor
  /// a checkpoint: the stored one lacks due times, or describes a checkpoint.
  bool is_ledger_outdated = false;

  bool has_failed_twice_on(std::string_view holder_id) const {
    return std::ranges::count(failed_on, holder_id) >= 2;
  }

  bool has_failed_twice_anywhere() const {
    return std::ranges::any_of(
      failed_on, [this](auto& x) { return has_failed_twice_on(x); });
  }

  /// The due time of the unfinished run that the checkpoint belongs to.
  std::optional<store_time> due_of_state() const {
    return unfinished_since && ledger ? ledger->origin.due : std::nullopt;
  }
};

/// The query that lists one unit's row with its details and history, as
/// `past_of` needs it.
backend::list_query past_query(std::string_view work_id);

/// Evaluates a row that was listed with its details and history.
unit_past past_of(const backend::row& record, store_time now);

/// For a run outside a pool, which knows no schedule: if a due time has come
/// since the last attempt, makes it the tried time, so that the run counts for
/// it. Returns whether such a time has come.
bool catch_up_due_time(unit_past& past, store_time now);

/// Whether the record only says when its unit is to run for the first time.
bool awaits_first_run(const backend::row& record, store_time now);

/// Whether the unit's quarantine is stored only with the record's latest grant,
/// and not yet in its history. A grant to a process that keeps no history would
/// erase it. A grant without a run moves it into the history.
bool has_unsaved_quarantine(const backend::row& record, store_time now);

/// The ledger of `record`, whose last run has ended as `found` says.
unit_ledger ledger_of(const backend::row& record, const prior& found,
                      store_time now);

/// Releases a lease under which no work has run, with the exit mode that was
/// `found`. `note` stays in the history as a mark. That pushes a run out of the
/// history, so the unit's `ledger` is stored too.
backend::operation release_with_history_mark(const token& tok, exit_mode found,
                                             const run_note& note,
                                             const unit_ledger& ledger);

} // namespace leasehold::internal
