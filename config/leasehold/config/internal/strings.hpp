// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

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

template <class Range = std::initializer_list<std::string_view>, class T>
bool is_one_of(const T& x, const Range& all) {
  return std::find(all.begin(), all.end(), x) != all.end();
}

/// Keeps empty parts, so `join` restores the text.
inline std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> result;
  for (std::size_t at = 0; at <= text.size(); at += result.back().size() + 1)
    result.emplace_back(text.substr(at, text.find(separator, at) - at));
  return result;
}

inline std::string join(const std::vector<std::string>& parts,
                        std::string_view separator = ", ") {
  std::string result;
  for (auto& part : parts)
    result.append(&part == parts.data() ? "" : separator).append(part);
  return result;
}

/// The first position from `at` that has none of `characters`, or the end.
inline std::size_t skip(std::string_view text, std::string_view characters,
                        std::size_t at = 0) {
  return std::min(text.find_first_not_of(characters, at), text.size());
}

/// Nothing unless all of `text` is a decimal number that fits into T.
template <class T>
std::optional<T> parse_number(std::string_view text) {
  T result{};
  auto* end = text.data() + text.size();
  auto [stop, failure] = std::from_chars(text.data(), end, result);
  if (failure != std::errc{} || stop != end)
    return std::nullopt;
  return result;
}

/// "1 error", "2 errors".
inline std::string counted(std::size_t n, std::string_view noun) {
  return concat(std::to_string(n), " ", noun, n == 1 ? "" : "s");
}

} // namespace leasehold::config::internal
