// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/local_zone.hpp"

#include "leasehold/support/no_fork.hpp"

#include <cctz/civil_time.h>

#include <chrono>
#include <ctime>

namespace leasehold::internal {

local_offset local_offset_at(duration time) {
  using std::chrono::seconds;
  const std::time_t second = std::chrono::floor<seconds>(time).count();
  std::tm parts{};
  const no_fork scope;
  // Without this, `localtime_r` may keep the zone of its first call.
  ::tzset();
  if (::localtime_r(&second, &parts) == nullptr)
    return {.abbreviation = "UTC"};
  // `tm_gmtoff` would leave out the leap seconds that some zones count.
  constexpr cctz::year_t first_year = 1900;
  const cctz::civil_second shown{first_year + parts.tm_year,
                                 parts.tm_mon + 1,
                                 parts.tm_mday,
                                 parts.tm_hour,
                                 parts.tm_min,
                                 parts.tm_sec};
  return {seconds{shown - cctz::civil_second{} - second}, parts.tm_zone};
}

// `mktime` is not used, because its choice in a repeated hour depends on its
// earlier calls.
duration time_of_local(duration shown) {
  constexpr std::chrono::days day{1};
  auto earlier = local_offset_at(shown - day).ahead;
  auto later = local_offset_at(shown + day).ahead;
  auto fits = [shown](duration ahead) {
    return local_offset_at(shown - ahead).ahead == ahead;
  };
  return shown - (fits(earlier) || !fits(later) ? earlier : later);
}

} // namespace leasehold::internal
