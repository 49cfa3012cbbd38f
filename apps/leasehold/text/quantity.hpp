// SPDX-License-Identifier: Apache-2.0
//
// Sizes and durations, as people read and type them.
#pragma once

#include "leasehold/config/internal/strings.hpp"
#include "leasehold/duration.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::app {

using config::internal::counted;

/// A rounded size for people, such as "1 k" or "17 M".
std::string short_size(std::uint64_t bytes);

/// A latency: "0.3ms", "12ms", "1.5s".
std::string short_time(duration x);

/// Formats the difference of two time points as `approximate` does.
inline std::string elapsed(std::chrono::nanoseconds x) {
  return internal::approximate(std::chrono::duration_cast<duration>(x));
}

inline double to_seconds(std::chrono::duration<double> x) {
  return x.count();
}

/// Parses the value of a flag. Fails unless it is from `low` to `high`.
duration duration_flag(std::string_view flag, const std::string& value,
                       duration low, duration high = internal::max_duration);

} // namespace leasehold::app
