// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/syntax.hpp"

#include "leasehold/config/internal/lines.hpp"
#include "leasehold/config/internal/plain_text.hpp"

#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/eventhandler.h>

#include <cstddef>
#include <sstream>
#include <vector>

namespace leasehold::config::internal {

namespace {

constexpr auto* unclosed_quote = "a closing quote is missing";

/// Whether the file is UTF-16 or UTF-32 by YAML's rule. yaml-cpp decodes those.
bool is_wide(std::string_view bytes) {
  return bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")
         || bytes.substr(0, 2).contains('\0');
}

/// The text with LF for each line end, as YAML defines it. yaml-cpp checks no
/// UTF-8, and takes a lone CR for a letter.
std::string text_of(std::string_view bytes) {
  if (is_wide(bytes)) {
    if (bytes.contains('\r') && !bytes.contains('\n'))
      throw bad_text{1, "ends with a lone CR, which is supported only in "
                        "UTF-8; save the file as UTF-8"};
    return std::string{bytes};
  }
  std::string result;
  line_reader in{std::string{bytes}};
  while (auto line = in.next()) {
    auto end = skip(*line, " \t");
    // To YAML it is a letter, which would become part of a name or a command.
    if (line->compare(end, 2, "\u00a0") == 0)
      throw bad_text{
        in.number(),
        "is indented with a no-break space; replace it with a plain one"};
    // YAML allows a tab before a comment and on an empty line, but yaml-cpp
    // does not. No value has such a tab in the first column.
    if (line->starts_with('\t') && (end == line->size() || (*line)[end] == '#'))
      line->erase(0, end);
    result.append(*line).append(in.has_ended() ? "" : "\n");
  }
  return result;
}

/// Notes where the documents and the last scalar start.
class document_scanner : public YAML::EventHandler {
public:
  std::vector<YAML::Mark> starts;
  YAML::Mark last_scalar;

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
    last_scalar = where;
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
};

/// Whether an unclosed quote swallows the rest of the file. yaml-cpp notices
/// that only if the file does not end with a line end, so this appends four
/// bytes, which are characters in each encoding.
bool ends_in_quotes(const std::string& text) {
  try {
    YAML::Load(text + "####");
  } catch (const YAML::Exception& x) {
    return x.msg == YAML::ErrorMsg::EOF_IN_SCALAR;
  }
  return false;
}

/// The next step for a mistake in `line`; empty if nothing stands out.
std::string_view advise_on_line(std::string_view line) {
  if (is_one_of(trimmed(line).substr(0, 3), {"```", "~~~"}))
    return "remove the Markdown fence";
  if (line.substr(0, skip(line, " \t")).contains('\t'))
    return "replace the tab with spaces";
  if (line.contains("\u00a0"))
    return "replace the no-break space with a space";
  return {};
}

void report_mistake(const std::string& text, const YAML::Mark& mark,
                    std::string_view reason, diagnostics& report) {
  auto lines = split(is_wide(text) ? std::string{} : text, '\n');
  auto at = static_cast<std::size_t>(mark.line);
  std::string shown;
  std::string_view advice;
  if (at < lines.size()) {
    if (auto line = redacted_line(lines[at]); line != "...")
      shown = concat(" in `", line, "`");
    advice = advise_on_line(lines[at]);
    // The parser often fails in the line after the mistake.
    if (advice.empty() && at > 0)
      advice = advise_on_line(lines[at - 1]);
  }
  // After a colon, yaml-cpp quotes the file, which may be a secret there.
  report.error(position_of(mark),
               "not YAML: ", reason.substr(0, reason.find(": ")), shown,
               "; check the quotes and the indentation here and above",
               advice.empty() ? "" : ", and ", advice);
}

} // namespace

std::optional<YAML::Node> parse_yaml(std::string_view bytes,
                                     diagnostics& report) {
  if (bytes.size() > max_file_bytes) {
    report.error({0, 0}, "the file is larger than 4 MiB");
    return std::nullopt;
  }
  std::string text;
  document_scanner scanner;
  try {
    text = text_of(bytes);
    // Count the documents with a scanner, because YAML::LoadAll never returns
    // if a comma follows the document. The line end lets it reach an unclosed
    // quote.
    std::istringstream in{text + '\n'};
    YAML::Parser parser{in};
    while (scanner.starts.size() < 2 && parser.HandleNextDocument(scanner))
      continue;
    if (ends_in_quotes(text))
      throw YAML::ParserException{scanner.last_scalar, unclosed_quote};
    if (auto root = YAML::Load(text); !root.IsNull()) {
      if (root.IsMap() && scanner.starts.size() > 1)
        report.error(position_of(scanner.starts[1]),
                     "a second document starts here; only one is allowed");
      return root;
    }
    report.error({}, "the file is empty; it needs at least `version: 1`");
  } catch (const bad_text& x) {
    report.error({static_cast<int>(x.line)}, "this line ", x.what());
  } catch (const YAML::DeepRecursion& x) {
    report.error(position_of(x.mark), "values are nested too deeply");
  } catch (const YAML::Exception& x) {
    if (ends_in_quotes(text))
      report_mistake(text, scanner.last_scalar, unclosed_quote, report);
    else
      report_mistake(text, x.mark, x.msg, report);
  }
  return std::nullopt;
}

} // namespace leasehold::config::internal
