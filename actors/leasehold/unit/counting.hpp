// SPDX-License-Identifier: Apache-2.0
//
// The rule by which failures are counted (ADR 76). SLOTs apply these pure
// functions to their own runs, and `past_of` to a history.
#pragma once

#include "leasehold/failure_policy.hpp"
#include "leasehold/run_history.hpp"

namespace leasehold::fleet {

/// A run without a schedule that lasts this long shows that the work is
/// healthy: the failures before it are forgotten, even if it fails in the end.
inline constexpr duration long_run = std::chrono::hours{24};

/// Whether `x` describes a run for a time that an operator has named, outside
/// the schedule.
inline bool is_for_named_time(const run_note& x) {
  return x.due_us != 0 && x.next_us == 0;
}

/// Adds the outcome of `run`, which may still be going on, to the failure
/// counts `x`. On entry, `x` must hold the counts stored with the run
/// (`run.note.standing`), or else those from before the run. Returns whether
/// the run has failed.
bool count_run(unit_standing& x, const run_record& run);

/// Takes back the failure that was counted for a run which seemed to have
/// crashed, but had only lost its lease. Returns whether it had been counted.
bool uncount_crash(unit_standing& x, const run_record& lost);

/// Whether the counts include crashes. Their holders may yet report that they
/// only lost their leases, which lowers the counts.
inline bool includes_crashes(const unit_standing& x) {
  return !x.crashes.empty() || !x.crashed_attempts.empty();
}

/// Whether the unit needs another run, because a triggered run is unfinished or
/// a failed run is to be retried. Failed attempts for a later time than the
/// pending due time are ignored; they occur after the store's clock has gone
/// back.
inline bool awaits_attempt(const unit_standing& x) {
  return x.is_triggered
         || (x.attempts != 0 && (x.owed_us == 0 || x.tried_us <= x.owed_us));
}

/// Whether the scheduled time that was tried last is still pending.
inline bool owes_tried_time(const unit_standing& x) {
  return x.owed_us != 0 && x.tried_us == x.owed_us && x.covered_us == 0
         && !x.is_named;
}

/// Applies the policy after `failure`, which `x` has already counted. Returns
/// whether that newly gives the unit up or quarantines it. If a limit of the
/// policy is the reason, it is added to the failure's detail.
bool judge_failure(unit_standing& x, run_note& failure,
                   const failure_policy& policy);

/// Whether one more failure would give the unit up, or quarantine it.
bool is_last_attempt(const unit_standing& x, const failure_policy& policy);

/// The backoff after so many `failures` in a row: `first`, doubled for each
/// further failure, up to the policy's maximum.
duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy);

/// A hash of a checkpoint, for unit_standing::state; never 0.
std::uint32_t state_digest(const std::optional<std::string>& state);

/// A hash of a holder ID, for unit_standing::failed_on; never 0.
std::uint32_t holder_digest(std::string_view holder_id);

/// Clears the failures in a row if the checkpoint has changed since the last
/// run began. `state` is the digest of the present checkpoint.
void note_progress(unit_standing& x, std::uint32_t state);

/// Clears the failures in a row, and so ends a quarantine.
void clear_failures(unit_standing& x);

void clear_attempts(unit_standing& x);

void clear_schedule(unit_standing& x);

/// Clears the failures in a row, the attempts, and everything else that
/// failures have caused.
void clear_failure_record(unit_standing& x);

/// The rule by which attempts end without a result: they belong to the time
/// that was tried, and end when the unit turns to another.
void turn_to(unit_standing& x, std::int64_t due_us);

/// Turns to `due_us` as the time that the unit is tried for.
void set_tried_time(unit_standing& x, std::int64_t due_us);

/// Turns to `due_us` as the next time of the schedule to run for.
void set_owed_time(unit_standing& x, std::int64_t due_us);

/// As `set_tried_time`, for a time that an operator has named. If the last run
/// was for a later named time and `is_undone`, that later time is recorded as
/// missed.
void set_named_time(unit_standing& x, std::int64_t due_us, bool is_undone);

/// Records that the scheduled time `due_us` needs no further run, and that
/// `next_us` is the next one to run for.
void settle(unit_standing& x, std::int64_t due_us, std::int64_t next_us);

/// As `settle`, for a due time that has had no success. It is also recorded as
/// missed.
void settle_missed(unit_standing& x, std::int64_t due_us, std::int64_t next_us);

} // namespace leasehold::fleet
