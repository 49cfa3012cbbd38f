// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/syntax.hpp"

#include "leasehold/config/internal/lines.hpp"
#include "leasehold/support/text.hpp"

#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/eventhandler.h>

#include <algorithm>
#include <climits>
#include <cstddef>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

namespace leasehold::config::internal {

namespace {

/// Nesting is limited, because yaml-cpp parses it recursively and could
/// overflow the stack.
constexpr int max_bracket_depth = 100;

/// After a syntax error, `repair_search` guesses corrections and parses the
/// whole file again for each guess. This limits the total bytes that it parses.
constexpr std::size_t max_search_bytes = 1'000'000;

/// Rejects bytes for which yaml-cpp has no helpful message.
bool check_bytes(std::string_view text, diagnostics& report) {
  auto reject = [&](position where, std::string_view reason) {
    report.error(where, reason);
    return false;
  };
  if (text.size() > max_file_bytes)
    return reject({0, 0}, "the file is larger than 4 MiB");
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return reject({}, "the file is UTF-16; save it as UTF-8");
  position at;
  auto depth = 0;
  auto is_indent = true;
  for (auto c : text) {
    depth += contains("[{", c) ? 1 : contains("]}", c) ? -1 : 0;
    if (c == '\0')
      return reject(at, "found a NUL byte; is this a text file?");
    if (depth > max_bracket_depth)
      return reject(at, "brackets are nested too deeply");
    if (c == '\t' && is_indent)
      return reject(
        at,
        "found a tab; indent with spaces (convert with expand -i -t 2 FILE)");
    is_indent = c == '\n' || (is_indent && c == ' ');
    at = c == '\n' ? position{at.line + 1} : position{at.line, at.column + 1};
  }
  at = {};
  for (auto& line : split(text, '\n')) {
    if (!leasehold::internal::is_utf8(line))
      return reject(at, "this line is not UTF-8; is this a text file?");
    ++at.line;
  }
  return true;
}

/// Finds what YAML::Load overlooks: a second document, and an unclosed quote
/// that swallows the rest of the file.
class document_scanner : public YAML::EventHandler {
public:
  explicit document_scanner(std::string_view text) : text_(text) {
    // nop
  }

  std::vector<YAML::Mark> starts;

  void OnDocumentStart(const YAML::Mark& where) override {
    starts.push_back(where);
  }

  void OnDocumentEnd() override {
  }

  void OnNull(const YAML::Mark&, YAML::anchor_t) override {
  }

  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {
  }

  void OnScalar(const YAML::Mark& where, const std::string&, YAML::anchor_t,
                const std::string&) override {
    auto at = static_cast<std::size_t>(where.pos);
    auto quote = at < text_.size() ? text_[at] : ' ';
    if (quote != '"' && quote != '\'')
      return;
    for (++at; at < text_.size() && text_[at] != quote; ++at)
      if (text_[at] == '\\' && quote == '"')
        ++at;
    if (at >= text_.size())
      throw YAML::ParserException(where, "a closing quote is missing");
  }

  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {
  }

  void OnSequenceEnd() override {
  }

  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {
  }

  void OnMapEnd() override {
  }

private:
  std::string_view text_;
};

/// Searches for a correction to suggest for a syntax error. The parser often
/// fails several lines after the actual error, so this class edits each line up
/// to the failure, and keeps the edit with which the parser gets furthest.
class repair_search {
public:
  repair_search(const std::string& text, int failed_line)
    : lines_(split(text, '\n')), failed_line_(failed_line), reach_(failed_line),
      attempts_left_(max_search_bytes / (text.size() + 1)) {
    // nop
  }

  std::optional<problem> run() {
    auto after = static_cast<std::size_t>(failed_line_) + 1;
    auto end = std::min(after, lines_.size());
    for (auto rule : repair_rules)
      for (auto i = end; i-- > 0;)
        try_rule(i, rule);
    // Adding quotes and changing the indentation apply to almost any line, so
    // try them only on the line where parsing has failed and the two before it.
    auto first = after < 3 ? 0 : after - 3;
    for (auto i = end; i-- > first;)
      try_rule(i, quote_values);
    for (auto i = end; i-- > first;)
      try_indents(i);
    return std::move(best_);
  }

private:
  using lines = std::vector<std::string>;

  bool is_done() const {
    return reach_ == INT_MAX || attempts_left_ == 0;
  }

  void try_rule(std::size_t i, repair_rule rule) {
    if (!is_done())
      for (auto& guess : rule(lines_[i]))
        if (guess.line != lines_[i])
          attempt(i, guess, lines_);
  }

  /// Tries to indent line `i` like one of the lines above it, first alone and
  /// then together with its block.
  void try_indents(std::size_t i) {
    auto own = indent_of(lines_[i]);
    std::set<std::size_t> above;
    for (auto j = i; j-- > 0 && above.size() < 5;)
      if (auto indent = indent_of(lines_[j]); indent < lines_[j].size())
        above.insert({indent, key_start(lines_[j])});
    above.erase(own);
    // Nearest first. In a tie the deeper one wins, because keys line up with
    // the first key of a list item and not with its dash.
    std::vector<std::size_t> indents{above.rbegin(), above.rend()};
    auto distance = [own](auto x) { return x > own ? x - own : own - x; };
    std::ranges::stable_sort(indents, {}, distance);
    for (auto indent : indents) {
      repair guess{std::string(indent, ' ') + lines_[i].substr(own),
                   concat("the line starts in column ", std::to_string(own + 1),
                          " instead of ", std::to_string(indent + 1))};
      attempt(i, guess, lines_);
      attempt(i, guess, shift_block(i, indent));
    }
  }

  /// Returns the file's lines, with the block that follows line `i` shifted as
  /// if that line were indented by `indent`.
  lines shift_block(std::size_t i, std::size_t indent) const {
    auto result = lines_;
    auto own = indent_of(lines_[i]);
    while (++i < result.size()) {
      auto& line = result[i];
      auto begin = indent_of(line);
      if (begin == line.size())
        continue;
      if (begin < own || line[own] == '-')
        break;
      line.replace(0, own, indent, ' ');
    }
    return result;
  }

  void attempt(std::size_t i, const repair& guess, lines text) {
    if (is_done())
      return;
    --attempts_left_;
    text[i] = guess.line;
    auto reach = INT_MAX;
    try {
      if (!YAML::Load(join(text, "\n")).IsMap())
        return;
    } catch (const YAML::Exception& x) {
      reach = x.mark.line;
    }
    if (reach <= reach_)
      return;
    reach_ = reach;
    best_ = problem{severity::error, static_cast<int>(i) + 1,
                    static_cast<int>(key_start(guess.line)) + 1,
                    guess.reason + "; " + suggest_line(guess.line)};
  }

  lines lines_;
  int failed_line_;
  /// The line at which the parser fails with the best repair so far; INT_MAX if
  /// the text parses.
  int reach_;
  std::size_t attempts_left_;
  std::optional<problem> best_;
};

} // namespace

std::optional<YAML::Node> parse_yaml(const std::string& text,
                                     diagnostics& report) {
  if (!check_bytes(text, report))
    return std::nullopt;
  try {
    // Count the documents with a scanner, because YAML::LoadAll never returns
    // if a comma follows the document.
    std::istringstream in{text};
    YAML::Parser parser{in};
    document_scanner scanner{text};
    while (scanner.starts.size() < 2 && parser.HandleNextDocument(scanner))
      continue;
    if (auto root = YAML::Load(text); !root.IsNull()) {
      if (scanner.starts.size() > 1)
        report.error(position_of(scanner.starts[1]),
                     "a second document starts here; only one is allowed");
      return root;
    }
    report.error({}, "the file is empty; it needs at least `version: 1`");
  } catch (const YAML::DeepRecursion& x) {
    report.error(position_of(x.mark), "values are nested too deeply");
  } catch (const YAML::Exception& x) {
    if (auto found = repair_search{text, x.mark.line}.run())
      report.problems.push_back(std::move(*found));
    else
      report.error(position_of(x.mark), "not YAML: ", x.msg);
  }
  return std::nullopt;
}

} // namespace leasehold::config::internal
