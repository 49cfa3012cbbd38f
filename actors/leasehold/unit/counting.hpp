// SPDX-License-Identifier: Apache-2.0
//
// The rule by which failures are counted (ADR 76). SLOTs apply these pure
// functions to their own runs, and `past_of` to a history.
#pragma once

#include "leasehold/failure_policy.hpp"
#include "leasehold/unit/due_times.hpp"

namespace leasehold::internal {

/// A run without a schedule that lasts this long shows that the work is
/// healthy: the failures before it are forgotten, even if it fails in the end.
inline constexpr duration long_run = std::chrono::hours{24};

/// Adds the outcome of `run`, which may still be going on, to `x`. That must be
/// the standing that is stored with the run, or else the one from before the
/// run. Returns whether the run has failed.
bool count_run(standing& x, const history_entry& run);

/// Takes back the failure that was counted for a run which seemed to have
/// crashed, but had only lost its lease. Returns whether it had been counted.
bool uncount_crash(standing& x, const history_entry& lost);

/// Whether the counts include crashes. Their holders may yet report that they
/// only lost their leases, which lowers the counts.
inline bool includes_crashes(const failure_counts& x) {
  return !x.crashes.empty() || !x.crashed_attempts.empty();
}

/// Whether a pool has given up, and no attempt has failed since.
inline bool has_used_up_attempts(const failure_counts& x) {
  return x.has_given_up && x.attempts == 0;
}

/// Whether the unit needs another run, because a triggered run is unfinished or
/// a failed run is to be retried.
bool awaits_attempt(const standing& x);

/// Applies the policy after the run `failed`, which `x` has already counted.
/// Returns whether that newly gives the unit up or quarantines it. If a limit
/// of the policy is the reason, it is added to the run's note.
bool judge_failure(standing& x, history_entry& failed,
                   const failure_policy& policy);

/// Whether one more failure would give the unit up, or quarantine it.
bool is_last_attempt(const failure_counts& x, const failure_policy& policy);

/// The backoff after so many `failures` in a row: `first`, doubled for each
/// further failure, up to the policy's maximum.
duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy);

/// A hash of a checkpoint, for standing::state; never 0.
std::uint32_t state_digest(const std::optional<std::string>& state);

/// A hash of a holder ID, for failure_counts::failed_on; never 0.
std::uint32_t holder_digest(std::string_view holder_id);

/// Clears the failures in a row if the checkpoint may have changed since the
/// last run began. `state` is the digest of the present checkpoint, if known.
void note_progress(standing& x, std::optional<std::uint32_t> state);

/// Clears the failures in a row, and so ends a quarantine.
void clear_failures(failure_counts& x);

/// Clears the failures in a row, the attempts, and everything else that
/// failures have caused.
void clear_failure_record(standing& x);

} // namespace leasehold::internal
