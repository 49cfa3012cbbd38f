// SPDX-License-Identifier: Apache-2.0
//
// The failures and due times of a unit, as its record tells them (ADR 60).
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/unit/counting.hpp"
#include "leasehold/unit/ledger.hpp"

#include <algorithm>

namespace leasehold::fleet {

/// What the record of a unit says of its past.
struct unit_past {
  /// The unit's failure counts and due times, with all ended runs counted.
  unit_standing standing = {};
  /// The newest run that has ended or has noted its start. Marks (history
  /// entries without a run) do not count.
  std::optional<run_record> last = {};
  /// When the failure happened from which the backoff counts; 0 if no backoff
  /// applies.
  std::int64_t failed_us = 0;
  /// The pool that has put the unit on its schedule.
  std::string pool = {};
  /// When the newest history entry was last written.
  std::int64_t seen_us = 0;
  /// How many history entries have ended, runs and marks alike.
  std::size_t lines = 0;
  /// The token of the newest history entry.
  std::int64_t newest = 0;
  /// What to tell the next run about its predecessor, if marks (history entries
  /// without a run) follow the last run. The store would name the writer of the
  /// last mark as the predecessor instead.
  std::optional<prior> found = {};
  /// When the lease of the last crash lapsed.
  std::int64_t crashed_us = 0;
  /// The token of the last failed run that was followed by a success on another
  /// holder.
  std::int64_t succeeded_elsewhere = 0;
  /// No run has begun since the last round of work ended. A round ends when a
  /// run succeeds, when a due time is skipped, or when `rerun` has passed after
  /// the unit was given up.
  bool has_spent_state = false;
  /// When the last round ended without a success; 0 if none did.
  std::int64_t round_us = 0;
  /// When `rerun` will have passed after the unit was given up; 0 if never.
  std::int64_t spent_us = 0;
  /// The interval between the due time of the last scheduled run and the next
  /// due time.
  std::int64_t interval_us = 0;
  /// If the checkpoint is from unfinished runs: when the first of them began.
  /// Otherwise 0.
  std::int64_t unfinished_us = 0;

  /// The record's ledger, with the runs that only the history shows. Absent if
  /// the store keeps none.
  std::optional<unit_ledger> ledger = {};
  /// The next run has to store the ledger even if it has neither a due time nor
  /// a checkpoint: the stored one lacks due times, or describes a checkpoint.
  bool is_ledger_outdated = false;

  /// The holder of each of the latest runs, as far as those have all failed.
  std::vector<std::string> failed_on = {};

  bool has_failed_twice_on(std::string_view holder_id) const {
    return std::ranges::count(failed_on, holder_id) >= 2;
  }

  bool has_failed_twice_anywhere() const {
    return std::ranges::any_of(
      failed_on, [this](auto& x) { return has_failed_twice_on(x); });
  }

  /// Whether the last run has left its work undone: it has failed, or was cut
  /// short before its due time had succeeded, and no operator has settled that.
  bool is_left_undone() const {
    return failed_us != 0
           || (last && last->number == newest && !is_success(last->ending)
               && !(ledger && ledger->done.contains(standing.tried_us)));
  }

  /// The due time of the unfinished run that the checkpoint belongs to; 0 if
  /// there is none.
  std::int64_t due_of_state() const {
    return unfinished_us != 0 && ledger ? ledger->origin.due_us : 0;
  }
};

/// Evaluates a row that was listed with its details and history.
unit_past past_of(const backend::row& record, std::int64_t now_us);

/// For a run outside a pool, which knows no schedule: if a due time has come
/// since the last attempt, sets `past.standing.tried_us` to that time, so that
/// the run counts for it. Returns whether such a time has come.
bool catch_up_due_time(unit_past& past, std::int64_t now_us);

/// Refuses a run for the time `due_us`: with not_due if that time has
/// succeeded, and with invalid_argument if the record cannot tell.
veto refuse_if_done(const backend::row& record, const unit_past& past,
                    std::int64_t due_us, std::int64_t now_us);

/// Whether the record only says when its unit is to run for the first time.
bool awaits_first_run(const backend::row& record, std::int64_t now_us);

/// The query that lists one unit's row with its details and history, as
/// `past_of` needs it.
backend::list_query past_query(std::string_view work_id);

/// The ledger of `record`, whose last run has ended as `found` says.
unit_ledger ledger_of(const backend::row& record, const prior& found,
                      std::int64_t now_us);

/// Releases a lease under which no work has run, with the exit mode that was
/// `found`. `note` stays in the history as a mark: an entry without a run. A
/// mark pushes a run out of the history, so the standing gets the unit's
/// `ledger`.
backend::operation release_with_history_mark(const token& tok, exit_mode found,
                                             const run_note& note,
                                             const unit_ledger& ledger);

/// Whether a run has ended without a release.
bool was_unreleased(const run_record& run);

} // namespace leasehold::fleet
