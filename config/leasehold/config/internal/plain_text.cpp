// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/plain_text.hpp"

#include "leasehold/identifier.hpp"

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

} // namespace

std::vector<unit_line> units_in(std::string text) {
  std::vector<unit_line> result;
  line_reader in{std::move(text)};
  while (auto line = in.next()) {
    auto name = trimmed(*line);
    if (name.empty() || name.front() == '#')
      continue;
    auto refuse = [&](const std::string& reason) {
      throw bad_text{in.number(), reason};
    };
    // As a part of a work ID, these would run a second unit beside the one that
    // is meant.
    if (name.starts_with("```"))
      refuse("is a Markdown fence; remove it");
    if (name.back() == ',' || name.back() == ';')
      refuse("ends with " + printable(name.substr(name.size() - 1))
             + "; remove that, or put the whole work ID in double quotes");
    if (result.size() == max_units)
      refuse("exceeds the limit of a million units of work; split the list");
    result.push_back({static_cast<std::size_t>(in.number()),
                      unquoted(name).value_or(std::string{name}),
                      name.size() == line->size() ? "" : *line});
  }
  return result;
}

} // namespace leasehold::config::internal
