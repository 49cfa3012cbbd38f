// SPDX-License-Identifier: Apache-2.0
//
// A holder's report on its run, for the history and the status page.
#pragma once

#include "leasehold/duration.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold {

/// How a run ended. An `exit_mode` tells a successor what to do with the state;
/// this tells people what happened.
enum class run_ending : std::uint8_t {
  /// The run has not ended.
  running,
  succeeded,
  /// The run succeeded, and its unit is done for good.
  retired,
  failed,
  /// The run failed once too often, so pools no longer run its unit.
  quarantined,
  handed_over,
  paused,
  stopped,
  /// The lease lapsed, and the holder was never heard of again.
  crashed,
  /// The lease lapsed, or was about to, and the holder lived to report it.
  lost,
  /// An operator revoked the lease.
  broken,
  // The remaining values are *marks*. A mark is an entry in a history that
  // records a decision of a pool or an operator; no work ran for it.
  /// A pool gave up on the unit after its last run was over, for example
  /// because that run crashed or the deadline passed.
  gave_up,
  /// A pool skipped runs that the unit's schedule called for.
  skipped,
  /// An operator cleared the failures.
  reset,
  /// The time of the next scheduled run was set: for a new unit, for a changed
  /// schedule, or after the store's clock went back. Without a detail, this
  /// mark is hidden, and may stand for any grant without work, such as a dry
  /// run.
  scheduled,
  /// The unit was removed from the units that its pool runs.
  removed,
  /// An operator cancelled a run, including its retries.
  cancelled,
  /// An operator replaced the checkpoint.
  corrected,
};

std::string to_string(run_ending x);

bool from_string(std::string_view name, run_ending& x);

bool from_integer(std::uint8_t raw, run_ending& x);

/// How far the work has come, counted in steps that the work defines.
struct run_progress {
  std::uint64_t done = 0;

  /// 0 if the total is not known.
  std::uint64_t total = 0;

  friend bool operator==(const run_progress&, const run_progress&) = default;
};

/// What a pool remembers of a unit between its runs: the failure counts, and
/// which due times (the times at which its schedule calls for a run) are done.
/// No separate record keeps this. Each run stores it in its `run_note`, and the
/// next run reads it there (ADR 60). Times are whole seconds, given in
/// microseconds.
struct unit_standing {
  /// How many runs have failed in a row, without a success or new progress.
  std::uint32_t failures = 0;
  /// How many attempts have failed for the current due time.
  std::uint32_t attempts = 0;
  /// Whether the counts are those from the start of this run, and do not yet
  /// include how it ended.
  bool is_open = false;
  /// Whether a pool has given up since the unit's last success or reset, for
  /// example because all attempts had failed. This is the current state;
  /// `had_given_up` is only a saved earlier value of it.
  bool has_given_up = false;
  /// Whether the unit has failed so often that pools no longer run it.
  bool is_quarantined = false;
  /// Whether a run that an operator has triggered is not complete yet.
  bool is_triggered = false;
  /// How long to wait before the next attempt, as set by the holder of a failed
  /// run.
  duration pause{0};
  /// A digest of the state at the start of the run, to detect progress.
  std::uint32_t state = 0;
  /// The ID of the schedule in force, and the jitter that is added to each due
  /// time of this unit.
  std::int64_t schedule = 0;
  duration offset{0};
  /// The earliest scheduled time whose run is still owed: it has not succeeded,
  /// and was neither given up nor skipped.
  std::int64_t owed_us = 0;
  /// The scheduled time of the run to which `attempts` and the stored
  /// checkpoint belong.
  std::int64_t tried_us = 0;
  /// The named time, or else the start, of a successful run that the schedule
  /// did not start. That success also counts for all earlier due times.
  std::int64_t covered_us = 0;
  /// The ranges of scheduled times whose runs were done or given up, in order,
  /// each as its first and last time. If the store's clock goes back, they show
  /// which scheduled times need no second run.
  std::vector<std::pair<std::int64_t, std::int64_t>> settled = {};

  // The remaining fields record what caused the failures.

  /// The fencing tokens of the last crashes that `failures` and `attempts`
  /// count. If such a holder turns out to be alive and reports a lost lease,
  /// its crash is taken out of the count.
  std::vector<std::int64_t> crashes = {};
  std::vector<std::int64_t> crashed_attempts = {};
  /// The values that `attempts` and `has_given_up` had just before a pool last
  /// gave up. They serve only to undo that decision, if a crash that led to it
  /// turns out to be a lost lease. To learn whether a pool has given up, read
  /// `has_given_up`.
  std::uint32_t spent_attempts = 0;
  bool had_given_up = false;
  /// The number of failures in a row at which a pool's policy has quarantined
  /// the unit: that policy's `quarantine_after`.
  std::uint32_t quarantine_limit = 0;
  /// A digest of the holder on which all failed attempts ran; 0 if they ran on
  /// several.
  std::uint32_t failed_on = 0;
  /// The longest time that a run took to fail.
  duration failed_after{0};
  /// The last scheduled time whose run was given up, cancelled or skipped. It
  /// is cleared when a run for that time or a later one succeeds.
  std::int64_t missed_us = 0;
  /// Whether a run was requested explicitly for the scheduled time `tried_us`,
  /// instead of being started by the schedule, and has not succeeded yet.
  bool is_named = false;

  /// How many ranges of `settled`, and how many crashes, a note keeps.
  static constexpr std::size_t max_stretches = 5;
  static constexpr std::size_t max_crashes = 4;

  friend bool operator==(const unit_standing&, const unit_standing&) = default;
};

/// Facts about a run that its record does not show. Every field is optional.
/// Every reader of the store or of its status page can see them, so they must
/// contain no secrets.
struct run_note {
  /// How the run ended. Set only if the exit mode and release reason in the
  /// record would suggest another ending.
  run_ending ending = run_ending::running;

  /// How the run's command ended: its exit code, or the signal that killed it.
  std::optional<std::int32_t> exit_code = {};
  std::int32_t signal = 0;

  std::optional<run_progress> progress = {};

  /// Why the run ended, as text for people. Long text is cut.
  std::string detail = {};

  /// The operator who broke the lease or added this entry to the history, and
  /// the reason that they gave.
  std::string by = {};
  std::string reason = {};

  /// The name of the pool that started the run.
  std::string pool = {};

  /// These four fields tell when the unit's next run is expected. A unit with
  /// an interval runs again `rerun` after a success. For a unit with a
  /// schedule, this run was scheduled for `due_us`, and if it succeeds the next
  /// is at `next_us`; that is 0 if this run's time was requested explicitly. If
  /// something else starts the runs, at least `period` lies between successes.
  duration rerun{0};
  std::int64_t due_us = 0;
  std::int64_t next_us = 0;
  duration period{0};
  /// The unit is late if no success follows within this time. In a pool, it
  /// counts from the due time.
  duration late_after{0};
  /// Counts the runs of a pool for one due time, from 1; 0 if it is not known.
  std::uint32_t attempt = 0;
  /// How many scheduled times were skipped without a run, and the first of
  /// those times.
  std::uint32_t skipped = 0;
  std::int64_t skipped_us = 0;
  /// Whether the work failed to start on this machine. Such a failure causes no
  /// quarantine.
  bool is_unstarted = false;
  /// Whether the run was stopped at its time limit.
  bool is_overdue = false;
  /// The end of what a failed command wrote to standard error. Long text loses
  /// its beginning.
  std::string output = {};
  /// The unit's failure counts and due times. Set by the library.
  std::optional<unit_standing> standing = {};
  /// Whether the state belongs only to this run and its retries, so that a
  /// success clears it.
  bool is_afresh = false;
  // The library sets the remaining fields.
  /// An ID for the set of units that the run's pool was started with. It is
  /// equal in all processes that were started with the same units.
  std::uint32_t list = 0;
  /// Whether this entry records that the unit was removed from its pool.
  bool is_removed = false;
  /// `is_place` says that the lease is one of the permits of a semaphore.
  /// `is_lock` says that it is held as a lock, and not for a run of work.
  bool is_place = false;
  bool is_lock = false;
  /// Nonzero if the run began by discarding the checkpoint of unfinished work.
  /// The value is the due time to which that checkpoint belonged or, if it had
  /// none, the start of the first run that had the checkpoint.
  std::int64_t discarded_us = 0;

  /// Whether the run's command has declared itself a dry run.
  bool is_dry_run = false;
  /// Whether the run was asked to stop, and has outlasted its grace period.
  bool is_stuck = false;
  /// An earlier due time that had been begun, and gets no further run. It is
  /// also the first of `skipped`.
  std::int64_t given_up_us = 0;
  /// The length of the run's period, if `every` has chosen `late_after`.
  duration every{0};

  friend bool operator==(const run_note&, const run_note&) = default;
};

namespace internal {

/// Whether this is a mark: an entry in a history for which no work ran.
inline bool is_mark(run_ending x) noexcept {
  return x >= run_ending::gave_up;
}

/// Reads "40/5000", or "40" without a total.
std::optional<run_progress> parse_progress(std::string_view text);

/// Reads the numbers "done" and "total" at the top level of a state that is a
/// JSON object. Returns nothing if the state has no "done".
std::optional<run_progress> progress_in(std::string_view state);

/// Returns `note` with the fields that a pool sets when a run begins, copied
/// from `start`.
run_note with_start(run_note note, const run_note& start);

inline constexpr std::size_t max_note_bytes = 768;

/// Encodes a note as stores keep it: at most `max_note_bytes` of printable
/// ASCII.
std::string encode_note(const run_note& x);

/// Decodes a note, and skips what it cannot read. If a field occurs twice, the
/// first value counts.
run_note decode_note(std::string_view text);

} // namespace internal

} // namespace leasehold
