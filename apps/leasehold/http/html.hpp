// SPDX-License-Identifier: Apache-2.0
//
// HTML that escapes by default: every string is text, except for the literal
// pattern of `markup`.
#pragma once

#include "leasehold/support/format.hpp"

#include <concepts>
#include <string>
#include <string_view>
#include <type_traits>

namespace leasehold::app::http {

/// A fragment of a page.
class html {
public:
  html() = default;

  /// Escapes `text`: markup as entities, invisible characters as in JSON.
  template <std::convertible_to<std::string_view> Text>
  html(const Text& text) : source_(escape(text)) {
    // nop
  }

  const std::string& source() const noexcept {
    return source_;
  }

  bool empty() const noexcept {
    return source_.empty();
  }

  html& operator+=(const html& x) {
    source_ += x.source_;
    return *this;
  }

  friend html operator+(html x, const html& y) {
    x += y;
    return x;
  }

  /// The type in which an argument of `markup` reaches the formatter. Numbers
  /// keep their type, so that patterns can format them. Passing a `char` does
  /// not compile, because it could be an unescaped character such as `<`.
  template <class T>
  using argument = std::conditional_t<std::is_arithmetic_v<T> && sizeof(T) != 1,
                                      T, std::string>;

  template <class... Ts>
  friend html markup(std::format_string<const argument<Ts>&...> pattern,
                     const Ts&... xs);

private:
  static std::string escape(std::string_view text);

  template <class T>
  static argument<T> to_argument(const T& x) {
    if constexpr (std::is_arithmetic_v<argument<T>>)
      return x;
    else
      return html{x}.source_;
  }

  std::string source_;
};

/// Formats a literal pattern with numbers, fragments and text, which it
/// escapes. Quote each attribute that takes text: spaces are not escaped.
template <class... Ts>
html markup(std::format_string<const html::argument<Ts>&...> pattern,
            const Ts&... xs) {
  html result;
  result.source_ = formatted(pattern, html::to_argument(xs)...);
  return result;
}

} // namespace leasehold::app::http
