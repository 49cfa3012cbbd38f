// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/escape.hpp"

#include "leasehold/identifier.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace leasehold::app {

namespace {

/// Of a blank that is not U+0020, though it looks so.
hidden_character wide_blank_at(std::string_view text) {
  if (text.starts_with("\xc2\xa0"))
    return {0xA0, 2};
  if (text.starts_with("\xe3\x80\x80"))
    return {0x3000, 3};
  if (text.size() < 3 || !text.starts_with("\xe2\x80"))
    return {};
  auto value = 0x2000u | (static_cast<unsigned char>(text[2]) & 0x3F);
  return value <= 0x200A || value == 0x202F ? hidden_character{value, 3}
                                            : hidden_character{};
}

} // namespace

std::string to_json_string(std::string_view text) {
  return visible(nlohmann::json(text).dump(
    -1, ' ', false, nlohmann::json::error_handler_t::replace));
}

std::string visible(std::string_view text) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto hidden = hidden_start(text.substr(i));
    if (auto byte = static_cast<unsigned char>(text[i]);
        byte < 0x20 && byte != '\n' && byte != '\t')
      hidden = {byte, 1};
    if (hidden.size > 0) {
      result += fmt::format("\\u{:04x}", hidden.value);
      i += hidden.size - 1;
    } else {
      result += text[i];
    }
  }
  return result;
}

std::string on_one_line(std::string_view text) {
  auto quoted = to_json_string(text);
  auto inner = std::string_view{quoted}.substr(1, quoted.size() - 2);
  // Only what would break the line is escaped; quotes are fine as they are.
  std::string result;
  for (std::size_t i = 0; i < inner.size(); ++i) {
    if (inner[i] == '\\' && i + 1 < inner.size()
        && (inner[i + 1] == '"' || inner[i + 1] == '\\'))
      ++i;
    result += inner[i];
  }
  return result;
}

std::string shown_id(std::string_view id) {
  auto is_quoted
    = id.starts_with('"') || id.starts_with(' ') || id.ends_with(' ');
  auto line = is_quoted ? to_json_string(id) : on_one_line(id);
  std::string result;
  for (std::size_t i = 0; i < line.size(); ++i)
    if (auto blank = wide_blank_at(std::string_view{line}.substr(i));
        blank.size > 0) {
      result += fmt::format("\\u{:04x}", blank.value);
      i += blank.size - 1;
    } else {
      result += line[i];
    }
  return result;
}

std::string as_name(const std::string& id) {
  return id.starts_with('"') || on_one_line(id) != id ? to_json_string(id) : id;
}

std::string shell_word(const std::string& word) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNO"
                                     "PQRSTUVWXYZ0123456789_-+=@%:,./";
  if (!word.empty() && word.find_first_not_of(plain) == word.npos)
    return word;
  std::string result{"'"};
  for (auto c : word)
    result += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return result + "'";
}

std::string without_passwords(std::string text) {
  constexpr std::string_view blanks = " \t\n";
  for (auto at = text.find("://"); at != text.npos; at = text.find("://", at)) {
    at += 3;
    auto end = std::min(text.find_first_of(blanks, at), text.size());
    auto colon = text.find(':', at);
    auto stop = text.rfind('@', end - 1);
    if (stop == text.npos || stop < at)
      stop = text.find("...\"", at);
    if (colon < stop && stop < end)
      text.replace(colon + 1, stop - colon - 1, "***");
    // A user alone is a password whose colon was forgotten, as a rule.
    else if (stop < end && stop > at
             && std::string_view{text}.substr(0, at).ends_with("redis://"))
      text.replace(at, stop - at, "***");
  }
  constexpr std::string_view key = "password=";
  for (auto at = text.find(key); at != text.npos; at = text.find(key, at)) {
    at += key.size();
    // There may be an & in it.
    auto end = std::min(text.find_first_of(" \t\n\"", at), text.size());
    if (end > at && text[end - 1] == ';')
      --end;
    if (end > at && text.compare(at, 3, "***") != 0)
      text.replace(at, end - at, "***");
  }
  return text;
}

} // namespace leasehold::app
