// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/lines.hpp"

#include "leasehold/config/internal/keys.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/strings.hpp"
#include "leasehold/support/text.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>

namespace leasehold::config::internal {

namespace {

using leasehold::internal::replace_all;

constexpr std::string_view key_characters
  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-";

/// The quotes and brackets of a line that do not pair up.
struct balance {
  char open_quote = '\0';
  /// The missing closing brackets, innermost last.
  std::string unclosed;
  /// The first closing bracket that matches nothing.
  std::size_t unmatched = npos;
  /// The end of the content, before any comment.
  std::size_t end = 0;
};

balance balance_of(std::string_view line) {
  balance result;
  std::size_t i = 0;
  for (; i < line.size(); ++i) {
    auto c = line[i];
    auto before = i == 0 ? ' ' : line[i - 1];
    if (result.open_quote != '\0') {
      if (c == '\\' && result.open_quote == '"')
        ++i;
      else if (c == result.open_quote)
        result.open_quote = '\0';
    } else if (c == '#' && before == ' ') {
      break;
    } else if (contains("\"'", c) && contains(" [{,:", before)) {
      result.open_quote = c;
    } else if (c == '[' || c == '{') {
      result.unclosed += c == '[' ? ']' : '}';
    } else if (c == ']' || c == '}') {
      if (result.unclosed.ends_with(c))
        result.unclosed.pop_back();
      else if (result.unmatched == npos)
        result.unmatched = i;
      else
        break;
    }
  }
  result.end = line.substr(0, i).find_last_not_of(' ') + 1;
  return result;
}

std::string inserted(std::string_view line, std::size_t at, const auto& text) {
  return concat(line.substr(0, at), text, line.substr(at));
}

std::string erased(std::string_view line, std::size_t at) {
  return concat(line.substr(0, at), line.substr(at + 1));
}

// Repairs a line such as `-name: p`.
repairs add_space_after_dash(const std::string& line) {
  auto key = indent_of(line) + 1;
  auto end = line.find_first_not_of(key_characters, key);
  if (end == npos || line[key - 1] != '-'
      || !is_key(line.substr(key, end - key)))
    return {};
  return {{inserted(line, key, ' '), "a space is missing after the dash"}};
}

repairs replace_curly_quotes(const std::string& line) {
  auto result = line;
  for (auto quote : curly_quotes)
    result = replace_all(result, quote, "\"");
  return {{result, "quotes must be straight"}};
}

// Repairs a value such as `'it's done'`.
repairs double_apostrophes(const std::string& line) {
  constexpr std::string_view delimiters = " [{}],:'";
  auto result = line;
  auto is_quoted = false;
  for (std::size_t at = 1; at < result.size(); ++at) {
    if (result[at] != '\'')
      continue;
    if (!is_quoted)
      is_quoted = contains(delimiters, result[at - 1]);
    else if (at + 1 == result.size() || contains(delimiters, result[at + 1]))
      is_quoted = false;
    else
      result.insert(at++, 1, '\'');
  }
  return {{result, "an apostrophe in single quotes must be doubled"}};
}

// Repairs a value such as `"\d+"`.
repairs double_backslashes(const std::string& line) {
  auto result = line;
  for (auto begin = result.find('"'); begin != npos;) {
    auto end = begin + 1;
    while (end < result.size() && result[end] != '"')
      end += result[end] == '\\' ? 2 : 1;
    if (end >= result.size())
      break;
    try {
      YAML::Load(result.substr(begin, end + 1 - begin));
    } catch (const YAML::Exception&) {
      for (auto at = result.find('\\', begin); at < end;
           at = result.find('\\', at + 2))
        if (!contains("\"\\", result[at + 1])) {
          result.insert(at, 1, '\\');
          ++end;
        }
    }
    begin = result.find('"', end + 1);
  }
  return {{result, "a backslash in double quotes must be doubled"}};
}

// Repairs a line such as `work: [eu],`.
repairs remove_terminator(const std::string& line) {
  auto end = balance_of(line).end;
  if (end == 0 || !contains(",;", line[end - 1]))
    return {};
  return {{erased(line, end - 1),
           concat("the line must not end with \"", line[end - 1], '"')}};
}

// Repairs a line such as `work: [eu] // Europe`.
repairs replace_slash_comment(const std::string& line) {
  auto at = line.rfind(" //");
  if (at == npos)
    return {};
  return {{std::string{line}.replace(at, 3, " #"), "a comment begins with #"}};
}

// Repairs a line such as `work: ["eu]`.
repairs add_closing_quote(const std::string& line) {
  repairs result;
  if (auto quote = balance_of(line).open_quote; quote != '\0')
    for (auto at = line.find_last_not_of(" ]}") + 1; at <= line.size(); ++at)
      result.push_back(
        {inserted(line, at, quote), "a closing quote is missing"});
  return result;
}

// Repairs a line such as `work: [eu", "us"]`.
repairs add_opening_quote(const std::string& line) {
  for (auto at = line.find('"', 1); at != npos; at = line.find('"', at + 1)) {
    auto begin = line.find_last_of(" [,\"", at - 1) + 1;
    if (begin < at && begin > 0 && line[begin - 1] != '"'
        && (at + 1 == line.size() || contains(",]} ", line[at + 1])))
      return {{inserted(line, begin, '"'), "an opening quote is missing"}};
  }
  return {};
}

// Repairs lines such as "ttl 20s", "ttl:20s", "ttl=20s", or just "store".
repairs add_colon(const std::string& line) {
  auto begin = key_start(line);
  auto end = skip(line, key_characters, begin);
  if (!is_key(line.substr(begin, end - begin)))
    return {};
  auto rest = std::string_view{line}.substr(skip(line, " ", end));
  auto has_colon = rest.starts_with(':');
  rest = trimmed(rest.substr(has_colon || rest.starts_with('=') ? 1 : 0));
  return {
    {concat(line.substr(0, end), rest.empty() ? ":" : ": ", rest),
     has_colon ? "a space is missing after the colon" : "a colon is missing"}};
}

// Repairs a value such as `[job, --unit={work}]`.
repairs quote_placeholders(const std::string& line) {
  constexpr std::string_view delimiters = " ,[]\"'";
  auto result = line;
  for (auto at = result.find('{'); at != npos; at = result.find('{', at + 1)) {
    auto close = result.find_first_not_of(key_characters, at + 1);
    if (close == npos || result[close] != '}' || close == at + 1)
      continue;
    auto begin = result.find_last_of(delimiters, at) + 1;
    if (begin > 0 && contains("\"'", result[begin - 1]))
      continue;
    auto end = std::min(result.find_first_of(delimiters, close), result.size());
    // Keep any further `}` outside the quotes, since it closes an enclosing
    // map.
    while (end > close + 1 && result[end - 1] == '}')
      --end;
    result.insert(end, 1, '"').insert(begin, 1, '"');
    at = end;
  }
  return {{result, "braces need quotes"}};
}

// Repairs values such as `[ls, *.txt]` and `[date, %Y]`.
repairs quote_indicators(const std::string& line) {
  auto result = line;
  for (std::size_t at = 1; at < result.size(); ++at) {
    if (!contains("*&!%@`|>", result[at]) || !contains(" [", result[at - 1]))
      continue;
    auto before = result.find_last_not_of(' ', at - 1);
    if (before == npos || !contains("[,", result[before]))
      continue;
    auto end = std::min(result.find_first_of(",]", at), result.size());
    result.insert(end, 1, '"').insert(at, 1, '"');
    at = end + 1;
  }
  return {{result, "this value needs quotes"}};
}

// Repairs a value such as `{list: [eu}`.
repairs match_brackets(const std::string& line) {
  auto [open_quote, unclosed, unmatched, end] = balance_of(line);
  if (unmatched != npos && unclosed.empty())
    return {{erased(line, unmatched), "unmatched closing bracket"}};
  if (unmatched != npos)
    return {
      {inserted(line, unmatched, unclosed.back()), "a bracket is missing"}};
  if (open_quote != '\0')
    return {};
  std::ranges::reverse(unclosed);
  return {{inserted(line, end, unclosed), "a bracket is missing"}};
}

// Repairs a value such as `["echo" "hi"]`.
repairs add_commas(const std::string& line) {
  auto result = replace_all(line, R"(" ")", R"(", ")");
  return {{replace_all(result, "' '", "', '"), "a comma is missing"}};
}

/// Where a value inside braces or brackets ends.
std::size_t end_of_flow_value(std::string_view line, std::size_t at) {
  for (auto depth = 0; at < line.size(); ++at) {
    auto is_end = line[at] == '}' || line[at] == ']';
    if (depth == 0 && (is_end || line[at] == ','))
      break;
    depth += is_end ? -1 : line[at] == '{' || line[at] == '[' ? 1 : 0;
  }
  return at;
}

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

} // namespace

const std::array<repair_rule, 13> repair_rules{add_space_after_dash,
                                               replace_curly_quotes,
                                               double_apostrophes,
                                               double_backslashes,
                                               remove_terminator,
                                               replace_slash_comment,
                                               add_closing_quote,
                                               add_opening_quote,
                                               add_colon,
                                               quote_placeholders,
                                               quote_indicators,
                                               match_brackets,
                                               add_commas};

repairs quote_values(const std::string& line) {
  repairs result;
  auto add = [&](std::size_t begin, std::size_t end) {
    if (begin >= end || contains("\"'[{", line[begin]))
      return;
    auto text = replace_all(line.substr(begin, end - begin), "\\", "\\\\");
    text = concat('"', replace_all(text, "\"", "\\\""), '"');
    result.push_back({std::string{line}.replace(begin, end - begin, text),
                      "this value needs quotes"});
  };
  auto key = key_start(line);
  auto colon = line.find(": ", key);
  add(colon == npos ? key : skip(line, " ", colon + 1), balance_of(line).end);
  // Also try the values inside braces, as in `run: {command: ./x {work}}`.
  while (colon != npos && (colon = line.find(": ", colon + 1)) != npos) {
    auto begin = skip(line, " ", colon + 1);
    add(begin, end_of_flow_value(line, begin));
  }
  return result;
}

std::size_t indent_of(std::string_view line) {
  return skip(line, " ");
}

std::size_t key_start(std::string_view line) {
  auto at = indent_of(line);
  while (line.substr(at).starts_with("- "))
    at = skip(line, " ", at + 1);
  return at;
}

std::string redacted(std::string_view line) {
  line.remove_prefix(indent_of(line));
  auto is_safe = line.size() <= 100 && !may_have_password(line);
  for (auto hint : {"pass", "secret", "token", "key", "credential", "://"})
    is_safe = is_safe && !contains(folded(line), hint);
  if (is_safe)
    return std::string{line};
  auto colon = line.find(':');
  return colon == npos ? "..." : concat(line.substr(0, colon), ": ...");
}

std::string suggest_line(std::string_view line) {
  return "write: " + redacted(line);
}

} // namespace leasehold::config::internal
