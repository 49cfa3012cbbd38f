// SPDX-License-Identifier: Apache-2.0
//
// The rule by which failures are counted (ADR 76). SLOTs apply these pure
// functions to their own runs, and `past_of` to a history.
#pragma once

#include "leasehold/failure_policy.hpp"
#include "leasehold/run_history.hpp"

namespace leasehold::fleet {

/// Work without a schedule that has run for so long was well, however it ends.
inline constexpr duration long_run = std::chrono::hours{24};

/// Whether it is the note of a run for a time that somebody has named.
inline bool is_for_named_time(const run_note& x) {
  return x.due_us != 0 && x.next_us == 0;
}

/// Applies a run, as far as it has come, to the standing in its note or else to
/// the last one. Returns whether the run has failed.
bool count_run(unit_standing& x, const run_record& run);

/// Takes back what a run has caused while it looked like a crash. Returns
/// whether it had been counted.
bool uncount_crash(unit_standing& x, const run_record& lost);

/// Whether the report of a loss could still lower the counts.
inline bool rests_on_crashes(const unit_standing& x) {
  return !x.crashes.empty() || !x.crashed_attempts.empty();
}

/// Whether a triggered run is to go on, or a failed one to be retried. After
/// the clock has gone back, the attempts may be those of a time that lies
/// ahead.
inline bool awaits_attempt(const unit_standing& x) {
  return x.is_triggered
         || (x.attempts != 0 && (x.owed_us == 0 || x.tried_us <= x.owed_us));
}

/// Applies the policy after `failure`, which `x` includes. Returns whether that
/// gives the unit up, and then says so in the detail.
bool judge_failure(unit_standing& x, run_note& failure,
                   const failure_policy& policy);

/// Whether one more failure would give the unit up.
bool is_last_attempt(const unit_standing& x, const failure_policy& policy);

/// The pause after the last of so many failures in a row.
duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy);

/// For unit_standing::state; never 0.
std::uint32_t state_digest(const std::optional<std::string>& state);

/// For unit_standing::failed_on; never 0.
std::uint32_t holder_digest(std::string_view holder_id);

/// Clears the count if the state has changed since the last run began.
void note_progress(unit_standing& x, std::uint32_t state);

/// Clears the failures in a row, and so ends a quarantine.
void clear_failures(unit_standing& x);

void clear_attempts(unit_standing& x);

/// Clears both, and all else that failures have caused.
void forgive(unit_standing& x);

/// Makes the attempts count for this due time.
void turn_to(unit_standing& x, std::int64_t due_us);

/// As `turn_to`, for a time that somebody has named. If the last run was for a
/// later one and `has_failed`, that time stays missed.
void turn_to_named(unit_standing& x, std::int64_t due_us, bool has_failed);

/// Records that a due time needs no further run.
void settle(unit_standing& x, std::int64_t due_us, std::int64_t next_us);

/// The same for a due time that has had no success.
void settle_missed(unit_standing& x, std::int64_t due_us, std::int64_t next_us);

} // namespace leasehold::fleet
