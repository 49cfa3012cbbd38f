// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/expiry.hpp"

#include <algorithm>

namespace leasehold::internal::kubernetes {

namespace {

/// How far both wall clocks must be past the end of a lease that this process
/// has not watched. The header Date is rounded down to a second.
constexpr std::int64_t first_sight_margin_us = 3'000'000;

} // namespace

backend::record seen_lease::record_at(moment at) const {
  auto result = rec;
  if (result.released())
    return result;
  auto left_us = ended_after_us - at.running_us;
  if (left_us < 0)
    result.expires_us = std::min(result.expires_us, at.now_us - 1);
  else if (result.expires_us <= at.now_us
           || result.expires_us > at.now_us + left_us)
    result.expires_us = at.now_us + left_us + 1;
  return result;
}

seen_lease lease_cache::note(lease_object x, moment at,
                             std::int64_t surely_us) {
  seen_lease result{std::move(x)};
  if (result.lasts_us < 0 || !result.damage.empty()) {
    erase(result.work_id);
    return result;
  }
  replace(result, at.running_us, [&](const seen_lease& known) {
    if (known.write_id == result.write_id)
      return known.ended_after_us;
    auto left_us = result.lasts_us;
    // A holder that was alive a moment ago is judged by no wall clock.
    if (known.ended_after_us < at.running_us && surely_us != 0)
      left_us
        = std::min(left_us, result.ends_us + first_sight_margin_us - surely_us);
    return left_us < 0 ? std::int64_t{-1} : at.running_us + left_us;
  });
  return result;
}

} // namespace leasehold::internal::kubernetes
