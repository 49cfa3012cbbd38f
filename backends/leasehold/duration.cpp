// SPDX-License-Identifier: Apache-2.0
#include "leasehold/duration.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>

namespace leasehold::internal {

namespace {

struct unit {
  std::string_view name;
  std::int64_t micros;
};

// Largest first: the order in which units may follow each other.
constexpr std::array units{
  unit{"d", 86'400'000'000}, unit{"h", 3'600'000'000}, unit{"m", 60'000'000},
  unit{"s", 1'000'000},      unit{"ms", 1'000},        unit{"us", 1},
};

std::size_t count_digits(std::string_view text) {
  return std::min(text.find_first_not_of("0123456789"), text.size());
}

// As people write it out: "min", "Minutes", " sec". A letter of its own stays
// as it is, for M may be a month.
std::string_view unit_name(std::string_view typed) {
  using internal::is_one_of;
  auto word = internal::to_lower(typed);
  if (is_one_of(word, {"day", "days"}))
    return "d";
  if (is_one_of(word, {"hr", "hrs", "hour", "hours"}))
    return "h";
  if (is_one_of(word, {"min", "mins", "minute", "minutes"}))
    return "m";
  if (is_one_of(word, {"sec", "secs", "second", "seconds"}))
    return "s";
  if (is_one_of(word, {"msec", "msecs", "millisecond", "milliseconds"}))
    return "ms";
  if (is_one_of(word, {"usec", "microsecond", "microseconds", "\xc2\xb5s"}))
    return "us";
  return typed;
}

// Between a number and its unit, and between two of them.
void skip_blank(std::string_view& text) {
  if (text.size() > 1 && text.front() == ' ')
    text.remove_prefix(1);
}

// value.fraction of `micros`; nothing if finer than a microsecond.
std::optional<std::int64_t>
scaled(std::string_view whole, std::string_view fraction, std::int64_t micros) {
  auto value = internal::parse_number<std::int64_t>(whole);
  if (!value || *value > max_duration.count() / micros)
    return std::nullopt;
  auto result = *value * micros;
  auto step = micros;
  for (auto digit : fraction) {
    if (step % 10 != 0)
      return std::nullopt;
    step /= 10;
    result += (digit - '0') * step;
  }
  return result;
}

} // namespace

std::optional<duration> parse_duration(std::string_view text) {
  if (text == "0")
    return duration::zero();
  std::int64_t total = 0;
  std::size_t next_unit = 0;
  if (text.empty())
    return std::nullopt;
  while (!text.empty()) {
    auto digits = count_digits(text);
    auto whole = text.substr(0, digits);
    text.remove_prefix(digits);
    std::string_view fraction;
    if (!text.empty() && text.front() == '.') {
      fraction = text.substr(1, count_digits(text.substr(1)));
      if (fraction.empty())
        return std::nullopt;
      text.remove_prefix(1 + fraction.size());
    }
    skip_blank(text);
    auto letters = std::min(text.find_first_of("0123456789 "), text.size());
    auto name = unit_name(text.substr(0, letters));
    text.remove_prefix(letters);
    skip_blank(text);
    while (next_unit < units.size() && units[next_unit].name != name)
      ++next_unit;
    if (whole.empty() || next_unit == units.size())
      return std::nullopt;
    auto part = scaled(whole, fraction, units[next_unit].micros);
    ++next_unit;
    if (!part || *part > max_duration.count() - total)
      return std::nullopt;
    total += *part;
  }
  return duration{total};
}

std::string format_duration(duration x) {
  if (x.count() == 0)
    return "0s";
  std::string result = x.count() < 0 ? "-" : "";
  auto left = std::abs(x.count());
  for (auto& [name, micros] : units) {
    if (auto n = left / micros; n > 0) {
      result += std::to_string(n);
      result += name;
      left %= micros;
    }
  }
  return result;
}

std::string approximate(duration x) {
  const std::string sign = x.count() < 0 ? "-" : "";
  auto us = std::abs(x.count());
  if (us < 1'000'000)
    return sign + std::to_string(us / 1000) + "ms";
  if (us < 10'000'000) {
    auto tenths = us / 100'000;
    return sign + std::to_string(tenths / 10) + "."
           + std::to_string(tenths % 10) + "s";
  }
  // Keeps the two largest units, but none below a second.
  using namespace std::chrono_literals;
  const duration size{us};
  const duration step = size >= 24h ? 3600s : size >= 1h ? 60s : 1s;
  return sign + format_duration(size - size % step);
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  using size_unit = std::pair<std::string_view, std::int64_t>;

  // KiB, MiB and GiB also as Kubernetes has them.
  constexpr std::array sizes{
    size_unit{"", 1},
    size_unit{"B", 1},
    size_unit{"kB", 1000},
    size_unit{"KiB", 1024},
    size_unit{"Ki", 1024},
    size_unit{"MB", 1000'000},
    size_unit{"MiB", 1024 * 1024},
    size_unit{"Mi", 1024 * 1024},
    size_unit{"GB", 1000'000'000},
    size_unit{"GiB", 1024 * 1024 * 1024},
    size_unit{"Gi", 1024 * 1024 * 1024},
  };
  auto digits = count_digits(text);
  auto value = internal::parse_number<std::int64_t>(text.substr(0, digits));
  auto pos = std::ranges::find(sizes, text.substr(digits), &size_unit::first);
  if (!value || pos == sizes.end() || *value > INT64_MAX / pos->second)
    return std::nullopt;
  return *value * pos->second;
}

namespace {

/// Faster than the C library, for lists with millions of times.
std::string rfc3339_by_digits(std::int64_t seconds, std::int64_t millis) {
  constexpr std::int64_t day = 86'400;
  std::chrono::year_month_day date{
    std::chrono::sys_days{std::chrono::days{seconds / day}}};
  std::string result = "0000-00-00T00:00:00.000Z";
  auto put = [&result](std::size_t last, std::int64_t value) {
    for (; value > 0; value /= 10)
      result[last--] = static_cast<char>('0' + value % 10);
  };
  put(3, static_cast<int>(date.year()));
  put(6, static_cast<unsigned>(date.month()));
  put(9, static_cast<unsigned>(date.day()));
  put(12, seconds % day / 3600);
  put(15, seconds % 3600 / 60);
  put(18, seconds % 60);
  put(22, millis);
  return result;
}

} // namespace

std::string rfc3339(std::int64_t epoch_us) {
  std::time_t seconds
    = std::chrono::floor<std::chrono::seconds>(duration{epoch_us}).count();
  auto micros = (epoch_us % 1'000'000 + 1'000'000) % 1'000'000;
  constexpr std::int64_t year_10000 = 253'402'300'800;
  if (seconds >= 0 && seconds < year_10000)
    return rfc3339_by_digits(seconds, micros / 1000);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 80> buf{};
  std::snprintf(buf.data(), buf.size(), "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ",
                parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday,
                parts.tm_hour, parts.tm_min, parts.tm_sec,
                static_cast<int>(micros / 1000));
  return buf.data();
}

} // namespace leasehold::internal
