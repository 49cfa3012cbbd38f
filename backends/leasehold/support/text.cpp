// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/text.hpp"

#include <boost/algorithm/string.hpp>
#include <boost/locale/utf.hpp>
#include <endian.h>

#include <cstdlib>

namespace leasehold::internal {

using utf8_traits = boost::locale::utf::utf_traits<char>;

bool is_digits(std::string_view text) noexcept {
  return !text.empty() && std::ranges::all_of(text, is_digit);
}

std::string to_lower(std::string_view text) {
  return boost::to_lower_copy(std::string{text}, std::locale::classic());
}

std::string to_upper(std::string_view text) {
  return boost::to_upper_copy(std::string{text}, std::locale::classic());
}

std::string environment_value(const char* name) {
  auto* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> result;
  for (std::size_t at = 0; at <= text.size(); at += result.back().size() + 1)
    result.emplace_back(text.substr(at, text.find(separator, at) - at));
  return result;
}

std::vector<std::string> split_list(std::string_view text, char separator) {
  auto result = split(text, separator);
  if (result.back().empty())
    result.pop_back();
  return result;
}

std::string_view take_until(std::string_view& text,
                            std::string_view delimiter) {
  auto result = text.substr(0, text.find(delimiter));
  text.remove_prefix(std::min(result.size() + delimiter.size(), text.size()));
  return result;
}

std::string join(const std::vector<std::string>& parts,
                 std::string_view separator) {
  return boost::join(parts, separator);
}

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

std::string from_hex(std::string_view digits) {
  auto value_of = [](char c) { return (c & 15) + (c > '9' ? 9 : 0); };
  std::string result(digits.size() / 2, '\0');
  for (std::size_t i = 0; i < result.size(); ++i)
    result[i] = static_cast<char>(value_of(digits[2 * i]) << 4
                                  | value_of(digits[2 * i + 1]));
  return result;
}

std::string hex_digits(std::uint64_t value) {
  auto bytes = htobe64(value);
  return to_hex({reinterpret_cast<const char*>(&bytes), sizeof(bytes)});
}

std::string percent_escape(char byte) {
  return '%' + to_upper(to_hex({&byte, 1}));
}

std::string percent_encode(std::string_view text, std::string_view kept) {
  std::string result;
  for (auto c : text)
    if (is_alphanumeric(c) || is_one_of(c, std::string_view{"-._~"})
        || is_one_of(c, kept))
      result += c;
    else
      result += percent_escape(c);
  return result;
}

std::string percent_decode(std::string_view text) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = text[i] == '%' && i + 2 < text.size()
                  ? parse_number<unsigned char>(text.substr(i + 1, 2), 16)
                  : std::nullopt;
    result += byte ? static_cast<char>(*byte) : text[i];
    i += byte ? 2 : 0;
  }
  return result;
}

std::string unicode_escape(char32_t value) {
  return "\\u" + hex_digits(value).substr(12);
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

std::string without_secret(std::string text, std::string_view secret) {
  if (secret.empty())
    return text;
  // A secret of only letters or only digits is not replaced where it stands
  // alone, because there it is probably an ordinary part of the message.
  auto is_word = std::ranges::all_of(secret, is_letter) || is_digits(secret);
  auto is_part = [](char c) { return is_alphanumeric(c) || c == '_'; };
  for (auto& form : {std::string{secret}, percent_encode(secret)}) {
    for (std::size_t pos = 0;
         (pos = text.find(form, pos)) != std::string::npos;) {
      auto before = std::string_view{text}.substr(0, pos);
      auto after = std::string_view{text}.substr(pos + form.size());
      auto is_alone = (before.empty() || !is_part(before.back()))
                      && (after.empty() || !is_part(after.front()));
      auto is_in_url = (before.ends_with(':') || before.ends_with('/'))
                       && after.starts_with('@');
      auto is_value
        = before.ends_with("password=") || before.ends_with("password='");
      if (is_in_url || is_value || (is_alone && !is_word)) {
        text.replace(pos, form.size(), "***");
        pos += 3;
      } else {
        ++pos;
      }
    }
  }
  return text;
}

utf8_character decode_utf8(std::string_view text) noexcept {
  const auto* next = text.begin();
  auto value = utf8_traits::decode(next, text.end());
  if (!boost::locale::utf::is_valid_codepoint(value))
    return {};
  return {value, static_cast<std::size_t>(next - text.begin())};
}

bool is_utf8(std::string_view text) noexcept {
  while (auto size = decode_utf8(text).size)
    text.remove_prefix(size);
  return text.empty();
}

std::string_view utf8_prefix(std::string_view text, std::size_t size) noexcept {
  while (size > 0 && size < text.size() && utf8_traits::is_trail(text[size]))
    --size;
  return text.substr(0, size);
}

} // namespace leasehold::internal
