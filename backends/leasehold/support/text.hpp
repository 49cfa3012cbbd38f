// SPDX-License-Identifier: Apache-2.0
//
// Numbers, lists, escapes and UTF-8, for all layers. Nothing here depends on
// the locale.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

constexpr bool is_digit(char c) noexcept {
  return c >= '0' && c <= '9';
}

constexpr bool is_letter(char c) noexcept {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

constexpr bool is_alphanumeric(char c) noexcept {
  return is_letter(c) || is_digit(c);
}

/// Whether `text` has digits, and nothing else.
bool is_digits(std::string_view text) noexcept;

template <class Range = std::initializer_list<std::string_view>, class T>
bool is_one_of(const T& x, const Range& all) {
  return std::find(std::begin(all), std::end(all), x) != std::end(all);
}

inline bool
contains_any(std::string_view text,
             std::initializer_list<std::string_view> parts) noexcept {
  return std::ranges::any_of(parts,
                             [text](auto x) { return text.contains(x); });
}

/// These two convert only ASCII letters.
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);

/// Nothing unless all of `text` is a number that fits into T. The default
/// base is 10.
template <class T, class... Base>
std::optional<T> parse_number(std::string_view text, Base... base) noexcept {
  T result{};
  auto* end = text.data() + text.size();
  auto [stop, error] = std::from_chars(text.data(), end, result, base...);
  if (error != std::errc{} || stop != end)
    return std::nullopt;
  return result;
}

/// Refuses a leading zero, which `std::to_string` never writes, and with which
/// YAML would read the number as octal.
template <class T = std::uint64_t>
std::optional<T> parse_decimal(std::string_view text) noexcept {
  return text.size() > 1 && text[0] == '0' ? std::nullopt
                                           : parse_number<T>(text);
}

/// Empty if the variable is not set.
std::string environment_value(const char* name);

/// Keeps empty parts, so `join` restores the text.
std::vector<std::string> split(std::string_view text, char separator);

/// As `split`, but without an empty last part: as std::getline reads lines.
std::vector<std::string> split_list(std::string_view text, char separator);

/// Returns the text before `delimiter`, and removes both.
std::string_view take_until(std::string_view& text, std::string_view delimiter);

std::string join(const std::vector<std::string>& parts,
                 std::string_view separator = ", ");

/// Appends two lower-case hex digits per byte.
void append_hex(std::string& to, std::string_view bytes);

/// Encodes each byte as two lower-case hex digits.
std::string to_hex(std::string_view bytes);

/// The reverse of `to_hex`. Other characters give arbitrary bytes.
std::string from_hex(std::string_view digits);

/// Formats `value` as sixteen lower-case hex digits.
std::string hex_digits(std::uint64_t value);

/// One byte as URLs escape it: "%2F".
std::string percent_escape(char byte);

/// Encodes all but letters, digits, `-._~` and the characters in `kept`.
std::string percent_encode(std::string_view text, std::string_view kept = {});

/// Decodes each %XX. A % without two hex digits stays as it is.
std::string percent_decode(std::string_view text);

/// One character up to U+FFFF as JSON escapes it, with four hex digits.
std::string unicode_escape(char32_t value);

/// Replaces every `from`; what was inserted is not searched again.
/// @pre `from` is not empty.
std::string replace_all(std::string_view text, std::string_view from,
                        std::string_view to);

/// Replaces a password in a message by *** where it is part of a URL or the
/// value of a parameter. It is also replaced where it stands alone, unless it
/// could be an ordinary word or number of the message. Longer names that merely
/// contain it are kept.
std::string without_secret(std::string text, std::string_view secret);

struct utf8_character {
  char32_t value = 0;
  /// The length in bytes. 0 if the text is empty or malformed, which includes
  /// overlong forms, surrogates and values beyond U+10FFFF.
  std::size_t size = 0;
};

/// The first character of `text`.
utf8_character decode_utf8(std::string_view text) noexcept;

bool is_utf8(std::string_view text) noexcept;

/// At most the first `size` bytes of `text`, without splitting a character.
std::string_view utf8_prefix(std::string_view text, std::size_t size) noexcept;

} // namespace leasehold::internal
