// SPDX-License-Identifier: Apache-2.0
//
// Formats and parses due times, the times at which a schedule calls for a run.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/store_time.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Formats a due time, as in "2027-03-01T02:00:00Z".
std::string due_text(std::int64_t due_us);

inline std::string due_text(store_time due) {
  return due_text(to_us(due));
}

/// Formats a date, as in "2027-03-01".
inline std::string date_text(std::chrono::sys_days date) {
  return due_text(date).substr(0, 10);
}

/// Formats a time in this machine's zone, as in "2027-03-01 11:00 JST".
std::string local_due_text(std::int64_t due_us);

inline std::string local_due_text(store_time due) {
  return local_due_text(to_us(due));
}

/// Whether a due time is midnight in UTC, as which a date is stored.
inline bool is_midnight(std::int64_t due_us) {
  return due_us != 0 && due_us % 86'400'000'000 == 0;
}

inline bool is_midnight(store_time due) {
  return is_midnight(to_us(due));
}

/// Parses a date such as "2027-03-01" as midnight in UTC; 0 if `text` is none.
std::int64_t parse_date(std::string_view text);

/// Parses a time such as "2027-03-01T02:00:00Z". A space may replace the T, and
/// seconds or minutes may be left out. Without an offset, the time is in this
/// machine's zone. With `times`, it must be a due time of that schedule, and a
/// date alone means the due time on that day. Without `times`, a date means
/// midnight in UTC.
fallible<std::int64_t> parse_due(std::string_view text,
                                 const fleet::schedule* times = nullptr);

/// As `parse_due` without a schedule, for the time that a run is for. It also
/// refuses a time that has not come anywhere on earth at `now_us`.
fallible<std::int64_t> parse_past_due(std::string_view text,
                                      std::int64_t now_us);

/// The date of a time in the zone of a schedule, as midnight in UTC.
std::int64_t date_in(const fleet::schedule& times, std::int64_t time_us);

} // namespace leasehold::internal
