// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/nearest.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/text.hpp"

#include <date/tz.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <limits>
#include <sstream>
#include <stdexcept>
#include <vector>

namespace leasehold::fleet {

namespace {

using std::chrono::microseconds;
using value_set = std::bitset<60>;

// February 29 on a given weekday may be 40 years away.
constexpr int horizon_days = 41 * 366;

struct cron_field {
  const char* title;
  unsigned low;
  unsigned high;
  /// Three letters each, from `low` on.
  std::string_view names;
};

constexpr std::array<cron_field, 5> cron_fields{{
  {"minute", 0, 59, ""},
  {"hour", 0, 23, ""},
  {"day of the month", 1, 31, ""},
  {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
  {"day of the week", 0, 7, "sunmontuewedthufrisat"},
}};

unsigned read_value(std::string_view text, const cron_field& field) {
  for (std::size_t i = 0; i < field.names.size(); i += 3)
    if (field.names.substr(i, 3) == text)
      return field.low + static_cast<unsigned>(i / 3);
  auto value = internal::parse_number<unsigned>(text);
  if (!value || *value < field.low || *value > field.high)
    throw std::invalid_argument{
      printable(text) + " is not a valid " + field.title + "; use "
      + std::to_string(field.low) + " to " + std::to_string(field.high)
      + (field.names.empty() ? "" : " or a three-letter name")};
  return *value;
}

void read_item(std::string_view item, const cron_field& field, value_set& to) {
  auto slash = item.find('/');
  auto range = item.substr(0, slash);
  auto step = slash == item.npos ? 1
                                 : read_value(item.substr(slash + 1),
                                              {"step", 1, field.high + 1, ""});
  auto first = field.low;
  auto last = field.high;
  if (auto dash = range.find('-'); dash != range.npos) {
    first = read_value(range.substr(0, dash), field);
    last = read_value(range.substr(dash + 1), field);
    // Sunday is both 0 and 7.
    if (&field == &cron_fields.back() && first > 0 && last == 0)
      last = field.high;
  } else if (range != "*") {
    first = read_value(range, field);
    if (slash == item.npos)
      last = first;
  }
  if (first > last)
    throw std::invalid_argument{
      "the range " + printable(range)
      + " runs backwards; write two ranges, as in 22-23,0-2"};
  for (auto x = first; x <= last; x += step)
    to.set(x);
}

value_set read_field(std::string_view text, const cron_field& field) {
  value_set result;
  for (auto& item : internal::split(text, ','))
    read_item(item, field, result);
  return result;
}

std::vector<std::string> split_fields(std::string text) {
  constexpr std::pair<std::string_view, const char*> short_forms[]
    = {{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
       {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
       {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
       {"@annually", "0 0 1 1 *"}};
  text = internal::to_lower(text);
  std::vector<std::string> words;
  std::istringstream in{text};
  for (std::string word; in >> word;)
    words.push_back(word);
  if (words.size() == 1 && words[0].starts_with('@')) {
    for (auto& [name, meaning] : short_forms)
      if (name == words[0])
        return split_fields(meaning);
    throw std::invalid_argument{
      "unknown short form; use @hourly, @daily, @weekly, @monthly or @yearly"};
  }
  if (words.size() != cron_fields.size())
    throw std::invalid_argument{
      "it needs 5 fields and has " + std::to_string(words.size())
      + "; write minute, hour, day of the month, month and day of the week, as "
        "in \"0 2 * * *\""};
  return words;
}

/// Null for UTC, which needs no database.
const date::time_zone* find_zone(std::string_view name) {
  if (name == "UTC")
    return nullptr;
  std::vector<std::string> known;
  try {
    for (auto& zone : date::get_tzdb().zones) {
      if (zone.name() == name) {
        // Reads its file now, so that later calls cannot fail.
        zone.get_info(date::sys_seconds{});
        return &zone;
      }
      known.push_back(zone.name());
    }
  } catch (const std::exception&) {
    known.clear();
  }
  auto meant = nearest(known, name);
  throw std::runtime_error{
    "time zone " + printable(name)
    + (known.empty()   ? " cannot be read; install tzdata"
       : meant.empty() ? " is unknown; use a name such as Europe/Berlin or UTC"
                       : " is unknown; did you mean " + meant + "?")};
}

} // namespace

struct schedule::rules {
  value_set minutes, hours, days, months, weekdays;
  bool fixed_hours = false;
  bool either_day = false;
  const date::time_zone* zone = nullptr;
  std::int64_t id = 0;

  explicit rules(const std::vector<std::string>& words)
    : minutes(read_field(words[0], cron_fields[0])),
      hours(read_field(words[1], cron_fields[1])),
      days(read_field(words[2], cron_fields[2])),
      months(read_field(words[3], cron_fields[3])),
      weekdays(read_field(words[4], cron_fields[4])),
      fixed_hours(!words[1].starts_with('*')),
      either_day(!words[2].starts_with('*') && !words[4].starts_with('*')) {
    if (weekdays[7])
      weekdays.set(0).reset(7);
  }

  bool matches(date::local_days day) const {
    date::year_month_day parts{day};
    auto by_month = days[static_cast<unsigned>(parts.day())];
    auto by_week = weekdays[date::weekday{day}.c_encoding()];
    return months[static_cast<unsigned>(parts.month())]
           && (either_day ? by_month || by_week : by_month && by_week);
  }

  /// Calls `due` for each moment that counts as this local time.
  template <class F>
  void resolve(date::local_seconds time, F& due) const {
    auto info = zone != nullptr ? zone->get_info(time) : date::local_info{};
    if (info.result != date::local_info::nonexistent)
      due(time.time_since_epoch() - info.first.offset);
    else if (fixed_hours)
      due(info.first.end.time_since_epoch());
    if (info.result == date::local_info::ambiguous && !fixed_hours)
      due(time.time_since_epoch() - info.second.offset);
  }

  static constexpr auto never = std::numeric_limits<std::int64_t>::max() / 2;

  /// How far the nearest due time is, forwards (1) or backwards (-1).
  std::int64_t distance(std::int64_t from_us, int direction) const {
    auto best = never;
    auto consider = [&](microseconds time) {
      if (auto away = (time.count() - from_us) * direction; away >= 0)
        best = std::min(best, away);
    };
    date::days step{direction};
    // The local date differs from that in UTC by at most one day.
    auto day
      = date::local_days{date::floor<date::days>(microseconds{from_us})} - step;
    for (int i = 0; i < horizon_days && best == never; ++i, day += step) {
      if (!matches(day))
        continue;
      for (unsigned hour = 0; hour < 24; ++hour)
        for (unsigned minute = 0; hours[hour] && minute < 60; ++minute)
          if (minutes[minute])
            resolve(day + std::chrono::hours{hour}
                      + std::chrono::minutes{minute},
                    consider);
    }
    return best;
  }
};

schedule::schedule(std::string_view cron, std::string_view zone) {
  std::shared_ptr<rules> x;
  try {
    x = std::make_shared<rules>(split_fields(std::string{cron}));
    if (x->distance(0, 1) == rules::never)
      throw std::invalid_argument{
        "that date does not exist; correct the day or the month"};
  } catch (const std::invalid_argument& problem) {
    throw std::runtime_error{"cron expression " + printable(cron) + ": "
                             + problem.what()};
  }
  x->zone = find_zone(zone);
  std::string meaning{zone};
  for (auto& set : {x->minutes, x->hours, x->days, x->months, x->weekdays})
    meaning += set.to_string();
  meaning += x->either_day ? '|' : '&';
  // 52 bits, which every store keeps exactly.
  x->id = static_cast<std::int64_t>(internal::digest_of(meaning) >> 12) | 1;
  rules_ = std::move(x);
}

std::variant<schedule, std::string> schedule::parse(std::string_view cron,
                                                    std::string_view zone) {
  try {
    return schedule{cron, zone};
  } catch (const std::runtime_error& problem) {
    return std::string{problem.what()};
  }
}

std::int64_t schedule::next(std::int64_t time_us) const {
  return time_us + 1 + rules_->distance(time_us + 1, 1);
}

std::int64_t schedule::latest(std::int64_t time_us) const {
  return time_us - rules_->distance(time_us, -1);
}

std::int64_t schedule::id() const noexcept {
  return rules_->id;
}

} // namespace leasehold::fleet
