// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/due_text.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule/calendar.hpp"
#include "leasehold/schedule/local_zone.hpp"
#include "leasehold/schedule/zones.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::internal {

namespace {

std::int64_t epoch_us_of(cctz::time_point<cctz::seconds> time) {
  return duration{time.time_since_epoch()}.count();
}

/// 0 unless all of `text` has this format, and is a time from 1970 to 9999.
/// Without an offset, it is one of UTC.
std::int64_t read_time(const std::string& format, const std::string& text) {
  cctz::time_point<cctz::seconds> time;
  if (text.find('-') != 4 || text.contains('\0')
      || !cctz::parse(format, text, cctz::utc_time_zone(), &time))
    return 0;
  return std::max<std::int64_t>(epoch_us_of(time), 0);
}

std::int64_t read_time_of_day(const std::string& text) {
  auto utc = replace_all(text, "UTC", "Z");
  for (const auto* day : {"%Y-%m-%dT", "%Y-%m-%d "})
    for (const auto* time : {"%H:%M:%E*S", "%H:%M", "%H"}) {
      auto format = std::string{day} + time;
      if (auto time_us = read_time(format + " %Ez", utc))
        return time_us;
      if (const duration shown{read_time(format, utc)}; shown.count() != 0)
        return std::max<std::int64_t>(time_of_local(shown).count(), 0);
    }
  return 0;
}

std::string name_neighbours(const fleet::schedule& times,
                            std::int64_t time_us) {
  return "; the nearest are " + due_text(times.latest(time_us)) + " and "
         + due_text(times.next(time_us));
}

cctz::time_zone zone_of(const fleet::schedule& times) {
  return find_zone(times.text().substr(times.text().rfind(' ') + 1))
    .value_or(cctz::utc_time_zone());
}

fallible<std::int64_t> due_on_day(const std::string& text,
                                  std::int64_t midnight_us,
                                  const fleet::schedule& times) {
  auto zone = zone_of(times);
  cctz::civil_day day{cctz::civil_second{} + midnight_us / 1'000'000};
  auto first_us = times.next(epoch_us_of(cctz::convert(day, zone)) - 1);
  auto end_us = epoch_us_of(cctz::convert(day + 1, zone));
  auto title = "the schedule " + printable(times.text()) + " has ";
  if (first_us >= end_us)
    return fail_with(ec::invalid_argument,
                     title + "no due time on " + text
                       + name_neighbours(times, end_us - 1));
  if (times.next(first_us) < end_us)
    return fail_with(ec::invalid_argument, title + "several due times on "
                                             + text + "; name one, such as "
                                             + due_text(first_us));
  return first_us;
}

} // namespace

std::string due_text(std::int64_t due_us) {
  auto text = rfc3339(due_us);
  return text.substr(0, text.find('.')) + 'Z';
}

std::string local_due_text(std::int64_t due_us) {
  auto local = local_offset_at(duration{due_us});
  const cctz::time_point<duration> shown{duration{due_us} + local.ahead};
  return cctz::format("%Y-%m-%d %H:%M ", shown, cctz::utc_time_zone())
         + local.abbreviation;
}

std::int64_t parse_date(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return read_time("%Y-%m-%d", std::string{text});
}

fallible<std::int64_t> parse_due(std::string_view text,
                                 const fleet::schedule* times) {
  auto words = to_upper(text);
  words.erase(0, words.find_first_not_of(" \t"));
  if (auto day_us = parse_date(words)) {
    if (times != nullptr)
      return due_on_day(words, day_us, *times);
    return day_us;
  }
  auto time_us = read_time_of_day(words);
  if (time_us == 0)
    return fail_with(
      ec::invalid_argument,
      printable(text)
        + " is not a time; write 2027-03-01, or 2027-03-01T02:00:00Z");
  if (times != nullptr && times->latest(time_us) != time_us)
    return fail_with(ec::invalid_argument,
                     due_text(time_us) + " is no due time of the schedule "
                       + printable(times->text())
                       + name_neighbours(*times, time_us));
  return time_us;
}

fallible<std::int64_t> parse_past_due(std::string_view text,
                                      std::int64_t now_us) {
  auto got = parse_due(text);
  if (got && duration{*got - now_us} > most_ahead)
    return fail_with(ec::invalid_argument,
                     due_text(*got) + " lies ahead; name a time that has come");
  return got;
}

std::int64_t date_in(const fleet::schedule& times, std::int64_t time_us) {
  cctz::civil_day day{cctz::convert(
    cctz::time_point<duration>{duration{time_us}}, zone_of(times))};
  return epoch_us_of(cctz::convert(day, cctz::utc_time_zone()));
}

} // namespace leasehold::internal
