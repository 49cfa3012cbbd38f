// SPDX-License-Identifier: Apache-2.0
//
// Hex, UTF-8 and replacement, for all layers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Appends two lower-case hex digits per byte.
void append_hex(std::string& to, std::string_view bytes);

/// Two lower-case hex digits per byte.
std::string to_hex(std::string_view bytes);

/// Sixteen lower-case hex digits.
std::string hex_digits(std::uint64_t value);

/// One byte as URLs escape it: "%2F".
std::string percent_escape(char byte);

/// One character up to U+FFFF as JSON escapes it, with four hex digits.
std::string unicode_escape(char32_t value);

/// Replaces every `from`; what was inserted is not searched again.
/// @pre `from` is not empty.
std::string replace_all(std::string_view text, std::string_view from,
                        std::string_view to);

struct utf8_character {
  char32_t value = 0;
  /// In bytes. 0 if the text is empty or malformed, which includes overlong
  /// forms, surrogates and values beyond U+10FFFF.
  std::size_t size = 0;
};

/// The first character of `text`.
utf8_character decode_utf8(std::string_view text) noexcept;

void append_utf8(std::string& to, char32_t value);

bool is_utf8(std::string_view text) noexcept;

/// At most the first `size` bytes of `text`, without splitting a character.
std::string_view utf8_prefix(std::string_view text, std::size_t size) noexcept;

} // namespace leasehold::internal
