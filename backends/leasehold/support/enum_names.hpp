// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// The three functions that each enum of ours has, over its names in the order
/// of its values, which count from zero.
template <std::size_t N>
struct enum_names {
  std::string_view type;
  std::array<std::string_view, N> names;

  template <class E>
  std::string to_string(E x) const {
    auto index = static_cast<std::size_t>(x);
    if (index < N)
      return std::string{names[index]};
    return std::string{type} + "(" + std::to_string(index) + ")";
  }

  template <class E>
  bool from_string(std::string_view name, E& x) const {
    auto pos = std::ranges::find(names, name);
    if (pos != names.end())
      x = static_cast<E>(pos - names.begin());
    return pos != names.end();
  }

  template <class E>
  bool from_integer(std::uint8_t raw, E& x) const {
    if (raw >= N)
      return false;
    x = static_cast<E>(raw);
    return true;
  }
};

/// An `enum_names` of the size that these names need.
template <class... Names>
constexpr auto names_of_enum(std::string_view type, const Names*... names) {
  return enum_names<sizeof...(Names)>{type, {names...}};
}

} // namespace leasehold::internal

/// Defines the three functions for the enum `type`, in its namespace.
// NOLINTBEGIN(bugprone-macro-parentheses): `type` is not an expression.
#define LEASEHOLD_ENUM_NAMES(type, ...)                                        \
  constexpr auto type##_names                                                  \
    = ::leasehold::internal::names_of_enum(#type, __VA_ARGS__);                \
  std::string to_string(type x) {                                              \
    return type##_names.to_string(x);                                          \
  }                                                                            \
  bool from_string(std::string_view name, type& x) {                           \
    return type##_names.from_string(name, x);                                  \
  }                                                                            \
  bool from_integer(std::uint8_t raw, type& x) {                               \
    return type##_names.from_integer(raw, x);                                  \
  }
// NOLINTEND(bugprone-macro-parentheses)
