// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/text.hpp"

namespace leasehold::internal {

namespace {

bool is_continuation(char byte) noexcept {
  return (static_cast<unsigned char>(byte) & 0xC0) == 0x80;
}

} // namespace

void append_hex(std::string& to, std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  auto start = to.size();
  to.resize(start + 2 * bytes.size());
  auto* out = to.data() + start;
  for (auto byte : bytes) {
    *out++ = digits[static_cast<unsigned char>(byte) >> 4];
    *out++ = digits[static_cast<unsigned char>(byte) & 0xF];
  }
}

std::string to_hex(std::string_view bytes) {
  std::string result;
  append_hex(result, bytes);
  return result;
}

std::string hex_digits(std::uint64_t value) {
  std::string bytes;
  for (auto shift = 56; shift >= 0; shift -= 8)
    bytes += static_cast<char>(value >> shift);
  return to_hex(bytes);
}

std::string percent_escape(char byte) {
  auto result = '%' + to_hex({&byte, 1});
  for (auto& digit : result)
    if (digit >= 'a')
      digit = static_cast<char>(digit - 'a' + 'A');
  return result;
}

std::string unicode_escape(char32_t value) {
  const char bytes[]{static_cast<char>(value >> 8), static_cast<char>(value)};
  return "\\u" + to_hex({bytes, 2});
}

std::string replace_all(std::string_view text, std::string_view from,
                        std::string_view to) {
  std::string result;
  result.reserve(text.size() + to.size());
  for (auto at = text.find(from); at != text.npos; at = text.find(from)) {
    result.append(text.substr(0, at)).append(to);
    text.remove_prefix(at + from.size());
  }
  result += text;
  return result;
}

utf8_character decode_utf8(std::string_view text) noexcept {
  if (text.empty())
    return {};
  char32_t lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80)
    return {lead, 1};
  std::size_t size = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
  if (lead < 0xC0 || lead > 0xF4 || text.size() < size)
    return {};
  char32_t value = lead & (0x7Fu >> size);
  for (auto byte : text.substr(1, size - 1)) {
    if (!is_continuation(byte))
      return {};
    value = value << 6 | (static_cast<unsigned char>(byte) & 0x3Fu);
  }
  constexpr char32_t smallest[]{0x80, 0x800, 0x10000};
  if (value < smallest[size - 2] || value > 0x10FFFF
      || (value >= 0xD800 && value < 0xE000))
    return {};
  return {value, size};
}

void append_utf8(std::string& to, char32_t value) {
  constexpr char32_t leads[]{0, 0xC0, 0xE0, 0xF0};
  auto rest = value < 0x80 ? 0 : value < 0x800 ? 1 : value < 0x10000 ? 2 : 3;
  to += static_cast<char>(leads[rest] | value >> 6 * rest);
  while (rest-- > 0)
    to += static_cast<char>(0x80 | (value >> 6 * rest & 0x3F));
}

bool is_utf8(std::string_view text) noexcept {
  while (auto size = decode_utf8(text).size)
    text.remove_prefix(size);
  return text.empty();
}

std::string_view utf8_prefix(std::string_view text, std::size_t size) noexcept {
  while (size > 0 && size < text.size() && is_continuation(text[size]))
    --size;
  return text.substr(0, size);
}

} // namespace leasehold::internal
