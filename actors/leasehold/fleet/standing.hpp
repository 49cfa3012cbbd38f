// SPDX-License-Identifier: Apache-2.0
//
// The failures and due times of a unit, as its history tells them (ADR 60).
#pragma once

#include "leasehold/failure_policy.hpp"
#include "leasehold/run_history.hpp"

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
  /// The real predecessor of the next run, if marks came after it.
  std::optional<prior> found = {};
};

/// For a row with its details and history.
unit_past past_of(const backend::row& record, std::int64_t now_us);

/// Whether the record only says when its unit is to run for the first time.
bool awaits_first_run(const backend::row& record, std::int64_t now_us);

/// Selects such a row.
backend::list_query past_query(std::string_view work_id);

/// For unit_standing::state; never 0.
std::uint32_t state_digest(const std::optional<std::string>& state);

/// Clears the count if the state has changed since the last run began.
void note_progress(unit_standing& x, std::uint32_t state);

/// Clears the failures.
void forgive(unit_standing& x);

/// Records that a due time needs no further run.
void settle(unit_standing& x, std::int64_t due_us, std::int64_t next_us);

/// The pause after the last of so many failures in a row.
duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy);

/// Applies the policy after `failure`, which `x` includes. Returns whether that
/// gives the unit up, and then says so in the detail.
bool judge_failure(unit_standing& x, run_note& failure,
                   const failure_policy& policy);

/// Releases a lease whose holder has run no work, and leaves `note` as a mark.
backend::operation mark(const token& tok, exit_mode found,
                        const run_note& note);

} // namespace leasehold::fleet
