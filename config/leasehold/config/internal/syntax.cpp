// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/syntax.hpp"

#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/identifier.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace leasehold::config::internal {

namespace {

// Of text that is parsed to find one mistake: a moment's work.
constexpr std::size_t max_effort_bytes = 1'000'000;

constexpr std::string_view letters
  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-";

/// A line that might be meant.
struct proposal {
  std::string line;
  std::string why;
};

using proposals = std::vector<proposal>;
using lines = std::vector<std::string>;

lines split_lines(std::string_view text) {
  lines result;
  for (;;) {
    auto end = text.find('\n');
    result.emplace_back(text.substr(0, end));
    if (end == std::string_view::npos)
      return result;
    text.remove_prefix(end + 1);
  }
}

std::string join_lines(const lines& all) {
  std::string result;
  for (auto& line : all)
    result += (&line == &all.front() ? "" : "\n") + line;
  return result;
}

std::size_t indent_of(std::string_view line) {
  return std::min(line.find_first_not_of(' '), line.size());
}

/// Where the first key of a line begins: behind dashes.
std::size_t key_start(std::string_view line) {
  auto at = indent_of(line);
  while (line.substr(at).starts_with("- "))
    at += 1 + indent_of(line.substr(at + 1));
  return at;
}

/// What is open at the end of a line, and what it was closed too often.
struct balance {
  char quote = '\0';
  std::string open;
  std::size_t surplus = std::string::npos;
  /// Where a comment begins.
  std::size_t end = 0;
};

balance balance_of(std::string_view line) {
  balance result;
  std::size_t i = 0;
  for (; i < line.size(); ++i) {
    auto c = line[i];
    auto before = i == 0 ? ' ' : line[i - 1];
    if (result.quote != '\0') {
      if (c == '\\' && result.quote == '"')
        ++i;
      else if (c == result.quote)
        result.quote = '\0';
    } else if (c == '#' && before == ' ') {
      break;
    } else if ((c == '"' || c == '\'')
               && std::string_view{" [{,:"}.find(before)
                    != std::string_view::npos) {
      result.quote = c;
    } else if (c == '[' || c == '{') {
      result.open += c == '[' ? ']' : '}';
    } else if (c == ']' || c == '}') {
      if (!result.open.empty() && result.open.back() == c)
        result.open.pop_back();
      else if (result.surplus == std::string::npos)
        result.surplus = i;
      else
        break;
    }
  }
  result.end = std::min(i, line.size());
  while (result.end > 0 && line[result.end - 1] == ' ')
    --result.end;
  return result;
}

// "ttl 20s", "ttl:20s" and "ttl=20s"; "store" alone.
proposals with_colon(const std::string& line) {
  auto begin = key_start(line);
  auto end = std::min(line.find_first_not_of(letters, begin), line.size());
  if (!is_key(std::string_view{line}.substr(begin, end - begin)))
    return {};
  auto rest = std::min(line.find_first_not_of(' ', end), line.size());
  std::string why{"a colon is missing"};
  if (rest < line.size() && (line[rest] == ':' || line[rest] == '=')) {
    if (line[rest] == ':')
      why = "a blank is missing behind the colon";
    rest = std::min(line.find_first_not_of(' ', rest + 1), line.size());
  }
  std::string value{trimmed(std::string_view{line}.substr(rest))};
  return {{line.substr(0, end) + (value.empty() ? ":" : ": ") + value, why}};
}

proposals with_quote(const std::string& line) {
  auto found = balance_of(line);
  if (found.quote == '\0')
    return {};
  proposals result;
  // In front of what closes lists, else at the end.
  auto end = line.find_last_not_of(" ]}") + 1;
  for (auto at = end; at <= line.size(); ++at)
    result.push_back({line.substr(0, at) + found.quote + line.substr(at),
                      "an end quote is missing"});
  return result;
}

// "eu" without its first quote, among the elements of a list.
proposals with_first_quote(const std::string& line) {
  for (auto at = line.find('"'); at != std::string::npos;
       at = line.find('"', at + 1)) {
    auto begin = at == 0 ? 0 : line.find_last_of(" [,\"", at - 1) + 1;
    if (begin < at && begin > 0 && line[begin - 1] != '"'
        && (at + 1 == line.size()
            || std::string_view{",]} "}.find(line[at + 1])
                 != std::string_view::npos))
      return {{line.substr(0, begin) + '"' + line.substr(begin),
               "a quote is missing"}};
  }
  return {};
}

// 'it's done'
proposals with_apostrophe(const std::string& line) {
  constexpr std::string_view ends = " [{}],:'";
  auto result = line;
  auto is_quoted = false;
  for (std::size_t at = 1; at < result.size(); ++at) {
    if (result[at] != '\'')
      continue;
    auto is_last = at + 1 == result.size()
                   || ends.find(result[at + 1]) != std::string_view::npos;
    if (!is_quoted)
      is_quoted = ends.find(result[at - 1]) != std::string_view::npos;
    else if (is_last)
      is_quoted = false;
    else
      result.insert(at++, 1, '\'');
  }
  if (result == line)
    return {};
  return {{result, "in single quotes an apostrophe stands twice"}};
}

// "\d+"
proposals with_backslashes(const std::string& line) {
  auto result = line;
  for (auto begin = result.find('"'); begin != std::string::npos;
       begin = result.find('"', begin + 1)) {
    auto end = begin + 1;
    while (end < result.size() && result[end] != '"')
      end += result[end] == '\\' ? 2 : 1;
    if (end >= result.size())
      break;
    auto text = result.substr(begin, end + 1 - begin);
    try {
      YAML::Load(text);
    } catch (const YAML::Exception&) {
      std::string better;
      for (std::size_t i = 0; i < text.size(); ++i) {
        better += text[i];
        if (text[i] != '\\')
          continue;
        auto is_meant = text[i + 1] == '"' || text[i + 1] == '\\';
        better += is_meant ? text[++i] : '\\';
      }
      result.replace(begin, text.size(), better);
      end = begin + better.size() - 1;
    }
    begin = end;
  }
  if (result == line)
    return {};
  return {{result, "in double quotes a backslash stands twice"}};
}

// As JSON and programs end their lines.
proposals without_comma(const std::string& line) {
  auto end = balance_of(line).end;
  if (end == 0 || (line[end - 1] != ',' && line[end - 1] != ';'))
    return {};
  return {{line.substr(0, end - 1) + line.substr(end),
           std::string{"the line must end without \""} + line[end - 1] + '"'}};
}

proposals with_comment(const std::string& line) {
  auto at = line.rfind(" //");
  if (at == std::string::npos)
    return {};
  return {{line.substr(0, at) + " #" + line.substr(at + 3),
           "a comment begins with #"}};
}

// ["echo" "hi"]
proposals with_commas(const std::string& line) {
  auto result = line;
  for (std::string_view gap : {"\" \"", "' '"})
    for (auto at = result.find(gap); at != std::string::npos;
         at = result.find(gap, at + 2))
      result.insert(at + 1, 1, ',');
  return {{result, "a comma is missing"}};
}

// To YAML these begin something else: [ls, *.txt], [date, %Y].
proposals with_quoted_signs(const std::string& line) {
  auto result = line;
  auto is_changed = false;
  for (std::size_t at = 1; at < result.size(); ++at) {
    if (std::string_view{"*&!%@`|>"}.find(result[at]) == std::string_view::npos
        || std::string_view{" ["}.find(result[at - 1])
             == std::string_view::npos)
      continue;
    auto before = result.find_last_not_of(' ', at - 1);
    if (before == std::string::npos
        || std::string_view{"[,"}.find(result[before])
             == std::string_view::npos)
      continue;
    auto end = std::min(result.find_first_of(",]", at), result.size());
    result.insert(end, 1, '"');
    result.insert(at, 1, '"');
    at = end + 1;
    is_changed = true;
  }
  return is_changed ? proposals{{result, "such a value needs quotes"}}
                    : proposals{};
}

proposals with_brackets(const std::string& line) {
  auto found = balance_of(line);
  if (found.surplus != std::string::npos && !found.open.empty())
    return {{line.substr(0, found.surplus) + found.open.back()
               + line.substr(found.surplus),
             "a bracket is missing"}};
  if (found.surplus != std::string::npos)
    return {{line.substr(0, found.surplus) + line.substr(found.surplus + 1),
             "a bracket closes what nothing has opened"}};
  if (found.open.empty() || found.quote != '\0')
    return {};
  std::string missing{found.open.rbegin(), found.open.rend()};
  return {{line.substr(0, found.end) + missing + line.substr(found.end),
           "a bracket is missing"}};
}

// "--unit={work}" among the words of a command.
proposals with_quoted_marks(const std::string& line) {
  constexpr std::string_view ends = " ,[]\"'";
  auto result = line;
  auto is_changed = false;
  for (auto at = result.find('{'); at != std::string::npos;
       at = result.find('{', at + 1)) {
    auto close = result.find_first_not_of(letters, at + 1);
    if (close == std::string::npos || result[close] != '}' || close == at + 1)
      continue;
    auto begin = at == 0 ? at : result.find_last_of(ends, at - 1) + 1;
    auto end = std::min(result.find_first_of(ends, close), result.size());
    // What closes the map around it.
    while (end > close + 1 && result[end - 1] == '}')
      --end;
    if (begin > 0
        && std::string_view{"\"'"}.find(result[begin - 1])
             != std::string_view::npos)
      continue;
    result.insert(end, 1, '"');
    result.insert(begin, 1, '"');
    at = end;
    is_changed = true;
  }
  return is_changed ? proposals{{result, "braces need quotes"}} : proposals{};
}

/// Where a value ends that stands in braces or brackets.
std::size_t end_of_inner(std::string_view line, std::size_t at) {
  for (auto depth = 0; at < line.size(); ++at) {
    auto is_end = line[at] == '}' || line[at] == ']';
    if (depth == 0 && (is_end || line[at] == ','))
      break;
    depth += is_end ? -1 : line[at] == '{' || line[at] == '[' ? 1 : 0;
  }
  return at;
}

proposals with_quoted_value(const std::string& line) {
  proposals result;
  auto add = [&](std::size_t begin, std::size_t end) {
    if (begin >= end
        || std::string_view{"\"'[{"}.find(line[begin])
             != std::string_view::npos)
      return;
    std::string value;
    for (auto c : line.substr(begin, end - begin))
      value += (c == '"' || c == '\\' ? "\\" : "") + std::string(1, c);
    result.push_back(
      {line.substr(0, begin) + '"' + value + '"' + line.substr(end),
       "such a value needs quotes"});
  };
  auto begin = key_start(line);
  auto colon = line.find(": ", begin);
  if (colon != std::string::npos)
    begin = line.find_first_not_of(' ', colon + 1);
  add(begin, balance_of(line).end);
  // {command: ./x {work}}
  while (colon != std::string::npos
         && (colon = line.find(": ", colon + 1)) != std::string::npos) {
    begin = std::min(line.find_first_not_of(' ', colon + 1), line.size());
    add(begin, end_of_inner(line, begin));
  }
  return result;
}

constexpr std::array<std::string_view, 4> curly_quotes{"“", "”", "„", "‟"};

std::size_t find_curly_quote(std::string_view text, std::size_t from) {
  auto first = std::string_view::npos;
  for (auto quote : curly_quotes)
    first = std::min(first, text.find(quote, from));
  return first;
}

proposals with_straight_quotes(const std::string& line) {
  auto result = line;
  for (auto at = find_curly_quote(result, 0); at != std::string::npos;
       at = find_curly_quote(result, at))
    result.replace(at, 3, "\"");
  if (result == line)
    return {};
  return {{result, "quotes must be straight"}};
}

/// '"' or '\'' for a curly quote of that kind; else NUL.
char quote_at(std::string_view text, std::size_t at) {
  auto quote = text.substr(at, 3);
  if (std::find(curly_quotes.begin(), curly_quotes.end(), quote)
      != curly_quotes.end())
    return '"';
  return quote == "‘" || quote == "’" || quote == "‚" ? '\'' : '\0';
}

/// Where the quote ends that begins at `at`, if a value ends there as well.
std::size_t end_of_quote(std::string_view line, std::size_t at) {
  auto kind = quote_at(line, at);
  for (auto end = at + 3; end < line.size() && line[end] != '"'; ++end) {
    auto after = std::min(line.find_first_not_of(" \r", end + 3), line.size());
    if (quote_at(line, end) == kind
        && (after == line.size()
            || std::string_view{"]},:#"}.find(line[after])
                 != std::string_view::npos))
      return end;
  }
  return std::string_view::npos;
}

/// Those around whole values.
bool straighten(std::string& line) {
  if (line.find('\\') != std::string::npos)
    return false;
  auto is_changed = false;
  auto is_quoted = false;
  for (std::size_t at = 0; at < line.size(); ++at) {
    is_quoted ^= line[at] == '"';
    if (is_quoted || quote_at(line, at) == '\0')
      continue;
    auto before = at == 0 ? at : line.find_last_not_of(' ', at - 1);
    auto is_value
      = at == 0 || before == std::string::npos
        || std::string_view{"[{"}.find(line[at - 1]) != std::string_view::npos
        || (line[at - 1] == ' '
            && std::string_view{"[{,:-"}.find(line[before])
                 != std::string_view::npos);
    auto end = is_value ? end_of_quote(line, at) : std::string::npos;
    if (end == std::string::npos)
      continue;
    line.replace(end, 3, "\"");
    line.replace(at, 3, "\"");
    at = end - 2;
    is_changed = true;
  }
  return is_changed;
}

// "-name: p"
proposals with_dash(const std::string& line) {
  auto dash = indent_of(line);
  auto end = line.find_first_not_of(letters, dash + 1);
  if (dash + 1 >= line.size() || line[dash] != '-' || end == std::string::npos
      || !is_key(std::string_view{line}.substr(dash + 1, end - dash - 1)))
    return {};
  return {{line.substr(0, dash + 1) + ' ' + line.substr(dash + 1),
           "a blank is missing behind the dash"}};
}

using maker = proposals (*)(const std::string&);

// Those first that are sure of themselves.
constexpr std::array<maker, 13> makers{
  with_dash,     with_straight_quotes, with_apostrophe,   with_backslashes,
  without_comma, with_comment,         with_quote,        with_first_quote,
  with_colon,    with_quoted_marks,    with_quoted_signs, with_brackets,
  with_commas};

class search {
public:
  search(const std::string& text, int line)
    : lines_(split_lines(text)), line_(line),
      tries_(max_effort_bytes / (text.size() + 1)) {
    // nop
  }

  std::optional<problem> run() {
    auto count = static_cast<int>(lines_.size());
    // A quote that does not end is noticed at the next one, or never.
    for (auto& make : makers)
      for (auto i = std::min(line_ + 1, count); i-- > 0;)
        for (auto& each : make(lines_[static_cast<std::size_t>(i)]))
          try_line(i, each);
    // These could be said of most lines.
    std::vector<int> near;
    for (auto i : {line_, line_ - 1, line_ - 2})
      if (i >= 0 && i < count)
        near.push_back(i);
    for (auto i : near)
      for (auto& each : with_quoted_value(lines_[static_cast<std::size_t>(i)]))
        try_line(i, each);
    for (auto i : near)
      try_indents(i);
    return std::move(best_);
  }

private:
  void try_indents(int i) {
    auto& line = lines_[static_cast<std::size_t>(i)];
    auto own = indent_of(line);
    std::set<std::size_t> known;
    for (auto j = i; j-- > 0 && known.size() < 5;) {
      auto& other = lines_[static_cast<std::size_t>(j)];
      if (indent_of(other) < other.size())
        known.insert({indent_of(other), key_start(other)});
    }
    known.erase(own);
    // The nearest first: it is a slip of the hand. Of two the deeper one: keys
    // stand below the first key of an element and not below its dash.
    std::vector<std::size_t> all{known.rbegin(), known.rend()};
    std::stable_sort(all.begin(), all.end(), [own](auto a, auto b) {
      auto far = [own](auto x) { return x > own ? x - own : own - x; };
      return far(a) < far(b);
    });
    for (auto indent : all) {
      proposal what{std::string(indent, ' ') + line.substr(own),
                    "it begins in column " + std::to_string(own + 1)
                      + " instead of " + std::to_string(indent + 1)};
      try_line(i, what);
      try_lines(i, what, moved(i, indent));
    }
  }

  /// With this line in another column, and those below that go with it.
  lines moved(int i, std::size_t indent) const {
    auto result = lines_;
    auto first = static_cast<std::size_t>(i);
    auto own = indent_of(lines_[first]);
    for (auto j = first; j < result.size(); ++j) {
      auto& line = result[j];
      auto begin = indent_of(line);
      if (begin == line.size())
        continue;
      if (begin < own || (j > first && begin == own && line[own] == '-'))
        break;
      line.replace(0, own, indent, ' ');
    }
    return result;
  }

  void try_line(int i, const proposal& what) {
    if (lines_[static_cast<std::size_t>(i)] == what.line)
      return;
    auto changed = lines_;
    changed[static_cast<std::size_t>(i)] = what.line;
    try_lines(i, what, changed);
  }

  /// Keeps the proposal if the file can be read with it, or further than with
  /// any before.
  void try_lines(int i, const proposal& what, const lines& changed) {
    if (reach_ == INT_MAX || tries_ == 0)
      return;
    --tries_;
    auto reach = INT_MAX;
    try {
      if (!YAML::Load(join_lines(changed)).IsMap())
        return;
    } catch (const YAML::Exception& x) {
      reach = x.mark.line;
    }
    if (reach <= std::max({reach_, line_, i}))
      return;
    reach_ = reach;
    auto column = static_cast<int>(key_start(what.line)) + 1;
    best_ = problem{severity::error, i + 1, column,
                    what.why + "; write: " + shown_line(what.line)};
  }

  lines lines_;
  int line_;
  std::size_t tries_;
  int reach_ = 0;
  std::optional<problem> best_;
};

/// As in user:password@host, of which a line without a key may be the rest.
bool may_have_password(std::string_view text) {
  auto at = text.rfind('@');
  if (at == std::string_view::npos)
    return false;
  auto colon = text.find(':');
  if (colon == std::string_view::npos)
    return !text.starts_with("- ");
  if (text.starts_with("url") || text.starts_with("store"))
    return true;
  while (colon < at && text[colon + 1] == ' ')
    colon = text.find(':', colon + 1);
  return colon < at;
}

} // namespace

std::string without_fence(std::string text) {
  auto all = split_lines(text);
  auto is_changed = false;
  auto is_blank = [](auto& line) { return trimmed(line).empty(); };
  auto is_fence = [](auto& line) {
    auto inner = trimmed(line);
    return inner.starts_with("```") || inner.starts_with("~~~");
  };
  auto clear = [&](auto pos, auto end) {
    if (pos != end && is_fence(*pos)) {
      pos->clear();
      is_changed = true;
    }
  };
  clear(std::find_if_not(all.begin(), all.end(), is_blank), all.end());
  clear(std::find_if_not(all.rbegin(), all.rend(), is_blank), all.rend());
  for (auto& line : all) {
    // As web pages indent.
    for (auto at = indent_of(line);
         std::string_view{line}.substr(at).starts_with("\xc2\xa0");
         at = indent_of(line)) {
      line.replace(at, 2, " ");
      is_changed = true;
    }
    auto colon = std::min(line.find(':'), line.size());
    auto begin = key_start(line);
    if (std::string_view{line}.substr(colon).starts_with(":\xc2\xa0")
        && begin < colon
        && is_key(std::string_view{line}.substr(begin, colon - begin))) {
      line.replace(colon, 3, ": ");
      is_changed = true;
    }
    auto indent = std::min(line.find_first_not_of(" \t"), line.size());
    auto is_empty = indent == line.size() || line[indent] == '#';
    if (is_empty && line.find('\t') < indent) {
      line.erase(0, indent);
      is_changed = true;
    }
  }
  return is_changed ? join_lines(all) : text;
}

int straighten_quotes(std::string& text) {
  if (text.find("\xe2\x80") == std::string::npos)
    return 0;
  auto all = split_lines(text);
  auto first = 0;
  // What stands below "|" or ">" is text, whatever it looks like.
  auto block = std::string::npos;
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto& line = all[i];
    auto indent = indent_of(line);
    if (indent == line.size() || indent > block)
      continue;
    block = std::string::npos;
    if (straighten(line) && first == 0)
      first = static_cast<int>(i) + 1;
    auto last = line.find_last_not_of("-+0123456789 \r");
    if (last != std::string::npos && last > 0 && line[last - 1] == ' '
        && (line[last] == '|' || line[last] == '>'))
      block = indent;
  }
  if (first > 0)
    text = join_lines(all);
  return first;
}

std::string folded(std::string_view key) {
  std::string result;
  for (auto c : trimmed(key))
    if (c != '-' && c != '_' && c != ' ')
      result += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return result;
}

bool is_key(std::string_view word) {
  static const auto known = [] {
    std::set<std::string> result;
    for (auto& decl : all_options()) {
      auto rest = decl.path;
      while (!rest.empty()) {
        auto part = rest.substr(0, rest.find('.'));
        rest.remove_prefix(std::min(part.size() + 1, rest.size()));
        result.insert(folded(part.substr(0, part.find('['))));
      }
    }
    return result;
  }();
  return !word.empty() && known.contains(folded(word));
}

std::string shown_line(std::string_view line) {
  constexpr std::array<std::string_view, 6> secrets{
    "pass", "secret", "token", "key", "credential", "://"};
  auto words = folded(line);
  auto is_secret = std::any_of(secrets.begin(), secrets.end(), [&](auto word) {
    return words.find(word) != std::string::npos;
  });
  auto text = line.substr(std::min(line.find_first_not_of(' '), line.size()));
  if (!is_secret && !may_have_password(text) && text.size() <= 100)
    return std::string{text};
  auto colon = text.find(':');
  return colon == std::string_view::npos
           ? "..."
           : std::string{text.substr(0, colon)} + ": ...";
}

problem explain_syntax(const std::string& text, const YAML::Exception& found) {
  if (auto better = search{text, found.mark.line}.run())
    return *better;
  return {severity::error, found.mark.line + 1, found.mark.column + 1,
          "not YAML: " + found.msg};
}

} // namespace leasehold::config::internal
