// SPDX-License-Identifier: Apache-2.0
//
// The failures and due times of a unit, as its history tells them (ADR 60).
#pragma once

#include "leasehold/fleet/counting.hpp"
#include "leasehold/fleet/wishes.hpp"

namespace leasehold::fleet {

/// What the record of a unit says of its past.
struct unit_past {
  /// With all runs counted that have ended.
  unit_standing standing = {};
  /// The newest run that has ended or has noted its start. No mark.
  std::optional<run_record> last = {};
  /// Since when a backoff counts; 0 if none applies.
  std::int64_t failed_us = 0;
  /// The pool that has put it on its schedule.
  std::string pool = {};
  /// When its newest line was last written.
  std::int64_t seen_us = 0;
  /// How many lines have ended, marks included.
  std::size_t lines = 0;
  /// The token of the newest line.
  std::int64_t newest = 0;
  /// The real predecessor of the next run, if marks came after it.
  std::optional<prior> found = {};
  /// When the lease of the last crash lapsed.
  std::int64_t crashed_us = 0;
  /// The token of the last failed run whose successor succeeded elsewhere.
  std::int64_t mended = 0;
  /// No run has begun afresh since a success left a state, a due time was
  /// skipped, or `rerun` passed after a giving up.
  bool has_spent_state = false;
  /// When the state will be spent for that last reason; 0 if never.
  std::int64_t spent_us = 0;
  /// Between the due time of the last scheduled run and the next.
  std::int64_t interval_us = 0;
  /// If its state is that of unfinished runs: when the first of them began.
  std::int64_t unfinished_us = 0;

  /// The due time that has succeeded last, if the history has one.
  std::int64_t done_us = 0;

  /// The due time that its state is unfinished for; 0 if there is none.
  std::int64_t due_of_state() const {
    return unfinished_us != 0 && standing.tried_us != done_us
             ? standing.tried_us
             : 0;
  }

  /// See run_note::discarded_us; 0 if its state is not unfinished.
  std::int64_t time_of_state() const {
    return due_of_state() != 0 ? due_of_state() : unfinished_us;
  }
};

/// For a row with its details and history.
unit_past past_of(const backend::row& record, std::int64_t now_us);

/// For a single run, which knows no schedule: turns to a due time that has come
/// since the last attempt. Returns whether there is one.
bool turn_to_present(unit_past& past, std::int64_t now_us);

/// The run in its history that has succeeded for this due time, if one has.
std::optional<run_record> success_for(const backend::row& record,
                                      std::int64_t due_us, std::int64_t now_us);

/// Refuses a run for a due time that has such a success.
veto refuse_if_done(const backend::row& record, std::int64_t due_us,
                    std::int64_t now_us);

/// Whether the record only says when its unit is to run for the first time.
bool awaits_first_run(const backend::row& record, std::int64_t now_us);

/// Selects such a row.
backend::list_query past_query(std::string_view work_id);

/// Releases a lease whose holder has run no work, and leaves `note` as a mark.
backend::operation mark(const token& tok, exit_mode found,
                        const run_note& note);

} // namespace leasehold::fleet
