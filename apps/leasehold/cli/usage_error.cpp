// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/words.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <ranges>

namespace leasehold::app {

namespace {

std::vector<std::string> option_names(const parsed_words& at) {
  std::vector<std::string> result;
  for (auto* option : options_of(at))
    for (auto& name : option->get_lnames())
      result.push_back("--" + name);
  return result;
}

std::string did_you_mean(const std::vector<std::string>& known,
                         const std::string& typed,
                         const std::string& otherwise) {
  auto near = internal::nearest(known, typed);
  return near.empty() ? otherwise : formatted("did you mean \"{}\"?", near);
}

struct synonym {
  /// The parent command, such as "schema ".
  std::string_view path;
  std::string_view meant;
  std::array<std::string_view, 4> typed;
};

// What other tools call our commands, for suggestions after an unknown command.
constexpr synonym synonyms[] = {
  {"", "list", {"ls", "ps", "get", "leases"}},
  {"", "watch", {"tail", "monitor", "follow"}},
  {"", "top", {"htop", "dashboard", "ui"}},
  {"", "history", {"log", "logs", "runs", "last"}},
  {"", "show", {"cat", "info", "inspect", "describe"}},
  {"", "run", {"exec"}},
  {"", "each", {"xargs", "parallel", "foreach"}},
  {"", "lock", {"flock"}},
  {"", "lead", {"elect", "leader"}},
  {"", "pool", {"start", "serve", "up", "daemon"}},
  {"", "break", {"unlock", "release"}},
  {"", "handover", {"handoff", "drain", "move", "transfer"}},
  {"", "pause", {"suspend"}},
  {"", "resume", {"unpause", "continue", "uncordon"}},
  {"", "members", {"fleet", "holders"}},
  {"", "checkpoint stop-reason", {"stop-reason"}},
  {"", "forget", {"rm", "delete"}},
  {"", "sweep", {"prune", "gc", "clean"}},
  {"", "schema apply", {"init", "migrate", "setup", "install"}},
  {"", "config check", {"validate", "lint"}},
  {"", "config explain", {"explain"}},
  {"", "status", {"health", "ping"}},
  {"", "checkpoint put", {"put", "save"}},
  {"", "checkpoint window", {"window"}},
  {"schema ", "apply", {"create", "init", "migrate", "upgrade"}},
  {"schema ", "print", {"show", "dump"}},
  {"schema ", "check", {"status", "verify"}},
  {"config ", "check", {"validate", "verify", "test", "lint"}},
  {"config ", "show", {"print", "dump", "view", "get"}},
  {"config ", "explain", {"help"}},
  {"checkpoint ", "put", {"save", "store", "set", "write"}},
  {"checkpoint ", "get", {"load", "read", "show"}},
  {"checkpoint ", "window", {"left"}},
};

std::string explain_unknown_command(const parsed_words& at,
                                    const std::vector<std::string>& known,
                                    const std::string& otherwise) {
  auto& typed = at.unknown_command;
  if (at.path.empty()
      && internal::is_one_of(typed, {"stop", "kill", "end", "down"}))
    return "stop a pool or a run with a signal, as in kill PID; leasehold "
           "break WORK ends the lease of a holder that is gone";
  for (auto& [path, meant, names] : synonyms)
    if (path == at.path && std::ranges::count(names, typed) > 0)
      return formatted("did you mean \"{}\"?", meant);
  return did_you_mean(known, typed, otherwise);
}

/// A specific hint for an unexpected argument; empty if there is none.
std::string explain_positional(const parsed_words& at,
                               const std::vector<std::string>& words) {
  if (at.positionals == 0)
    return {};
  auto word = shell_word(words[at.first_positional]);
  if (at.path == "status ")
    return formatted("status queries a running pool and takes no work ID; to "
                     "see a lease, use: leasehold show {}",
                     word);
  if (at.path == "checkpoint put " && !at.values.contains("--expect-token"))
    return formatted(
      "checkpoint put stores its standard input; use: echo {} | leasehold "
      "checkpoint put\n"
      "  or, from outside a run, give a work ID and its --expect-token",
      word);
  return {};
}

/// Whether `option` is an option of flock(1) that `lock` does not support.
bool is_flock_option(const std::string& option) {
  return internal::is_one_of(option, {"--unlock", "--close", "--no-fork"})
         || option.find_first_not_of("xeuoFn", 1) == std::string::npos;
}

/// The `run` or `lead` equivalent of a short option of `lock`, if any.
std::string long_name(const parsed_words& at) {
  const std::pair<std::string_view, std::string> names[]
    = {{"-n", "--no-wait"}, {"-w", "--wait"}, {"-E", "--held-exit"}};
  for (auto& [name, meant] : names)
    if (at.unknown_option == name && find_option(at, meant) != nullptr)
      return meant;
  return {};
}

/// Returns the message of a parse error in the same words for all versions of
/// CLI11.
std::string message_of(const CLI::ParseError& err) {
  std::string text = err.what();
  while (!text.empty() && text.back() == '\n')
    text.pop_back();
  if (auto at = text.find("The following argument");
      err.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError)
      && at != text.npos)
    return text.substr(at);
  if (text.find(" not in range [") == text.npos || !text.ends_with(']'))
    return text;
  text.pop_back();
  auto at = text.rfind('[');
  return text.substr(0, at)
         + internal::replace_all(text.substr(at + 1), " - ", " to ");
}

} // namespace

std::string explain_mistake(CLI::App& app,
                            const std::vector<std::string>& words,
                            const CLI::ParseError& err) {
  auto at = read_words(app, words);
  auto hint = formatted("see leasehold {}--help", at.path);
  if (!at.unknown_option.empty()) {
    if (at.command->get_name() == "lock" && is_flock_option(at.unknown_option))
      hint = "lock has only flock's -w, -n, -E and --shared";
    else if (internal::is_one_of(at.path, {"lock ", "lead "})
             && internal::is_one_of(at.unknown_option,
                                    {"--time-limit", "--afresh", "--due",
                                     "--at-most-every", "--late-after"}))
      hint = "leasehold run has that option";
    else if (at.unknown_option.starts_with("--"))
      hint = did_you_mean(option_names(at), at.unknown_option, hint);
    else if (auto name = long_name(at); !name.empty())
      hint = formatted("did you mean \"{}\"?", name);
    else if (at.command != &app
             && (at.positionals == 0 || !takes_command(*at.command)))
      hint = formatted("if that is not an option, write: leasehold {}-- {}{}",
                       at.path, at.unknown_option,
                       takes_command(*at.command) ? " -- COMMAND..." : "");
    return formatted("unknown option \"{}\"; {}", at.unknown_option, hint);
  }
  auto commands = at.command->get_subcommands({})
                  | std::views::transform(&CLI::App::get_name)
                  | std::ranges::to<std::vector>();
  if (!at.unknown_command.empty())
    return formatted("unknown command \"{}{}\"; {}", at.path,
                     at.unknown_command,
                     explain_unknown_command(at, commands, hint));
  if (!commands.empty() && at.command != &app)
    return formatted("{}needs one of {}; {}", at.path,
                     internal::join(commands, ", "), hint);
  if (auto why = explain_positional(at, words); !why.empty())
    return why;
  return formatted("{}; {}", message_of(err), hint);
}

} // namespace leasehold::app
