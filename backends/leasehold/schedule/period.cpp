// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/period.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/schedule/local_zone.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

period period_from(duration begin, duration length, bool is_date = false) {
  return {begin.count(), length + length / 10, is_date};
}

bool names_zone(std::string_view cron) {
  cron = trimmed(cron);
  return cron.empty() || cron.starts_with("CRON_TZ=")
         || cron.starts_with("TZ=");
}

fallible<period> period_of_cron(std::string_view cron, std::int64_t now_us) {
  auto parsed = fleet::schedule::parse(cron);
  if (auto* why = std::get_if<std::string>(&parsed))
    return fail_with(ec::invalid_argument, "cannot be used: " + *why);
  if (!std::ranges::all_of(split_list(cron, ';'), names_zone))
    return fail_with(
      ec::invalid_argument,
      printable(cron)
        + " has no time zone; begin each expression with the zone of whatever "
          "starts the job, as in CRON_TZ=UTC or CRON_TZ=Europe/Berlin");
  const auto& times = std::get<fleet::schedule>(parsed);
  const duration begin{times.latest(now_us)};
  return period_from(begin, duration{times.next(now_us)} - begin);
}

} // namespace

fallible<period> period_at(std::string_view every, std::int64_t now_us) {
  using std::chrono::days;
  using std::chrono::floor;
  using std::chrono::hours;
  const duration now{now_us};
  const auto offset = local_offset_at(now).ahead;
  every = trimmed(every);
  auto word = to_upper(every);
  if (word == "DAY")
    return period_from(floor<days>(now + offset), days{1}, true);
  if (word == "HOUR")
    return period_from(floor<hours>(now + offset) - offset, hours{1});
  if (every.find_first_of("@*=") != every.npos
      || std::ranges::count(every, ' ') >= 4)
    return period_of_cron(every, now_us);
  return fail_with(
    ec::invalid_argument,
    printable(every)
      + " is no period; write hour, day, or a cron expression with its zone, "
        "such as \"CRON_TZ=UTC */15 * * * *\" or \"CRON_TZ=UTC @weekly\"");
}

} // namespace leasehold::internal
