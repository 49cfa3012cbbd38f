// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/lines.hpp"

#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/shell_script.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <unordered_set>

namespace leasehold::app {

namespace {

bool has_placeholder(const std::string& word) {
  return word.contains("{}");
}

} // namespace

std::vector<std::string> work_ids_in(const std::string& name,
                                     internal::line_reader lines) {
  std::vector<std::string> result;
  std::unordered_set<std::string> seen;
  while (auto line = lines.next(config::max_unit_list_bytes)) {
    if (line->empty())
      continue;
    auto work_id = name + '/' + *line;
    if (auto problem = internal::identifier_problem(work_id); !problem.empty())
      throw internal::bad_text{
        lines.number(), "makes a work ID NAME/LINE that " + std::string{problem}
                          + "; pass a shorter key for its work"};
    if (!seen.insert(std::move(*line)).second)
      continue;
    if (result.size() == config::internal::max_units)
      throw internal::bad_text{
        lines.number(),
        "exceeds the limit of a million lines; split the input"};
    result.push_back(std::move(work_id));
  }
  return result;
}

internal::fallible<> check_command(const std::vector<std::string>& command) {
  if (const auto& first = command.front();
      command.size() == 1 && first.find(' ') < first.find('/'))
    return internal::fail_with(
      ec::invalid_argument,
      "the command is one word with spaces, but no shell is involved; "
      "leave out its quotes, or write: sh -c 'gzip \"$1\"' sh {}");
  const auto* script = config::internal::script_in(command);
  if (script == nullptr)
    return {};
  if (script != &command.back() && has_placeholder(script[1])
      && config::internal::has_dollar_zero(command) && !script->contains("$0")
      && !script->contains("${0"))
    return internal::fail_with(
      ec::invalid_argument,
      "the word behind the script of a shell is its $0, so the script "
      "would not get the line; write a word before it, as in: "
      "sh -c 'gzip \"$1\"' sh {}");
  if (!has_placeholder(*script))
    return {};
  return internal::fail_with(
    ec::invalid_argument,
    "{} stands in the script of a shell, which would run a line as code; "
    "write \"$1\" there, and pass the line behind the script, as in: "
    "sh -c 'gzip <\"$1\" >\"$1.gz\"' sh {}");
}

std::vector<std::string> command_for(std::vector<std::string> command,
                                     std::string_view line) {
  if (std::ranges::none_of(command, has_placeholder)) {
    // The first word behind a script is its $0.
    if (config::internal::script_in(command) == &command.back()
        && config::internal::has_dollar_zero(command))
      command.emplace_back("sh");
    command.emplace_back("{}");
  }
  for (auto& word : command)
    word = internal::replace_all(word, "{}", line);
  return command;
}

} // namespace leasehold::app
