// SPDX-License-Identifier: Apache-2.0
//
// A unit's standing: its failure counts and due times. Each run stores it in
// its note, as a `unit_standing`, and the next run reads it there (ADR 60).
#pragma once

#include "leasehold/store_time.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace leasehold::internal {

/// The later of two times. Here, as in each comparison of optional times, an
/// absent time comes before all others.
constexpr std::optional<store_time> later_of(std::optional<store_time> x,
                                             std::optional<store_time> y) {
  return std::max(x, y);
}

/// How often a unit has failed, and what has followed from that. counting.hpp
/// has the rules.
struct failure_counts {
  /// How many runs have failed in a row, without a success or new progress.
  std::uint32_t failures = 0;
  /// How many attempts have failed for the time that was tried.
  std::uint32_t attempts = 0;
  /// A pool has given up since the unit's last success or reset.
  bool has_given_up = false;
  bool is_quarantined = false;
  /// The `quarantine_after` of the policy that has quarantined the unit.
  std::uint32_t quarantine_limit = 0;
  /// The pause before the next attempt, as the holder of a failed run set it.
  std::optional<duration> pause = {};
  /// The digest of the holder on which all failed attempts ran, if it was one.
  std::optional<std::uint32_t> failed_on = {};
  /// The longest time that a run took to fail.
  duration failed_after{0};

  // The remaining fields serve to take back a crash, if its holder reports that
  // it has only lost its lease.

  /// The tokens of the last crashes that `failures` and `attempts` count.
  std::vector<std::int64_t> crashes = {};
  std::vector<std::int64_t> crashed_attempts = {};
  /// What `attempts` and `has_given_up` were just before a pool last gave up.
  std::uint32_t spent_attempts = 0;
  bool had_given_up = false;

  friend bool operator==(const failure_counts&, const failure_counts&)
    = default;
};

/// The times from `first` up to and including `last`.
struct time_range {
  store_time first;
  store_time last;

  friend bool operator==(const time_range&, const time_range&) = default;
};

/// Where a unit is on its schedule. due_times.hpp has the rules.
struct due_times {
  /// The ID of the schedule in force.
  std::optional<std::int64_t> schedule = {};
  /// The jitter that is added to each due time of this unit.
  duration offset{0};
  /// The earliest scheduled time that has not succeeded, and was neither given
  /// up nor skipped. It is absent unless the unit is on a schedule.
  std::optional<store_time> owed = {};
  /// The time to which the attempts and the stored checkpoint belong.
  std::optional<store_time> tried = {};
  /// A run was requested explicitly for `tried`, and has not succeeded yet.
  bool is_named = false;
  /// The named time, or else the start, of a success that the schedule did not
  /// start. That success also counts for all earlier due times.
  std::optional<store_time> covered = {};
  /// The last time that was given up, cancelled or skipped, until a run for it
  /// or for a later time succeeds.
  std::optional<store_time> missed = {};
  /// The scheduled times that were done or given up, in order. If the store's
  /// clock goes back, they show which times need no second run.
  std::vector<time_range> settled = {};

  friend bool operator==(const due_times&, const due_times&) = default;
};

struct standing {
  failure_counts counts = {};
  due_times due = {};

  // The remaining fields describe the run that stores the standing.

  /// The standing is from the start of the run, and lacks how it ended.
  bool is_open = false;
  /// An operator has triggered the run, and it is not complete yet.
  bool is_triggered = false;
  /// The digest of the checkpoint at the start of the run, to detect progress.
  std::optional<std::uint32_t> state = {};

  friend bool operator==(const standing&, const standing&) = default;
};

} // namespace leasehold::internal
