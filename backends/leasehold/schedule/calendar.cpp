// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/calendar.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/local_zone.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

constexpr duration calendar_day = std::chrono::days{1};
constexpr duration calendar_hour = std::chrono::hours{1};

bool names_zone(std::string_view cron) {
  cron = trimmed(cron);
  return cron.empty() || cron.starts_with("CRON_TZ=")
         || cron.starts_with("TZ=");
}

fallible<calendar> calendar_of_cron(std::string_view cron) {
  auto parsed = fleet::schedule::parse(cron);
  if (auto* why = std::get_if<std::string>(&parsed))
    return fail_with(ec::invalid_argument, "cannot be used: " + *why);
  if (!std::ranges::all_of(split_list(cron, ';'), names_zone))
    return fail_with(
      ec::invalid_argument,
      printable(cron)
        + " has no time zone; begin each expression with the zone of whatever "
          "starts the job, as in CRON_TZ=UTC or CRON_TZ=Europe/Berlin");
  return calendar{std::get<fleet::schedule>(std::move(parsed))};
}

} // namespace

fallible<calendar> calendar::parse(std::string_view every, store_time now) {
  every = trimmed(every);
  if (auto word = to_upper(every); word == "DAY" || word == "HOUR")
    return calendar{word == "DAY" ? calendar_day : calendar_hour,
                    local_offset_at(now.time_since_epoch()).ahead};
  if (every.find_first_of("@*=") != every.npos
      || std::ranges::count(every, ' ') >= 4)
    return calendar_of_cron(every);
  return fail_with(
    ec::invalid_argument,
    printable(every)
      + " is no period; write hour, day, or a cron expression with its zone, "
        "such as \"CRON_TZ=UTC */15 * * * *\" or \"CRON_TZ=UTC @weekly\"");
}

std::optional<calendar> calendar::from_text(std::string_view text) {
  auto rest = text;
  auto word = take_until(rest, " ");
  if (word != "day" && word != "hour")
    return fleet::schedule::from_text(text).transform(
      [](fleet::schedule times) { return calendar{std::move(times)}; });
  auto ahead = parse_number<std::int32_t>(rest);
  if (!ahead || abs(std::chrono::seconds{*ahead}) > 2 * calendar_day)
    return std::nullopt;
  return calendar{word == "day" ? calendar_day : calendar_hour,
                  std::chrono::seconds{*ahead}};
}

std::string calendar::text() const {
  if (cron_)
    return cron_->text();
  return (has_dates() ? "day " : "hour ")
         + std::to_string(ahead_ / std::chrono::seconds{1});
}

bool calendar::has_same_times(const calendar& other) const {
  if (cron_ || other.cron_)
    return cron_ && other.cron_ && cron_->id() == other.cron_->id();
  // Summer time changes neither the dates nor the full hours.
  return step_ == other.step_
         && (has_dates() || (ahead_ - other.ahead_) % step_ == duration{0});
}

store_time calendar::latest(store_time time) const {
  using std::chrono::floor;
  if (cron_)
    return to_time(cron_->latest(to_us(time)));
  if (has_dates())
    return floor<std::chrono::days>(time);
  return floor<std::chrono::hours>(time + ahead_) - ahead_;
}

store_time calendar::next(store_time time) const {
  return cron_ ? to_time(cron_->next(to_us(time))) : latest(time) + step_;
}

std::chrono::sys_days calendar::date_of(store_time due) const {
  return std::chrono::floor<std::chrono::days>(
    cron_ ? to_time(date_in(*cron_, to_us(due))) : start_of(due) + ahead_);
}

std::optional<calendar> calendar_for(std::optional<calendar> known,
                                     store_time due) {
  if (is_midnight(due) && !(known && known->has(due)))
    return calendar::of_dates();
  return known;
}

} // namespace leasehold::internal
