// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/options.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

/// Turns a schedule into due rules. Times are the store's.
class timetable {
public:
  timetable(schedule times, missed_mode missed)
    : times_(std::move(times)), missed_(missed) {
    // nop
  }

  /// The latest due time; 0 before the first `advance`.
  std::int64_t at_us() const {
    return at_us_;
  }

  std::int64_t next_us() const {
    return next_us_;
  }

  /// When the latest due time counts as missed.
  std::int64_t missed_us() const {
    constexpr duration tolerance = std::chrono::minutes{1};
    return at_us_ + std::min(tolerance.count(), (next_us_ - at_us_) / 2);
  }

  /// Returns whether the latest due time has changed.
  bool advance(std::int64_t now_us) {
    // Estimates of the store's time jitter, which must not undo a due time.
    constexpr duration jitter = std::chrono::seconds{10};
    if (at_us_ - jitter.count() <= now_us && now_us < next_us_)
      return false;
    at_us_ = times_.latest(now_us);
    next_us_ = times_.next(now_us);
    return true;
  }

  /// `was_known`: the pool had the unit when it came due. `was_queued`: the
  /// unit has only waited for its turn under max_held since.
  backend::due_rule rule(bool was_known, bool was_queued) const {
    backend::due_rule result;
    result.at_us = at_us_;
    if (missed_ == missed_mode::once) {
      result.schedule = times_.id();
      result.missed_us = was_known ? 0 : at_us_;
    } else {
      result.missed_us = was_queued ? 0 : missed_us();
    }
    return result;
  }

private:
  schedule times_;
  missed_mode missed_;
  std::int64_t at_us_ = 0;
  std::int64_t next_us_ = 0;
};

} // namespace leasehold::fleet
