// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace leasehold::fleet {

/// How to treat due times at which a unit could not start.
enum class missed_mode : std::uint8_t {
  /// One run makes up for all missed due times.
  once,
  skip,
  /// Each missed time gets its run, oldest first. A time that fails holds back
  /// the later ones, until it succeeds or is given up.
  all,
};

std::string to_string(missed_mode x);

bool from_string(std::string_view name, missed_mode& x);

bool from_integer(std::uint8_t raw, missed_mode& x);

/// A cron expression in a time zone. A value: cheap to copy, and thread-safe.
/// Times are microseconds since the Unix epoch.
///
/// The five fields are minute, hour, day of the month, month and day of the
/// week. Each is a list of `*`, values or ranges, optionally with a `/step`.
/// Months and weekdays may be names (`jan`, `monday`). One of the two day
/// fields must be `*`. `@hourly`, `@daily`, `@midnight`,
/// `@weekly`, `@monthly`, `@yearly` and `@annually` are short forms.
///
/// In the day fields, `?` is `*`, `L` is the last day of the month, `mon#1` its
/// first Monday and `friL` its last Friday. A leading `CRON_TZ=ZONE` or
/// `TZ=ZONE` replaces the argument `zone`. Without any zone the times are in
/// UTC, and a pool refuses them if this machine's zone would give other times.
///
/// When clocks change, a fixed hour that does not exist is due once, at the end
/// of the gap. One that comes twice is due the first time, or both times if the
/// minutes begin with `*`. Hours that begin with `*` are due whenever the clock
/// shows them.
///
/// Several expressions with `;` between them are due whenever one of them is.
class schedule {
public:
  /// As `parse`, but throws std::runtime_error.
  explicit schedule(std::string_view cron, std::string_view zone = {});

  /// Returns the schedule, or a message that says what is wrong and how to
  /// correct it.
  static std::variant<schedule, std::string> parse(std::string_view cron,
                                                   std::string_view zone = {});

  /// Parses the format of `text()`; the input need not be trusted. Returns
  /// nothing if it is invalid, or if this machine lacks the time zone. A text
  /// may restrict both day fields. If neither begins with `*`, a day need only
  /// match one.
  static std::optional<schedule> from_text(std::string_view text);

  /// The fields as written and then the zone, with single spaces:
  /// "0 2 * * * Europe/Berlin". Several are joined by "; ".
  const std::string& text() const;

  /// The first due time after `time_us`.
  std::int64_t next(std::int64_t time_us) const;

  /// The last due time that is not after `time_us`.
  std::int64_t latest(std::int64_t time_us) const;

  /// A positive number that identifies the schedule. It is the same for
  /// schedules that differ only in spelling.
  std::int64_t id() const noexcept;

  /// Empty unless some expression has no zone, and UTC and this machine's zone
  /// give it different times within a year from `now_us`.
  std::string zone_problem(std::int64_t now_us) const;

private:
  struct rules;

  schedule(std::string_view cron, std::string_view zone, bool is_stored);

  std::shared_ptr<const rules> rules_;
};

} // namespace leasehold::fleet
