// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

namespace leasehold::config::internal {

using leasehold::internal::is_one_of;
using leasehold::internal::join;
using leasehold::internal::parse_decimal;
using leasehold::internal::parse_number;
using leasehold::internal::printable;
using leasehold::internal::split;

inline constexpr auto npos = std::string_view::npos;

/// Joins texts, and numbers and durations as they would stand in a file.
std::string concat(const auto&... parts) {
  std::string result;
  auto add = [&result]<class T>(const T& part) {
    if constexpr (std::is_same_v<T, duration>)
      result += leasehold::internal::format_duration(part);
    else if constexpr (std::is_integral_v<T> && sizeof(T) > 1)
      result += std::to_string(part);
    else
      result += part;
  };
  (add(parts), ...);
  return result;
}

/// The first position from `at` that has none of `characters`, or the end.
inline std::size_t skip(std::string_view text, std::string_view characters,
                        std::size_t at = 0) {
  return std::min(text.find_first_not_of(characters, at), text.size());
}

/// Returns a number with its noun, such as "1 error" or "2 errors".
std::string counted(std::integral auto n, std::string_view noun) {
  return concat(std::to_string(n), " ", noun, n == 1 ? "" : "s");
}

} // namespace leasehold::config::internal
