// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/lines.hpp"

#include "leasehold/config/internal/keys.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/strings.hpp"

#include <algorithm>

namespace leasehold::config::internal {

namespace {

constexpr std::string_view key_characters
  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-";

/// Whether the text may contain a password, as in user:password@host or
/// password=. A line without a key may be the continuation of a URL.
bool may_have_password(std::string_view text) {
  if (text.find("password=") != npos)
    return true;
  auto at = text.rfind('@');
  if (at == npos)
    return false;
  auto colon = text.find(':');
  if (colon == npos)
    return !text.starts_with("- ");
  if (text.starts_with("url") || text.starts_with("store"))
    return true;
  while (colon < at && text[colon + 1] == ' ')
    colon = text.find(':', colon + 1);
  return colon < at;
}

/// The key of a line, if it has one, and dots for the rest.
std::string without_value(std::string_view line) {
  auto end = skip(line, key_characters, skip(line, "- "));
  return line.substr(end).starts_with(": ")
           ? concat(line.substr(0, end), ": ...")
           : "...";
}

} // namespace

std::string redacted(std::string_view line) {
  line = trimmed(line);
  auto is_control = [](unsigned char c) { return c < ' ' && c != '\t'; };
  auto is_safe = line.size() <= 100 && !may_have_password(line)
                 && std::ranges::none_of(line, is_control);
  for (const auto* hint :
       {"pass", "pwd", "secret", "token", "key", "credential", "url", "://"})
    is_safe = is_safe && !folded(line).contains(hint);
  return is_safe ? std::string{line} : without_value(line);
}

std::string redacted_line(std::string_view line) {
  line = trimmed(line);
  auto begin = skip(line, "- ");
  auto key = line.substr(begin, skip(line, key_characters, begin) - begin);
  return is_key(key) && !folded(line).contains("env") ? redacted(line)
                                                      : without_value(line);
}

std::string suggest_line(std::string_view line) {
  return "write: " + redacted(line);
}

} // namespace leasehold::config::internal
