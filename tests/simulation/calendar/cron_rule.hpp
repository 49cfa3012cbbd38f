// SPDX-License-Identifier: Apache-2.0
//
// Calendars with one time in each hour, date, week or month, in zones without
// summer time. Their times are computed here, and not by the library.
#pragma once

#include "leasehold/store_time.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace leasehold::proof {

using internal::store_time;

enum class grain : std::uint8_t { hour, date, week, month };

/// The number of an hour in UTC, or of a date, week or month in a rule's zone.
using period = std::int64_t;

struct cron_rule {
  grain length = grain::date;
  const char* zone = "UTC";
  std::chrono::minutes ahead{0};
  /// How long after the start of each period it is due, by the zone's clock.
  std::chrono::minutes shift{0};
  /// It is written as "day" or "hour", on a machine in that zone.
  bool is_word = false;

  /// The five fields.
  std::string expression() const;

  /// The value of the option `every`.
  std::string every() const;

  /// The instant at which the time of a period comes.
  store_time start(period x) const;

  /// That time as the work gets it.
  store_time due(period x) const;

  /// The date of that time in the rule's zone, such as "2027-03-01".
  std::string date(period x) const;

  /// The last period whose time has come at `instant`.
  period period_at(store_time instant) const;

  std::optional<period> period_of(store_time time) const;
};

/// Two of these rules have the same due time only for the same period.
std::span<const cron_rule> cron_rules(grain length);

} // namespace leasehold::proof
