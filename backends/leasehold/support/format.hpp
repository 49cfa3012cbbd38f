// SPDX-License-Identifier: Apache-2.0
//
// The patterns of std::format, for all layers. Call `formatted` in its place:
// each unit that calls std::format compiles the whole formatter (ADR 112).
#pragma once

#include "leasehold/support/text.hpp"

#include <concepts>
#include <format>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>

namespace leasehold::internal {

/// Text or a number. Any other type would have its formatter compiled into the
/// caller's unit.
template <class T>
concept plain_argument
  = std::is_arithmetic_v<T> || std::convertible_to<const T&, std::string_view>;

/// The only caller of std::vformat.
std::string format_arguments(std::string_view pattern, std::format_args xs);

/// Joins any range of texts or of whole numbers.
template <std::ranges::input_range Range>
std::string join(const Range& parts, std::string_view separator = ", ") {
  std::string result;
  std::string_view before;
  for (const auto& x : parts) {
    result += before;
    if constexpr (std::integral<std::ranges::range_value_t<Range>>)
      result += std::to_string(x);
    else
      result += x;
    before = separator;
  }
  return result;
}

} // namespace leasehold::internal

namespace leasehold {

/// As std::format. It has another name because an argument from `std` would
/// make a call of `format` ambiguous.
template <internal::plain_argument... Ts>
std::string formatted(std::format_string<const Ts&...> pattern,
                      const Ts&... xs) {
  return internal::format_arguments(pattern.get(),
                                    std::make_format_args(xs...));
}

} // namespace leasehold
