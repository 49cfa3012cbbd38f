// SPDX-License-Identifier: Apache-2.0
#include "leasehold/identifier.hpp"

#include "leasehold/support/text.hpp"

#include <cstdint>
#include <cstring>

namespace leasehold::internal {

std::string_view identifier_problem(std::string_view id) noexcept {
  if (id.empty())
    return "is empty";
  if (id.size() > max_identifier_bytes)
    return "is longer than 512 bytes";
  // Every operation passes here, and nearly all IDs are ASCII: skips eight
  // bytes at a time while each is from 1 to 127.
  for (std::uint64_t word = 0; id.size() >= sizeof word;
       id.remove_prefix(sizeof word)) {
    std::memcpy(&word, id.data(), sizeof word);
    if (((word | (word - 0x0101'0101'0101'0101)) & 0x8080'8080'8080'8080) != 0)
      break;
  }
  while (!id.empty()) {
    if (id.front() == '\0')
      return "contains a NUL byte";
    auto is_ascii = static_cast<unsigned char>(id.front()) < 0x80;
    auto length = is_ascii ? 1 : internal::decode_utf8(id).size;
    if (length == 0)
      return "is not valid UTF-8";
    id.remove_prefix(length);
  }
  return {};
}

fallible<> check_identifier(std::string_view subject, std::string_view id) {
  auto problem = identifier_problem(id);
  if (problem.empty())
    return {};
  return fail_with(ec::invalid_argument,
                   std::string{subject} + ' '
                     + printable(id).append(" ").append(problem));
}

hidden_character hidden_start(std::string_view text) noexcept {
  auto [value, size] = decode_utf8(text);
  auto hides = (value >= 0x7F && value < 0xA0) || value == 0xAD
               || value == 0x61C || value == 0xFEFF || value == 0x200B
               || value == 0x200E || value == 0x200F
               || (value >= 0x2060 && value <= 0x2064)
               || (value >= 0x2028 && value <= 0x202E)
               || (value >= 0x2066 && value <= 0x2069);
  return hides ? hidden_character{value, size} : hidden_character{};
}

std::string printable(std::string_view id) {
  constexpr std::size_t limit = 64;
  std::string result = "\"";
  std::size_t shown = 0;
  while (!id.empty() && shown < limit) {
    auto length = internal::decode_utf8(id).size;
    auto byte = static_cast<std::uint8_t>(id.front());
    if (length == 0 || byte < 0x20 || byte == 0x7F) {
      result += "\\x";
      internal::append_hex(result, id.substr(0, 1));
      length = 1;
    } else if (auto hidden = hidden_start(id); hidden.size > 0) {
      result += internal::unicode_escape(hidden.value);
    } else {
      if (byte == '"' || byte == '\\')
        result += '\\';
      result += id.substr(0, length);
    }
    id.remove_prefix(length);
    ++shown;
  }
  if (!id.empty())
    result += "...";
  result += '"';
  return result;
}

} // namespace leasehold::internal
