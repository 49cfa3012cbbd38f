// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/escape.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace leasehold::app {

namespace {

/// Returns the first character of `text` if it looks like a space but is not
/// U+0020.
internal::hidden_character unusual_space(std::string_view text) {
  auto [value, size] = internal::decode_utf8(text);
  auto matches = value == 0xA0 || (value >= 0x2000 && value <= 0x200A)
                 || value == 0x202F || value == 0x3000;
  return matches ? internal::hidden_character{value, size}
                 : internal::hidden_character{};
}

internal::hidden_character control_character(std::string_view text) {
  auto byte = static_cast<unsigned char>(text.front());
  if (byte < 0x20 && byte != '\n' && byte != '\t')
    return {byte, 1};
  return internal::hidden_start(text);
}

template <class Matcher>
std::string escape_matches(std::string_view text, Matcher match) {
  std::string result;
  while (!text.empty()) {
    auto found = match(text);
    if (found.size > 0)
      result += internal::unicode_escape(found.value);
    else
      result += text.front();
    text.remove_prefix(std::max<std::size_t>(found.size, 1));
  }
  return result;
}

bool ends_with_redis_scheme(std::string_view text) {
  return text.ends_with("redis://") || text.ends_with("rediss://")
         || text.ends_with("valkey://") || text.ends_with("valkeys://");
}

} // namespace

std::string to_json_string(std::string_view text) {
  return visible(nlohmann::json(text).dump(
    -1, ' ', false, nlohmann::json::error_handler_t::replace));
}

std::string visible(std::string_view text) {
  return escape_matches(text, control_character);
}

std::string on_one_line(std::string_view text) {
  auto quoted = to_json_string(text);
  auto inner = std::string_view{quoted}.substr(1, quoted.size() - 2);
  // Undo JSON's escaping of quotes and backslashes, which do not break the
  // line.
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
  return escape_matches(is_quoted ? to_json_string(id) : on_one_line(id),
                        unusual_space);
}

std::string as_name(const std::string& id) {
  return id.starts_with('"') || on_one_line(id) != id ? to_json_string(id) : id;
}

std::string shell_word(const std::string& word) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNO"
                                     "PQRSTUVWXYZ0123456789_-+=@%:,./";
  if (!word.empty() && word.find_first_not_of(plain) == word.npos)
    return word;
  return "'" + internal::replace_all(word, "'", "'\\''") + "'";
}

std::size_t find_password(std::string_view text, std::size_t from) {
  // No spelling is longer than three bytes for each letter.
  constexpr std::size_t longest_name = 24;
  for (auto at = text.find('=', from); at != text.npos;
       at = text.find('=', at + 1)) {
    auto size = std::min(at, longest_name);
    if (internal::percent_decode(text.substr(at - size, size))
          .ends_with("password"))
      return at + 1;
  }
  return text.npos;
}

std::string without_passwords(std::string text) {
  constexpr std::string_view whitespace = " \t\n";
  for (auto at = text.find("://"); at != text.npos; at = text.find("://", at)) {
    at += 3;
    auto end = std::min(text.find_first_of(whitespace, at), text.size());
    auto colon = text.find(':', at);
    auto stop = text.rfind('@', end - 1);
    if (stop == text.npos || stop < at)
      stop = text.find("...\"", at);
    if (colon < stop && stop < end)
      text.replace(colon + 1, stop - colon - 1, "***");
    // In a Redis URL, a user name without a password is usually a password
    // whose colon is missing.
    else if (stop < end && stop > at
             && ends_with_redis_scheme(std::string_view{text}.substr(0, at)))
      text.replace(at, stop - at, "***");
  }
  for (auto at = find_password(text); at != text.npos;
       at = find_password(text, at)) {
    // Mask up to the next space or quote, and not just up to "&", which the
    // password may contain.
    auto end = std::min(text.find_first_of(" \t\n\"", at), text.size());
    // In a connection string, a password in quotes may contain anything.
    if (auto mark = text[at] == '\\' ? text[at + 1] : text[at];
        mark == '\'' || mark == '"')
      if (auto last = text.rfind(mark, text.find('\n', at)); last > at + 1)
        end = std::max(end, last);
    if (end > at && text[end - 1] == ';')
      --end;
    if (end > at && text.compare(at, 3, "***") != 0)
      text.replace(at, end - at, "***");
  }
  return text;
}

std::string unit_command(std::string_view verb, std::string_view work_id) {
  return "leasehold " + std::string{verb}
         + (work_id.starts_with('-') ? " -- " : " ")
         + shell_word(as_name(std::string{work_id}));
}

} // namespace leasehold::app
