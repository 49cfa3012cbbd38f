// SPDX-License-Identifier: Apache-2.0
//
// Which due times of two calendars stand for the same work, as after a change
// of a job's expression or zone.
#pragma once

#include "leasehold/schedule/calendar.hpp"

namespace leasehold::internal {

/// The period around a due time of one calendar: its month, week, date or hour,
/// whichever is the longest in which neither calendar has two times. Dates are
/// in each calendar's zone, hours in UTC, and weeks begin on Monday.
class same_period {
public:
  /// `other` must outlive this object.
  same_period(const calendar& own, store_time due, const calendar& other);

  /// Whether a due time of the other calendar lies in the period.
  bool has(store_time due) const;

  /// The first time of the other calendar that is neither in the period, nor
  /// before the due time that it is around.
  store_time first_after() const;

  /// The time of the other calendar in the period, if it has one.
  std::optional<store_time> time_in_it() const;

private:
  enum class length : std::uint8_t { month, week, date, hour };

  static std::int64_t number_of(length of, const calendar& times,
                                store_time due);

  const calendar& other_;
  store_time start_;
  /// Absent if a calendar has two times in one hour.
  std::optional<length> length_;
  std::int64_t number_ = 0;
};

} // namespace leasehold::internal
