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
  /// It has not ended.
  running,
  succeeded,
  /// It succeeded, and its unit is done for good.
  retired,
  failed,
  /// It failed once too often, so pools no longer run its unit.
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
  // The rest are marks: lines of a history for which no work ran.
  /// A pool gave the unit up after a crash, or after a failure of a single run.
  gave_up,
  /// Due times were left out.
  skipped,
  /// An operator cleared the failures.
  reset,
  /// The next due time was set: for a new unit, for a changed schedule, or
  /// after the store's clock went back.
  scheduled,
  /// The unit was taken off its list.
  removed,
  /// An operator gave a run up, with its retries.
  cancelled,
  /// An operator replaced the checkpoint.
  corrected,
};

inline bool is_mark(run_ending x) noexcept {
  return x >= run_ending::gave_up;
}

std::string to_string(run_ending x);

bool from_string(std::string_view name, run_ending& x);

bool from_integer(std::uint8_t raw, run_ending& x);

/// How far work has come, in steps of its own choice.
struct run_progress {
  std::uint64_t done = 0;

  /// 0 if it is not known.
  std::uint64_t total = 0;

  friend bool operator==(const run_progress&, const run_progress&) = default;
};

/// Reads "40/5000", or "40" without a total.
std::optional<run_progress> parse_progress(std::string_view text);

/// The numbers "done" and "total" at the top level of a state that is a JSON
/// object. Nothing without "done".
std::optional<run_progress> progress_in(std::string_view state);

/// The failures and due times of a unit. Each run hands them on to the next in
/// its note (ADR 60). Times are whole seconds, given in microseconds.
struct unit_standing {
  /// In a row, without a success or new progress.
  std::uint32_t failures = 0;
  /// Those that have failed for the current due time.
  std::uint32_t attempts = 0;
  /// The counts do not yet include the end of this run.
  bool is_open = false;
  /// A pool has given up since the last success.
  bool has_given_up = false;
  bool is_quarantined = false;
  /// A run that an operator asked for is not complete.
  bool is_triggered = false;
  /// The backoff that the holder of a failed run has set.
  duration pause{0};
  /// A digest of the state at the start of the run, to detect progress.
  std::uint32_t state = 0;
  /// The ID of the schedule in force, and the jitter of this unit.
  std::int64_t schedule = 0;
  duration offset{0};
  /// The earliest due time that is neither done, given up nor skipped.
  std::int64_t owed_us = 0;
  /// The due time that `attempts` and the state are about.
  std::int64_t tried_us = 0;
  /// The start of a success outside the schedule, which settles what was owed.
  std::int64_t covered_us = 0;
  /// The first and last due time of each stretch that was done or given up, in
  /// order. They tell what is left to do when the clock goes back.
  std::vector<std::pair<std::int64_t, std::int64_t>> settled = {};

  // The causes of the failures. Messages to other processes leave them out.

  /// The tokens of the last crashes in `failures`, and in `attempts`. Their
  /// holders may yet report a loss.
  std::vector<std::int64_t> crashes = {};
  std::vector<std::int64_t> crashed_attempts = {};
  /// What `attempts` and `has_given_up` were before a pool last gave up.
  std::uint32_t spent_attempts = 0;
  bool had_given_up = false;
  /// The limit at which the failures in a row have caused a quarantine.
  std::uint32_t quarantine_limit = 0;
  /// A digest of the holder of all failed attempts; 0 if there were several.
  std::uint32_t failed_on = 0;
  /// The longest time that a run took to fail.
  duration failed_after{0};
  /// The last due time that was given up, cancelled or skipped, until a run for
  /// it or for a later one succeeds.
  std::int64_t missed_us = 0;
  /// `tried_us` is a time that somebody has named, and has had no success.
  bool is_named = false;

  static constexpr std::size_t max_stretches = 5;
  static constexpr std::size_t max_crashes = 4;

  friend bool operator==(const unit_standing&, const unit_standing&) = default;
};

/// Facts about a run that its record does not show. Every field is optional.
/// Every reader of the store or of its status page can see them, so they must
/// contain no secrets.
struct run_note {
  /// Set only where the store's record would mislead.
  run_ending ending = run_ending::running;

  /// The result of the run's command.
  std::optional<std::int32_t> exit_code = {};
  std::int32_t signal = 0;

  std::optional<run_progress> progress = {};

  /// Why it ended, for people. Long text is cut.
  std::string detail = {};

  /// The operator who broke the lease or left the mark, and why.
  std::string by = {};
  std::string reason = {};

  /// The pool that ran it.
  std::string pool = {};

  /// When the unit is expected again: `rerun` after a success; at `next_us` if
  /// this run, which was due at `due_us`, succeeded; or from outside, with at
  /// least `period` between successes. A run for a time that somebody has named
  /// has no `next_us`.
  duration rerun{0};
  std::int64_t due_us = 0;
  std::int64_t next_us = 0;
  duration period{0};
  /// The unit is late if no success follows within this time. In a pool, it
  /// counts from the due time.
  duration late_after{0};
  /// Counts the runs of a pool for one due time, from 1; 0 if it is not known.
  std::uint32_t attempt = 0;
  /// How many due times got no run of their own, and the first of them.
  std::uint32_t skipped = 0;
  std::int64_t skipped_us = 0;
  /// The work could not start on this machine, which causes no quarantine.
  bool is_unstarted = false;
  /// It was stopped at its time limit.
  bool is_overdue = false;
  /// The end of what a failed command wrote to standard error. Long text loses
  /// its beginning.
  std::string output = {};
  /// Set by the library.
  std::optional<unit_standing> standing = {};
  /// Its state belongs to it and its retries, and a success clears that.
  bool is_afresh = false;
  // Set by the library. Messages to other processes leave these out.
  /// See fleet::member::list.
  std::uint32_t list = 0;
  /// It is the mark of a removal.
  bool is_removed = false;
  /// The lease is a place of a semaphore, or a lock.
  bool is_place = false;
  bool is_lock = false;
  /// It began by discarding an unfinished state: the due time of that state, or
  /// else when its first run began.
  std::int64_t discarded_us = 0;

  friend bool operator==(const run_note&, const run_note&) = default;
};

/// `note` with the fields that a pool has set in `start`, at the start of the
/// run.
run_note with_start(run_note note, const run_note& start);

inline constexpr std::size_t max_note_bytes = 768;

/// The form that stores keep: at most `max_note_bytes` of printable ASCII.
std::string encode_note(const run_note& x);

/// Skips what it cannot read. Of two values for one field, the first counts.
run_note decode_note(std::string_view text);

} // namespace leasehold
