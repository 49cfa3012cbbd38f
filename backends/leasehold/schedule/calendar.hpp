// SPDX-License-Identifier: Apache-2.0
//
// The due times of a pool's schedule, or of the option `every`.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/store_time.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// A clock counts as wrong if it differs from the store's by more than this.
inline constexpr duration tolerated_skew = std::chrono::seconds{2};

/// No clock on earth is further ahead of UTC.
inline constexpr duration most_ahead = std::chrono::hours{14};

/// A cron schedule, or the dates or full hours of a machine. A due time is an
/// instant, except that a date is written as its midnight in UTC. `due_clock`
/// and `start_of` convert between the two.
class calendar {
public:
  explicit calendar(fleet::schedule times) : cron_(std::move(times)) {
    // nop
  }

  /// The dates of a machine whose clock is `ahead` of UTC.
  static calendar of_dates(duration ahead = {}) {
    return {std::chrono::days{1}, ahead};
  }

  /// Reads the option `every` at the instant `now`: "hour" or "day", both in
  /// this machine's zone, or a cron expression that names its zone. A failure
  /// continues a sentence that begins with the name of the option.
  static fallible<calendar> parse(std::string_view every, store_time now);

  /// Parses the format of `text()`; the input need not be trusted.
  static std::optional<calendar> from_text(std::string_view text);

  /// The text of the schedule, or "day" or "hour" and the seconds by which the
  /// machine is ahead of UTC, as in "day 3600".
  std::string text() const;

  /// Null for dates and hours.
  const fleet::schedule* cron() const {
    return cron_ ? &*cron_ : nullptr;
  }

  bool has_dates() const {
    return step_ == std::chrono::days{1};
  }

  bool has_same_times(const calendar& other) const;

  /// The last due time that is not after `time`.
  store_time latest(store_time time) const;

  /// The first due time after `time`.
  store_time next(store_time time) const;

  bool has(store_time due) const {
    return latest(due) == due;
  }

  /// An instant as a time that compares with due times.
  store_time due_clock(store_time instant) const {
    return has_dates() ? instant + ahead_ : instant;
  }

  /// The instant at which a due time comes.
  store_time start_of(store_time due) const {
    return has_dates() && has(due) ? due - ahead_ : due;
  }

  /// The date of a due time in the calendar's zone.
  std::chrono::sys_days date_of(store_time due) const;

private:
  calendar(duration step, duration ahead) : step_(step), ahead_(ahead) {
    // nop
  }

  std::optional<fleet::schedule> cron_;
  /// These two are zero for a schedule.
  duration step_{0};
  duration ahead_{0};
};

/// The calendar that the time `due` belongs to, for a unit that is known to
/// have `known`. Midnight in UTC is a date, unless `known` has that time.
std::optional<calendar> calendar_for(std::optional<calendar> known,
                                     store_time due);

} // namespace leasehold::internal
