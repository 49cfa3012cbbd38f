// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/completion.hpp"

#include "leasehold/cli/help.hpp"
#include "leasehold/cli/words.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/fleet/unit_list.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/records.hpp"

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <unistd.h>

#include <string_view>

namespace leasehold::app {

namespace {

// The timeout is short, because the user's shell blocks during a completion.
constexpr const char* completion_timeout = "500ms";
constexpr std::uint32_t most_work_ids = 200;

struct candidates {
  std::string_view typed;
  std::string lines = {};

  void add(std::string_view value, std::string_view text = {}) {
    if (value.starts_with(typed))
      lines += formatted("{}\t{}\n", value, text.substr(0, text.find('\n')));
  }
};

void add_values(candidates& to, const CLI::Option& option) {
  for (auto& value : choices_of(option))
    to.add(value);
}

void add_options(candidates& to, const parsed_words& at) {
  for (auto* option : options_of(at)) {
    for (auto& name : option->get_lnames())
      to.add("--" + name, option->get_description());
    if (option->get_lnames().empty())
      for (auto& name : option->get_snames())
        to.add("-" + name, option->get_description());
  }
}

std::string given(const parsed_words& at, const std::string& short_name,
                  const std::string& long_name, const char* variable) {
  for (auto& name : {short_name, long_name})
    if (auto pos = at.values.find(name); pos != at.values.end())
      return pos->second;
  return from_environment(variable).value_or("");
}

/// Lists records for a completion. The result is empty if the command line
/// names no store, or the store does not answer.
backend::listing ask_store(const parsed_words& at,
                           const backend::list_query& query) {
  globals flags;
  flags.store = given(at, "-s", "--store", "LEASEHOLD_STORE");
  flags.config = given(at, "-c", "--config", "LEASEHOLD_CONFIG");
  flags.timeout = completion_timeout;
  flags.quiet = true;
  if (flags.store.empty() && flags.config.empty())
    return {};
  try {
    return fleet::list_without_entities(
      *choose_store(flags, store_use::describe).open(), query);
  } catch (const command_failed&) {
    return {};
  }
}

void add_holders(candidates& to, const parsed_words& at) {
  for (auto& x : fleet::to_view(ask_store(at, fleet::view_query())).members)
    if (as_name(x.holder_id) == x.holder_id)
      to.add(x.holder_id, on_one_line(x.pool));
}

void add_paused(candidates& to, const parsed_words& at) {
  for (auto& x : fleet::to_view(ask_store(at, fleet::view_query())).wishes)
    if (x.kind == fleet::wish_kind::pause && as_name(x.subject) == x.subject)
      to.add(x.subject.empty() ? "--all" : x.subject, on_one_line(x.reason));
}

void add_work_ids(candidates& to, const parsed_words& at,
                  const std::string& typed) {
  backend::list_query query;
  query.prefix = typed;
  query.limit = most_work_ids;
  auto got = ask_store(at, query);
  // The shell inserts the prefix that all candidates share. The work IDs of a
  // full page may share a prefix that later ones lack, so also list the page
  // that starts after all IDs with that prefix.
  if (got.rows.size() == most_work_ids) {
    auto& first = got.rows.front().work_id;
    auto shared = std::ranges::mismatch(first, got.rows.back().work_id).in1;
    query.after = std::string{first.begin(), shared} + "\xF4\x8F\xBF\xBF";
    got.rows.append_range(ask_store(at, query).rows);
  }
  hide_reserved(got.rows, typed);
  for (auto& x : got.rows)
    if (auto name = as_name(x.work_id); name == x.work_id)
      to.add(name, state_of(x, got.now_us));
}

/// Adds the candidates for a positional argument.
void add_positional(candidates& to, const parsed_words& at,
                    const std::string& typed) {
  auto all = at.command->get_options(
    [](const CLI::Option* x) { return x->get_positional(); });
  if (at.path == "handover ")
    return add_work_ids(to, at, typed);
  if (at.positionals >= all.size())
    return;
  auto name = all[at.positionals]->get_name(true, false);
  if (at.path == "resume ")
    add_paused(to, at);
  else if (name == "work" || name == "prefix" || name == "name")
    add_work_ids(to, at, typed);
  else if (name == "option")
    for (auto& decl : config::all_options())
      to.add(std::string{decl.path}, std::string{decl.help});
  else
    add_values(to, *all[at.positionals]);
}

} // namespace

std::string complete(CLI::App& app, std::vector<std::string> words) {
  auto typed = words.empty() ? std::string{} : words.back();
  if (!words.empty())
    words.pop_back();
  // Discard error messages, which would garble the user's prompt.
  if (auto nothing = open("/dev/null", O_WRONLY | O_CLOEXEC); nothing >= 0) {
    dup2(nothing, STDERR_FILENO);
    close(nothing);
  }
  candidates result{typed};
  auto at = read_words(app, words);
  if (!at.unknown_command.empty() || !at.unknown_option.empty() || at.ended)
    return {};
  if (at.waiting != nullptr) {
    add_values(result, *at.waiting);
    auto name = at.waiting->get_name();
    if (name == "--to" || name == "--from"
        || (name == "--holder" && at.path == "resume "))
      add_holders(result, at);
    return result.lines;
  }
  if (typed.starts_with('-')) {
    add_options(result, at);
    return result.lines;
  }
  auto commands = at.command->get_subcommands({});
  for (auto* cmd : commands)
    if (!cmd->get_group().empty())
      result.add(cmd->get_name(), cmd->get_description());
  if (commands.empty())
    add_positional(result, at, typed);
  return result.lines;
}

} // namespace leasehold::app
