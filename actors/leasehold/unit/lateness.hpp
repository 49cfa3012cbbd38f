// SPDX-License-Identifier: Apache-2.0
//
// These functions compute when a unit should run, and when it is late. Their
// argument `expected` holds the unit's schedule or interval.
#pragma once

#include "leasehold/fleet/overview.hpp"

#include <cstdint>

namespace leasehold::fleet {

/// Work is late a tenth of its interval after it was due, but never sooner than
/// this.
inline constexpr duration least_lateness = std::chrono::seconds{10};

/// Work is late at most this long after it was due, however long its interval
/// is, unless its pool sets `late_after`.
inline constexpr duration most_lateness = std::chrono::hours{1};

/// When a unit is due, and how long after that it is late.
struct due_time {
  std::int64_t at_us = 0;
  std::int64_t slack_us = 0;
};

due_time due_time_of(const unit_report& x, const run_note& expected);

/// A date is stored as midnight in UTC, and its day ends up to this much later.
inline constexpr duration date_margin = std::chrono::hours{36};

/// Whether a run for `due_us` began too late to count within `limit`.
inline bool is_old_night(std::int64_t due_us, std::int64_t began_us,
                         duration limit) {
  return due_us != 0 && duration{began_us - due_us} > limit + date_margin;
}

/// The times of a success; 0 if there is none.
struct success_time {
  std::int64_t began_us = 0;
  std::int64_t ended_us = 0;
  /// The time that its run was for, if it had one.
  std::int64_t due_us = 0;
};

/// The last success that counts for a unit that must succeed within `limit`. A
/// run that makes up an old due time counts from that time. One for a time
/// before a due time that is still missed does not count. Nor does one if its
/// time, or a later one, had succeeded before.
success_time timely_success(const unit_report& x, duration limit);

/// How long after its due time a unit may wait before it counts as late, if it
/// runs every `interval_us`.
std::int64_t slack_of(const run_note& expected, std::int64_t interval_us);

/// Whether the work may be a service, whose run need never end. Such work has
/// no schedule and no limit for lateness, and repeats in less than a minute.
bool may_be_service(const run_note& expected);

/// How long after its due time a unit that is running counts as late.
duration slack_while_held(const unit_report& x, const run_note& expected,
                          const due_time& due);

/// The last run, if it was stopped and nobody has resumed or cancelled it.
const run_record* stopped_run(const unit_report& x);

/// Since when an unfinished unit has waited for a holder; 0 if it does not.
std::int64_t waiting_since(const unit_report& x, const run_note& expected,
                           std::int64_t now_us);

} // namespace leasehold::fleet
