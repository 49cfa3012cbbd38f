// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

namespace leasehold::config::internal {

using leasehold::internal::is_one_of;
using leasehold::internal::join;
using leasehold::internal::parse_number;
using leasehold::internal::split;

inline constexpr auto npos = std::string_view::npos;

template <class... Parts>
std::string concat(const Parts&... parts) {
  std::string result;
  ((result += parts), ...);
  return result;
}

template <class Part>
bool contains(std::string_view text, const Part& part) {
  return text.find(part) != npos;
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
