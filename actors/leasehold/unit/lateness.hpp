// SPDX-License-Identifier: Apache-2.0
//
// These functions compute when a unit should run, and when it is late.
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/unit/expectation.hpp"

namespace leasehold::internal {

/// Work is late a tenth of its interval after it was due, but never sooner than
/// this.
inline constexpr duration least_lateness = std::chrono::seconds{10};

/// Work is late at most this long after it was due, however long its interval
/// is, unless its pool sets `late_after`.
inline constexpr duration most_lateness = std::chrono::hours{1};

/// A date is stored as midnight in UTC, and its day ends up to this much later.
inline constexpr duration date_margin = std::chrono::hours{36};

/// When a unit is due, if that is known, and how long after that it is late.
struct expected_start {
  std::optional<store_time> at = {};
  duration slack{0};
};

expected_start expected_start_of(const unit_evidence& unit,
                                 const expectation& expected);

/// What the running member `who` expects of one of its units, whose last runs
/// have left the expectation `from_runs`.
expectation expectation_of_member(const fleet::member& who,
                                  const unit_evidence& unit,
                                  expectation from_runs);

/// Whether a run for `due` began too late to count within `limit`.
inline bool is_old_night(store_time due, store_time began, duration limit) {
  return began - due > limit + date_margin;
}

/// The times of a success; absent if there is none.
struct success_time {
  std::optional<store_time> began = {};
  std::optional<store_time> ended = {};
  /// The time that its run was for, if it had one.
  std::optional<store_time> due = {};
};

/// The last success that counts for a unit that must succeed within `limit`. A
/// run that makes up an old due time counts from that time. One for a time
/// before a due time that is still missed does not count. Nor does one if its
/// time, or a later one, had succeeded before.
success_time timely_success(const unit_evidence& unit, duration limit);

success_time timely_success(const fleet::unit_report& unit, duration limit);

/// How long after its due time a unit may wait before it counts as late, if it
/// runs every `interval`.
duration slack_of(const expectation& expected, duration interval);

/// What takes the place of `start` while the unit is running.
expected_start start_while_held(const unit_evidence& unit,
                                const expectation& expected,
                                const expected_start& start);

/// Whether a schedule or `every` sets the limits of the unit's newest run, and
/// no `late_after` overrides them.
bool is_limited_by_period(const unit_evidence& unit,
                          const expectation& expected);

/// The last run, if it was stopped and nobody has resumed or cancelled it.
const history_entry* stopped_run(const unit_evidence& unit);

/// Since when an unfinished unit has waited for a holder, if it does. `due` is
/// its expected start.
std::optional<store_time> waiting_since(const unit_evidence& unit,
                                        const expectation& expected,
                                        std::optional<store_time> due,
                                        store_time now);

} // namespace leasehold::internal
