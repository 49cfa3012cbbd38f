// SPDX-License-Identifier: Apache-2.0
#include "simulation/calendar/cron_rule.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"

#include <array>

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

using std::chrono::days;

constexpr std::chrono::sys_days first_monday{1970y / 1 / 5};

/// The start of a date, week or month, by the clock of any zone.
store_time first_day_of(grain length, period x) {
  if (length == grain::month)
    return std::chrono::sys_days{1970y / 1 / 1 + std::chrono::months{x}};
  return length == grain::week ? first_monday + days{7 * x}
                               : std::chrono::sys_days{days{x}};
}

} // namespace

std::string cron_rule::expression() const {
  auto day = shift / days{1} + 1;
  return formatted("{} {} {} * {}", shift % 1h / 1min,
                   length == grain::hour ? "*"
                                         : std::to_string(shift % days{1} / 1h),
                   length == grain::month ? std::to_string(day) : "*",
                   length == grain::week ? std::to_string(day) : "*");
}

std::string cron_rule::every() const {
  if (is_word)
    return length == grain::hour ? "hour" : "day";
  return formatted("CRON_TZ={} {}", zone, expression());
}

store_time cron_rule::start(period x) const {
  if (length == grain::hour)
    return store_time{x * 1h + (shift - ahead + 24h) % 1h};
  return first_day_of(length, x) + shift - ahead;
}

store_time cron_rule::due(period x) const {
  return is_word && length == grain::date ? first_day_of(length, x) : start(x);
}

std::string cron_rule::date(period x) const {
  return internal::date_text(std::chrono::floor<days>(start(x) + ahead));
}

period cron_rule::period_at(store_time instant) const {
  constexpr std::array<duration, 4> usual{1h, days{1}, days{7},
                                          std::chrono::months{1}};
  period x
    = instant.time_since_epoch() / usual.at(static_cast<std::size_t>(length))
      + 2;
  while (start(x) > instant)
    --x;
  return x;
}

std::optional<period> cron_rule::period_of(store_time time) const {
  auto near = period_at(time);
  for (auto x : {near, near + 1})
    if (due(x) == time)
      return x;
  return std::nullopt;
}

std::span<const cron_rule> cron_rules(grain length) {
  using enum grain;
  static constexpr auto hours = std::to_array<cron_rule>({
    {hour, "UTC", 0h, 0min},
    {hour, "UTC", 0h, 55min},
    {hour, "Asia/Kolkata", 330min, 40min},
    {hour, "Asia/Tokyo", 9h, 0min, true},
    {hour, "Asia/Kolkata", 330min, 0min, true},
  });
  static constexpr auto dates = std::to_array<cron_rule>({
    {date, "UTC", 0h, 0h},
    {date, "UTC", 0h, 2h + 5min},
    {date, "UTC", 0h, 23h + 50min},
    {date, "Asia/Tokyo", 9h, 2h + 10min},
    {date, "America/Phoenix", -7h, 22h + 15min},
    {date, "Asia/Kolkata", 330min, 12h},
    {date, "UTC", 0h, 0h, true},
    {date, "Asia/Tokyo", 9h, 0h, true},
    {date, "America/Phoenix", -7h, 0h, true},
  });
  static constexpr auto weeks = std::to_array<cron_rule>({
    {week, "UTC", 0h, 0h},
    {week, "Asia/Tokyo", 9h, 2h},
    {week, "UTC", 0h, days{4} + 18h},
    {week, "America/Phoenix", -7h, days{6} + 22h},
  });
  static constexpr auto months = std::to_array<cron_rule>({
    {month, "UTC", 0h, 0h},
    {month, "Asia/Tokyo", 9h, 0h},
    {month, "America/Phoenix", -7h, 3h},
    {month, "UTC", 0h, days{14} + 6h},
  });
  const std::array<std::span<const cron_rule>, 4> all{hours, dates, weeks,
                                                      months};
  return all.at(static_cast<std::size_t>(length));
}

} // namespace leasehold::proof
