// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/keys.hpp"
#include "leasehold/config/internal/lines.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/syntax.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace leasehold::config::internal {

namespace {

constexpr std::size_t curly_quote_bytes = 3;

/// Clears the first line that is not empty if it is a Markdown fence.
void clear_fence(auto line, auto end) {
  line = std::find_if(line, end, [](auto& x) { return !trimmed(x).empty(); });
  if (line != end && is_one_of(trimmed(*line).substr(0, 3), {"```", "~~~"}))
    line->clear();
}

void normalize_spaces(std::string& line) {
  constexpr std::string_view no_break_space = "\u00a0";
  auto replace_at = [&](std::size_t at) {
    if (line.compare(at, no_break_space.size(), no_break_space) == 0)
      line.replace(at, no_break_space.size(), " ");
  };
  for (std::size_t at = 0; at == 0 || line[at - 1] == ' '; ++at)
    replace_at(at);
  auto key = key_start(line);
  if (auto colon = line.find(':');
      colon != npos && is_key(line.substr(key, colon - key)))
    replace_at(colon + 1);
  // Tabs are harmless on an empty line and before a comment.
  auto indent = skip(line, " \t");
  if ((indent == line.size() || line[indent] == '#')
      && line.find('\t') < indent)
    line.erase(0, indent);
}

/// The straight form of the curly quote at `at`; NUL if there is none.
char curly_quote_at(std::string_view line, std::size_t at) {
  auto quote = line.substr(at, curly_quote_bytes);
  if (is_one_of(quote, curly_quotes))
    return '"';
  return is_one_of(quote, {"‘", "’", "‚"}) ? '\'' : '\0';
}

bool starts_value(std::string_view line, std::size_t at) {
  auto before = line.substr(0, at).find_last_not_of(' ');
  return before == npos
         || contains(before + 1 == at ? "[{" : "[{,:-", line[before]);
}

/// The curly quote that closes the one at `at` and ends a value, or npos.
std::size_t closing_curly_quote(std::string_view line, std::size_t at) {
  for (auto end = at + 1; end < line.size() && line[end] != '"'; ++end) {
    if (curly_quote_at(line, end) != curly_quote_at(line, at))
      continue;
    auto after = skip(line, " \r", end + curly_quote_bytes);
    if (after == line.size() || contains("]},:#", line[after]))
      return end;
  }
  return npos;
}

/// Replaces curly quotes around whole values. Returns whether there were any.
bool straighten_quotes(std::string& line) {
  // In straight quotes a backslash would start an escape sequence.
  if (contains(line, '\\'))
    return false;
  auto old_size = line.size();
  auto is_quoted = false;
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (!is_quoted && curly_quote_at(line, at) != '\0'
        && starts_value(line, at))
      if (auto end = closing_curly_quote(line, at); end != npos) {
        line.replace(end, curly_quote_bytes, "\"");
        line.replace(at, curly_quote_bytes, "\"");
      }
    is_quoted ^= line[at] == '"';
  }
  return line.size() != old_size;
}

bool starts_block_scalar(std::string_view line) {
  line = line.substr(0, line.find_last_not_of("-+0123456789 \r") + 1);
  return line.ends_with(" |") || line.ends_with(" >");
}

} // namespace

std::string clean_pasted_text(std::string_view text, diagnostics& report) {
  auto lines = split(to_utf8(std::string{text}), '\n');
  clear_fence(lines.begin(), lines.end());
  clear_fence(lines.rbegin(), lines.rend());
  auto has_warned = false;
  // Lines that are indented further belong to a block scalar: keep their
  // quotes.
  auto block_indent = npos;
  auto number = 0;
  for (auto& line : lines) {
    ++number;
    normalize_spaces(line);
    auto indent = indent_of(line);
    if (indent == line.size() || indent > block_indent)
      continue;
    if (straighten_quotes(line) && !std::exchange(has_warned, true))
      report.warning({number, 1}, "curly quotes are read as straight quotes");
    block_indent = starts_block_scalar(line) ? indent : npos;
  }
  return join(lines, "\n");
}

} // namespace leasehold::config::internal
