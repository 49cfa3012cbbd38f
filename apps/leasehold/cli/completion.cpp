// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/completion.hpp"

#include "leasehold/cli/words.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/records.hpp"

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <string_view>

namespace leasehold::app {

namespace {

// The shell waits meanwhile.
constexpr const char* patience = "500ms";
constexpr std::uint32_t most_work_ids = 200;

// Words with : and = in them are one word to us, but several to bash.
constexpr std::string_view bash_script = R"sh(# bash completion for leasehold
_leasehold() {
  local line=${COMP_LINE:0:COMP_POINT} current=${COMP_WORDS[COMP_CWORD]}
  local words value rest before
  read -ra words <<<"$line"
  [[ $line == *' ' ]] && words+=('')
  [[ $current == [:=] ]] && current=
  before=${words[-1]%"$current"}
  COMPREPLY=()
  while IFS=$'\t' read -r value rest; do
    value=${value#"$before"}
    COMPREPLY+=("$(printf %q "$value")")
  done < <("${words[0]}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _leasehold leasehold
)sh";

constexpr std::string_view zsh_script = R"sh(#compdef leasehold
_leasehold() {
  local -a found
  local value text
  while IFS=$'\t' read -r value text; do
    found+=("${value//:/\\:}:$text")
  done < <("${words[1]}" __complete "${(@Q)words[2,CURRENT]}" 2>/dev/null)
  if (( $#found )); then
    _describe leasehold found
  else
    _files
  fi
}
if [ "${funcstack[1]}" = _leasehold ]; then
  _leasehold "$@"
else
  compdef _leasehold leasehold
fi
)sh";

constexpr std::string_view fish_script = R"sh(# fish completion for leasehold
function __leasehold_complete
  set -l words (commandline -opc)
  $words[1] __complete $words[2..-1] (commandline -ct) 2>/dev/null
end
complete -c leasehold -f -a '(__leasehold_complete)'
complete -c leasehold -s c -l config -r -F
)sh";

class candidates {
public:
  explicit candidates(std::string_view typed) : typed_(typed) {
    // nop
  }

  void add(std::string_view value, std::string_view text = {}) {
    if (value.starts_with(typed_))
      lines_ += fmt::format("{}\t{}\n", value, text.substr(0, text.find('\n')));
  }

  std::string finish() {
    return std::move(lines_);
  }

private:
  std::string_view typed_;
  std::string lines_;
};

// CLI11 keeps the members of a set only in the text that describes it.
void add_values(candidates& to, const CLI::Option& option) {
  auto type = option.get_type_name();
  auto start = type.find('{');
  auto end = type.find('}');
  if (start == type.npos || end == type.npos)
    return;
  auto list = std::string_view{type}.substr(start + 1, end - start - 1);
  while (!list.empty()) {
    auto comma = std::min(list.find(','), list.size());
    to.add(list.substr(0, comma));
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
}

void add_options(candidates& to, const reading& at) {
  for (auto* option : options_of(at)) {
    for (auto& name : option->get_lnames())
      to.add("--" + name, option->get_description());
    if (option->get_lnames().empty())
      for (auto& name : option->get_snames())
        to.add("-" + name, option->get_description());
  }
}

std::string given(const reading& at, const std::string& short_name,
                  const std::string& long_name, const char* variable) {
  for (auto& name : {short_name, long_name})
    if (auto pos = at.values.find(name); pos != at.values.end())
      return pos->second;
  return from_environment(variable).value_or("");
}

/// Empty if the command line names no store that answers.
backend::listing ask_store(const reading& at,
                           const backend::list_query& query) {
  globals flags;
  flags.store = given(at, "-s", "--store", "LEASEHOLD_STORE");
  flags.config = given(at, "-c", "--config", "LEASEHOLD_CONFIG");
  flags.timeout = patience;
  flags.quiet = true;
  if (flags.store.empty() && flags.config.empty())
    return {};
  try {
    return choose_store(flags).open()->list(query);
  } catch (const command_failed&) {
    return {};
  }
}

void add_holders(candidates& to, const reading& at) {
  for (auto& x : fleet::to_view(ask_store(at, fleet::view_query())).members)
    if (as_name(x.holder_id) == x.holder_id)
      to.add(x.holder_id, on_one_line(x.pool));
}

void add_paused(candidates& to, const reading& at) {
  for (auto& x : fleet::to_view(ask_store(at, fleet::view_query())).wishes)
    if (x.kind == fleet::wish_kind::pause && as_name(x.subject) == x.subject)
      to.add(x.subject.empty() ? "--all" : x.subject, on_one_line(x.reason));
}

void add_work_ids(candidates& to, const reading& at, const std::string& typed) {
  backend::list_query query;
  query.prefix = typed;
  query.limit = most_work_ids;
  auto got = ask_store(at, query);
  // The shell would complete to what these share, though later ones do not.
  if (got.rows.size() == most_work_ids) {
    auto& first = got.rows.front().work_id;
    auto shared = std::ranges::mismatch(first, got.rows.back().work_id).in1;
    query.after = std::string{first.begin(), shared} + "\xF4\x8F\xBF\xBF";
    for (auto& x : ask_store(at, query).rows)
      got.rows.push_back(std::move(x));
  }
  hide_reserved(got.rows, typed);
  for (auto& x : got.rows)
    if (auto name = as_name(x.work_id); name == x.work_id)
      to.add(name, state_of(x, got.now_us));
}

/// For a word that is neither an option nor a command.
void add_positional(candidates& to, const reading& at,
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
  // Whatever goes wrong, the prompt stays as it is.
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
    return result.finish();
  }
  if (typed.starts_with('-')) {
    add_options(result, at);
    return result.finish();
  }
  auto commands = at.command->get_subcommands({});
  for (auto* cmd : commands)
    if (!cmd->get_group().empty())
      result.add(cmd->get_name(), cmd->get_description());
  if (commands.empty())
    add_positional(result, at, typed);
  return result.finish();
}

void add_completion(CLI::App& app, globals&, chosen& run) {
  auto* cmd
    = app.add_subcommand("completion", "Print a completion script for a shell");
  cmd->group("Set up");
  cmd->footer(
    "Examples:\n"
    "  source <(leasehold completion bash)\n"
    "  leasehold completion fish | source\n\n"
    "Work IDs are completed from the store given on the command line or in\n"
    "the environment.");
  auto shell = std::make_shared<std::string>();
  cmd->add_option("shell", *shell, "bash, zsh or fish")
    ->required()
    ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  set_action(*cmd, run, [shell] {
    print(*shell == "bash"  ? bash_script
          : *shell == "zsh" ? zsh_script
                            : fish_script);
    return exit_code::ok;
  });
}

} // namespace leasehold::app
