// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>

namespace leasehold {

/// The deadline of a request: a result of `within`, or a point on CAF's actor
/// clock in nanoseconds, which is only valid on the same machine. 0 = none.
using actor_time = std::int64_t;

/// A deadline relative to the arrival of the request, valid on any machine.
constexpr actor_time within(duration limit) noexcept {
  constexpr auto most = std::numeric_limits<actor_time>::max();
  return most
         - std::chrono::nanoseconds{std::clamp(limit, duration::zero(),
                                               internal::max_duration)}
             .count();
}

} // namespace leasehold
