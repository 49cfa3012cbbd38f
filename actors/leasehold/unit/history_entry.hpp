// SPDX-License-Identifier: Apache-2.0
//
// One entry of a unit's history: a run, or a mark, for which no work has run.
#pragma once

#include "leasehold/run_history.hpp"
#include "leasehold/unit/standing.hpp"

namespace leasehold::internal {

/// A time of a schedule, and the time that follows it there.
struct scheduled_time {
  store_time due;
  store_time next;

  duration interval() const {
    return next - due;
  }
};

/// A `run_record` with typed times. That type describes the fields.
struct history_entry {
  std::string holder_id = {};
  std::int64_t number = 0;
  run_ending ending = run_ending::running;
  /// These three are the epoch if the store does not keep them.
  store_time began = {};
  store_time seen = {};
  store_time updated = {};
  /// Absent while the lease is held.
  std::optional<store_time> ended = {};
  std::uint64_t state_bytes = 0;
  bool is_detached = false;

  /// The time that the run was for.
  std::optional<store_time> due = {};
  /// The time after `due`, if a schedule has called for the run.
  std::optional<store_time> next = {};
  /// The pause after a success, if the unit repeats without a schedule.
  std::optional<duration> rerun = {};
  std::optional<internal::standing> standing = {};
  /// The run began by discarding the checkpoint of unfinished work.
  bool has_discarded = false;

  /// The note as it is stored, for its texts and flags.
  run_note note = {};

  bool is_mark() const {
    return internal::is_mark(ending);
  }

  /// Whether the unit's work has run, unlike for a mark, a lock or a dry run.
  bool is_work() const {
    return !is_mark() && !note.is_lock && !note.is_dry_run;
  }

  /// Whether an operator or a caller has named the run's time.
  bool is_for_named_time() const {
    return due && !next;
  }

  /// Whether the run was for a named time before one that is still missed. Its
  /// success does not make up for that one.
  bool is_before_missed_time(const due_times& known) const {
    return is_for_named_time() && due < known.missed;
  }

  /// The run's time, if a schedule has called for the run.
  std::optional<scheduled_time> scheduled() const {
    if (!next)
      return std::nullopt;
    return scheduled_time{due.value_or(store_time{}), *next};
  }

  /// Whether the run has ended without a release.
  bool was_unreleased() const {
    return ended > seen || ending == run_ending::crashed
           || ending == run_ending::broken;
  }

  /// Whether a success that `began_at` is this run or an earlier one. A history
  /// has its times only to a millisecond.
  bool is_not_before(std::optional<store_time> began_at) const {
    return began_at
           < ended.value_or(store_time{}) + std::chrono::milliseconds{1};
  }
};

/// The last success of a unit, which its record keeps beside the history.
struct last_success {
  std::optional<store_time> began = {};
  std::optional<store_time> ended = {};
};

} // namespace leasehold::internal
