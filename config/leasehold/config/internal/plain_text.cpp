// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/plain_text.hpp"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace leasehold::config::internal {

namespace {

/// Returns the content of a quoted CSV field, or nothing unless all of `text`
/// is one such field.
std::optional<std::string> unquoted(std::string_view text) {
  if (text.size() < 2 || text.front() != '"' || text.back() != '"')
    return std::nullopt;
  text = text.substr(1, text.size() - 2);
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"' && (++i == text.size() || text[i] != '"'))
      return std::nullopt;
    result += text[i];
  }
  return result;
}

/// Strips CSV quotes and a trailing comma or semicolon. Looks at one line only:
/// editing another line must not change this work ID.
std::string work_id_in(std::string_view name) {
  if (name.size() > 1 && (name.back() == ',' || name.back() == ';'))
    name = trimmed(name.substr(0, name.size() - 1));
  return unquoted(name).value_or(std::string{name});
}

void merge_whitespace_duplicates(std::vector<unit_line>& all) {
  auto was_trimmed = [](auto& x) { return !x.untrimmed.empty(); };
  if (std::ranges::none_of(all, was_trimmed))
    return;
  std::unordered_map<std::string, bool> seen;
  std::erase_if(all, [&](auto& x) {
    auto [first, is_new] = seen.emplace(x.work_id, was_trimmed(x));
    return !is_new && (first->second || was_trimmed(x));
  });
}

} // namespace

std::optional<std::vector<unit_line>> units_in(const std::string& text) {
  auto clean = to_utf8(text);
  std::vector<unit_line> result;
  std::string_view rest{clean};
  for (std::size_t number = 1; !rest.empty(); ++number) {
    auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (line.ends_with('\r'))
      line.remove_suffix(1);
    auto name = trimmed(line);
    if (name.empty() || name.front() == '#' || name.starts_with("```"))
      continue;
    if (result.size() == max_units)
      return std::nullopt;
    result.push_back(
      {number, work_id_in(name),
       name.size() == line.size() ? std::string{} : std::string{line}});
  }
  merge_whitespace_duplicates(result);
  return result;
}

} // namespace leasehold::config::internal
