// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/schedule/local_zone.hpp"
#include "leasehold/schedule/zones.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/enum_names.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <bitset>
#include <limits>
#include <ranges>
#include <set>
#include <sstream>
#include <stdexcept>
#include <vector>

namespace leasehold::fleet {

namespace {

using std::chrono::microseconds;
using value_set = std::bitset<60>;

// How far to search for a due time. February 29 on a given weekday may be 40
// years away.
constexpr int horizon_days = 41 * 366;
// The number of expressions is limited, because each process that runs a
// schedule publishes it in the store.
constexpr int most_cron_lines = 32;

struct cron_field {
  const char* title;
  unsigned low;
  unsigned high;
  /// The names of the values from `low` on. Their first three letters are
  /// accepted too.
  std::array<std::string_view, 12> names{};
  /// The other forms that the field accepts, for an error message.
  const char* hint = "";
};

constexpr std::array<cron_field, 5> cron_fields{{
  {"minute", 0, 59},
  {"hour", 0, 23},
  {"day of the month", 1, 31, {}, ", or L for the last"},
  {"month",
   1,
   12,
   {"january", "february", "march", "april", "may", "june", "july", "august",
    "september", "october", "november", "december"},
   " or a name"},
  {"day of the week",
   0,
   7,
   {"sunday", "monday", "tuesday", "wednesday", "thursday", "friday",
    "saturday"},
   ", a name, MON#1 for the first Monday or FRIL for the last Friday"},
}};

// In the set of days, bit 0 stands for the last day of the month. The set of
// weekdays has rows of 8 bits: row 0 for every week, rows 1 to 5 for that week
// of the month, and row 6 for its last week.
constexpr unsigned last_day = 0;
constexpr unsigned week_row = 8;
constexpr unsigned last_week = 6;

unsigned read_value(std::string_view text, const cron_field& field) {
  for (unsigned i = 0; text.size() >= 3 && i < field.names.size(); ++i)
    if (field.names[i].starts_with(text))
      return field.low + i;
  auto value = internal::parse_number<unsigned>(text);
  if (!value || *value < field.low || *value > field.high)
    throw std::invalid_argument{internal::printable(text) + " is not a valid "
                                + field.title + "; use "
                                + std::to_string(field.low) + " to "
                                + std::to_string(field.high) + field.hint};
  return *value;
}

void read_item(std::string_view item, const cron_field& field, value_set& to) {
  auto slash = item.find('/');
  auto range = item.substr(0, slash);
  auto step = slash == item.npos ? 1
                                 : read_value(item.substr(slash + 1),
                                              {"step", 1, field.high + 1});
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
      "the range " + internal::printable(range)
      + " runs backwards; write two ranges, as in 22-23,0-2"};
  for (auto x = first; x <= last; x += step)
    to.set(x);
}

value_set read_field(std::string_view text, const cron_field& field) {
  auto is_weekday = &field == &cron_fields[4];
  value_set result;
  auto set_weekday = [&](std::string_view day, unsigned week) {
    result.set(week * week_row + read_value(day, field) % 7);
  };
  for (auto& item : internal::split(text, ',')) {
    if (&field == &cron_fields[2] && item == "l")
      result.set(last_day);
    else if (auto hash = item.find('#'); is_weekday && hash != item.npos)
      set_weekday(
        item.substr(0, hash),
        read_value(item.substr(hash + 1), {"week of the month", 1, 5}));
    else if (is_weekday && item.size() > 1 && item.ends_with('l'))
      set_weekday(item.substr(0, item.size() - 1), last_week);
    else
      read_item(item, field, result);
  }
  return result;
}

std::vector<std::string> cron_words(std::string_view text) {
  std::istringstream in{std::string{text}};
  return {std::from_range, std::views::istream<std::string>(in)};
}

std::vector<std::string> split_fields(std::string_view text) {
  constexpr std::pair<std::string_view, const char*> short_forms[]
    = {{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
       {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
       {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
       {"@annually", "0 0 1 1 *"}};
  auto words = cron_words(internal::to_lower(text));
  if (!words.empty() && words[0] == "@every")
    throw std::invalid_argument{
      "an interval is no schedule; use rerun in its place, or name times on "
      "the clock, as in \"*/5 * * * *\""};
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
        "in \"0 2 * * *\""
      + (words.size() < cron_fields.size()
           ? ""
           : "; leave out seconds, year and command, and write weekdays as "
             "names")};
  for (auto* day : {&words[2], &words[4]})
    if (*day == "?")
      *day = "*";
  return words;
}

struct cron_line {
  value_set minutes, hours, days, months, weekdays;
  bool fixed_hours = false;
  bool fixed_minutes = false;
  bool either_day = false;
  bool has_zone = false;
  cctz::time_zone zone = cctz::utc_time_zone();
  std::string text;
  std::int64_t id = 0;

  explicit cron_line(const std::vector<std::string>& words)
    : minutes(read_field(words[0], cron_fields[0])),
      hours(read_field(words[1], cron_fields[1])),
      days(read_field(words[2], cron_fields[2])),
      months(read_field(words[3], cron_fields[3])),
      weekdays(read_field(words[4], cron_fields[4])),
      fixed_hours(!words[1].starts_with('*')),
      fixed_minutes(!words[0].starts_with('*')),
      either_day(!words[2].starts_with('*') && !words[4].starts_with('*')) {
    if (weekdays[7])
      weekdays.set(0).reset(7);
  }

  bool matches(cctz::civil_day day) const {
    if (!months[static_cast<unsigned>(day.month())])
      return false;
    auto number = static_cast<unsigned>(day.day());
    auto left = cctz::civil_day{cctz::civil_month{day} + 1} - day;
    // cctz numbers weekdays from Monday, and cron from Sunday.
    auto weekday = (static_cast<unsigned>(cctz::get_weekday(day)) + 1) % 7;
    auto in_week = [&](unsigned x) { return weekdays[x * week_row + weekday]; };
    auto by_month = days[number] || (left == 1 && days[last_day]);
    auto by_week = in_week(0) || in_week((number + 6) / 7)
                   || (left <= 7 && in_week(last_week));
    return either_day ? by_month || by_week : by_month && by_week;
  }

  /// Calls `due` for each instant at which this local time is due. Returns
  /// whether the local time occurs exactly once, which a change of clocks may
  /// prevent.
  template <class F>
  bool resolve(cctz::civil_minute time, F& due) const {
    auto info = zone.lookup(time);
    if (info.kind != info.SKIPPED)
      due(info.pre.time_since_epoch());
    else if (fixed_hours)
      due(info.trans.time_since_epoch());
    if (info.kind == info.REPEATED && !(fixed_hours && fixed_minutes))
      due(info.post.time_since_epoch());
    return info.kind == info.UNIQUE;
  }

  /// The local time at which the search for a due time begins. Near a change of
  /// clocks, a forward search (`direction` 1) begins earlier and a backward one
  /// (-1) later, so that no due time is missed.
  cctz::civil_minute start_of(std::int64_t from_us, int direction) const {
    std::chrono::sys_seconds from{
      std::chrono::floor<std::chrono::seconds>(microseconds{from_us})};
    constexpr std::chrono::seconds day = std::chrono::days{1};
    auto [low, high] = std::minmax(
      {zone.lookup(from - day).offset, zone.lookup(from + day).offset});
    auto now = zone.lookup(from);
    return cctz::civil_minute{now.cs
                              + ((direction > 0 ? low : high) - now.offset)};
  }

  static constexpr auto never = std::numeric_limits<std::int64_t>::max() / 2;

  /// How far the nearest due time is, forwards (1) or backwards (-1).
  std::int64_t distance(std::int64_t from_us, int direction) const {
    auto best = never;
    auto consider = [&](microseconds time) {
      if (auto away = (time.count() - from_us) * direction; away >= 0)
        best = std::min<std::int64_t>(best, away);
    };
    constexpr int day_minutes = 24 * 60;
    auto start = start_of(from_us, direction);
    cctz::civil_day day{start};
    auto at = start.hour() * 60 + start.minute();
    for (int i = 0; i < horizon_days && best == never; ++i, day += direction) {
      if (matches(day))
        for (; at >= 0 && at < day_minutes; at += direction)
          if (hours[static_cast<unsigned>(at / 60)]
              && minutes[static_cast<unsigned>(at % 60)]
              && resolve(cctz::civil_minute{day} + at, consider)
              && best != never)
            break;
      at = direction > 0 ? 0 : day_minutes - 1;
    }
    return best;
  }
};

/// Refuses an expression that restricts both day fields. Cron runs it on the
/// days that match either, or both if one has a step, and others differ again.
void check_day_fields(const std::vector<std::string>& words,
                      const std::string& zone_prefix) {
  auto is_open = [&words](std::size_t i) {
    return words[i].starts_with('*')
           && read_field(words[i], cron_fields[i])
                == read_field("*", cron_fields[i]);
  };
  if (is_open(2) || is_open(4))
    return;
  auto with = [&](const std::string& days, const std::string& weekdays) {
    return zone_prefix + words[0] + ' ' + words[1] + ' ' + days + ' ' + words[3]
           + ' ' + weekdays;
  };
  throw std::invalid_argument{
    "it restricts both the day of the month and the day of the week, which "
    "schedulers read in different ways; for the days that match both, use #, "
    "as in TUE#1,TUE#3 for the first and third Tuesday; for those that match "
    "either, write two expressions: \""
    + with(words[2], "*") + "; " + with("*", words[4]) + '"'};
}

cron_line read_cron_line(std::string_view cron, std::string_view zone,
                         bool is_stored) {
  std::string zone_name{zone.empty() ? "UTC" : zone};
  std::string zone_prefix;
  std::string fields;
  for (auto& word : cron_words(cron)) {
    if (fields.empty()
        && (word.starts_with("CRON_TZ=") || word.starts_with("TZ="))) {
      zone_name = word.substr(word.find('=') + 1);
      zone_prefix = word + ' ';
    } else {
      fields += word + ' ';
    }
  }
  std::optional<cron_line> x;
  try {
    auto words = split_fields(fields);
    x.emplace(words);
    if (!is_stored)
      check_day_fields(words, zone_prefix);
    if (x->distance(0, 1) == cron_line::never)
      throw std::invalid_argument{
        "that date does not exist; correct the day or the month"};
  } catch (const std::invalid_argument& problem) {
    throw std::runtime_error{"cron expression " + internal::printable(cron)
                             + ": " + problem.what()};
  }
  auto found = internal::find_zone(zone_name);
  if (!found)
    throw std::runtime_error{internal::zone_problem(zone_name)};
  x->zone = *found;
  x->has_zone = !zone.empty() || !zone_prefix.empty();
  x->text = fields + zone_name;
  auto meaning = std::move(zone_name);
  for (auto& set : {x->minutes, x->hours, x->days, x->months, x->weekdays})
    meaning += set.to_string();
  meaning += x->either_day ? '|' : '&';
  // The ID has 52 bits, which every store keeps exactly.
  x->id = static_cast<std::int64_t>(internal::digest_of(meaning) >> 12) | 1;
  return std::move(*x);
}

/// The minutes of three days in a row.
using minute_set = std::bitset<3UZ * 24 * 60>;

/// Whether the lines name other times on the day of `time` if they are read on
/// a clock that is `ahead` of UTC.
bool differs_from_utc(
  const std::vector<std::pair<const cron_line*, minute_set>>& lines,
  microseconds time, microseconds ahead) {
  constexpr std::size_t day_minutes = 24UZ * 60;
  constexpr std::chrono::minutes minute{1};
  auto today = cctz::civil_day{} + floor<std::chrono::days>(time).count();
  minute_set named;
  for (const auto& [line, of_day] : lines)
    for (int i = 0; i < 3; ++i)
      if (line->matches(today + (i - 1)))
        named |= of_day << static_cast<std::size_t>(i) * day_minutes;
  auto shift = static_cast<std::size_t>(std::abs(ahead / minute));
  auto local = ahead > microseconds::zero() ? named >> shift : named << shift;
  return ((named ^ local) >> day_minutes << 2 * day_minutes).any();
}

} // namespace

LEASEHOLD_ENUM_NAMES(missed_mode, "once", "skip", "all")

struct schedule::rules {
  std::vector<cron_line> lines;
  std::string text;
  std::int64_t id = 0;

  std::int64_t distance(std::int64_t from_us, int direction) const {
    auto best = cron_line::never;
    for (auto& x : lines)
      best = std::min(best, x.distance(from_us, direction));
    return best;
  }
};

schedule::schedule(std::string_view cron, std::string_view zone)
  : schedule(cron, zone, false) {
  // nop
}

schedule::schedule(std::string_view cron, std::string_view zone,
                   bool is_stored) {
  if (std::ranges::count(cron, ';') >= most_cron_lines)
    throw std::runtime_error{
      "a schedule can have " + std::to_string(most_cron_lines)
      + " expressions; combine some, as in 0 2,14 * * *"};
  auto all = std::make_shared<rules>();
  std::set<std::int64_t> ids;
  for (auto& line : internal::split(cron, ';')) {
    auto& x = all->lines.emplace_back(read_cron_line(line, zone, is_stored));
    all->text.append(all->text.empty() ? "" : "; ").append(x.text);
    if (ids.insert(x.id).second)
      all->id ^= x.id;
  }
  all->id |= 1;
  rules_ = std::move(all);
}

std::variant<schedule, std::string> schedule::parse(std::string_view cron,
                                                    std::string_view zone) {
  try {
    return schedule{cron, zone};
  } catch (const std::runtime_error& problem) {
    return std::string{problem.what()};
  }
}

std::optional<schedule> schedule::from_text(std::string_view text) {
  if (text.contains('='))
    return std::nullopt;
  std::string cron;
  for (auto& line : internal::split(text, ';')) {
    auto gap = line.rfind(' ');
    // An unknown zone is rejected here, because `parse` would search all zones
    // for a similar name.
    if (gap == line.npos || !internal::find_zone(line.substr(gap + 1)))
      return std::nullopt;
    cron += (cron.empty() ? "TZ=" : ";TZ=") + line.substr(gap + 1) + ' '
            + line.substr(0, gap);
  }
  try {
    return schedule{cron, {}, true};
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
}

std::string schedule::zone_problem(std::int64_t now_us) const {
  std::vector<std::pair<const cron_line*, minute_set>> lines;
  for (const auto& x : rules_->lines) {
    if (x.has_zone)
      continue;
    auto& of_day = lines.emplace_back(&x, minute_set{}).second;
    for (std::size_t hour = 0; hour < 24; ++hour)
      for (std::size_t minute = 0; minute < 60; ++minute)
        of_day[hour * 60 + minute] = x.hours[hour] && x.minutes[minute];
  }
  for (int day = 0; day <= 366 && !lines.empty(); ++day) {
    auto time = microseconds{now_us} + std::chrono::days{day};
    auto local = internal::local_offset_at(time);
    if (local.ahead == microseconds::zero()
        || !differs_from_utc(lines, time, local.ahead))
      continue;
    const auto& first = lines.front().first->text;
    return "the schedule "
           + internal::printable(first.substr(0, first.rfind(' ')))
           + " has no time zone, and its times differ between UTC and this "
             "machine's zone ("
           + local.abbreviation + ")";
  }
  return {};
}

const std::string& schedule::text() const {
  return rules_->text;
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
