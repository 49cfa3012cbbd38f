// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/words.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/nearest.hpp"
#include "leasehold/text/escape.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace leasehold::app {

namespace {

std::vector<std::string> names_of(const std::vector<CLI::App*>& commands) {
  std::vector<std::string> result;
  for (auto* cmd : commands)
    result.push_back(cmd->get_name());
  return result;
}

CLI::Option* find_option(const reading& at, const std::string& name) {
  for (auto* cmd = at.command; cmd != nullptr; cmd = cmd->get_parent())
    if (auto* found = cmd->get_option_no_throw(name))
      return found;
  return nullptr;
}

// `i` is the option; goes on to its value, if there is one.
void take_value(reading& result, CLI::Option* option, const std::string& name,
                const std::vector<std::string>& words, std::size_t& i) {
  if (i + 1 < words.size())
    result.values[name] = words[++i];
  else
    result.waiting = option;
}

bool is_number(const CLI::Option& option) {
  auto type = option.get_type_name();
  return type.starts_with("INT") || type.starts_with("UINT");
}

/// Empty if it is a whole number.
std::string number_problem(const std::string& text) {
  std::int64_t number = 0;
  auto* end = text.data() + text.size();
  auto got = std::from_chars(text.data(), end, number);
  if (got.ec == std::errc::result_out_of_range)
    return fmt::format("{} is too large", printable(text));
  return got.ec == std::errc{} && got.ptr == end
           ? ""
           : fmt::format("{} is not a whole number", printable(text));
}

std::vector<std::string> option_names(const reading& at) {
  std::vector<std::string> result;
  for (auto* option : options_of(at))
    for (auto& name : option->get_lnames())
      result.push_back("--" + name);
  return result;
}

std::string did_you_mean(const std::vector<std::string>& known,
                         const std::string& typed,
                         const std::string& otherwise) {
  auto near = nearest(known, typed);
  return near.empty() ? otherwise : fmt::format("did you mean \"{}\"?", near);
}

struct other_name {
  /// "schema " of "schema init".
  std::string_view path;
  std::string_view typed;
  std::string_view meant;
};

// As other programs call what ours do.
constexpr other_name other_names[] = {
  {"", "ls", "list"},
  {"", "ps", "list"},
  {"", "get", "list"},
  {"", "leases", "list"},
  {"", "top", "watch"},
  {"", "tail", "watch"},
  {"", "monitor", "watch"},
  {"", "follow", "watch"},
  {"", "cat", "show"},
  {"", "info", "show"},
  {"", "inspect", "show"},
  {"", "describe", "show"},
  {"", "exec", "run"},
  {"", "flock", "lock"},
  {"", "elect", "lead"},
  {"", "leader", "lead"},
  {"", "start", "pool"},
  {"", "serve", "pool"},
  {"", "up", "pool"},
  {"", "daemon", "pool"},
  {"", "unlock", "break"},
  {"", "release", "break"},
  {"", "rm", "forget"},
  {"", "remove", "forget"},
  {"", "delete", "forget"},
  {"", "prune", "sweep"},
  {"", "gc", "sweep"},
  {"", "clean", "sweep"},
  {"", "init", "schema apply"},
  {"", "migrate", "schema apply"},
  {"", "setup", "schema apply"},
  {"", "install", "schema apply"},
  {"", "validate", "config check"},
  {"", "check", "config check"},
  {"", "lint", "config check"},
  {"", "explain", "config explain"},
  {"", "health", "status"},
  {"", "ping", "status"},
  {"", "put", "checkpoint put"},
  {"", "save", "checkpoint put"},
  {"", "window", "checkpoint window"},
  {"schema ", "create", "apply"},
  {"schema ", "init", "apply"},
  {"schema ", "migrate", "apply"},
  {"schema ", "upgrade", "apply"},
  {"schema ", "show", "print"},
  {"schema ", "dump", "print"},
  {"schema ", "status", "check"},
  {"schema ", "verify", "check"},
  {"config ", "validate", "check"},
  {"config ", "verify", "check"},
  {"config ", "test", "check"},
  {"config ", "lint", "check"},
  {"config ", "print", "show"},
  {"config ", "dump", "show"},
  {"config ", "view", "show"},
  {"config ", "get", "show"},
  {"config ", "help", "explain"},
  {"checkpoint ", "save", "put"},
  {"checkpoint ", "store", "put"},
  {"checkpoint ", "set", "put"},
  {"checkpoint ", "write", "put"},
  {"checkpoint ", "load", "get"},
  {"checkpoint ", "read", "get"},
  {"checkpoint ", "show", "get"},
  {"checkpoint ", "left", "window"},
};

std::string explain_unknown_command(const reading& at,
                                    const std::vector<std::string>& known,
                                    const std::string& otherwise) {
  auto& typed = at.unknown_command;
  constexpr std::string_view ends[] = {"stop", "kill", "end", "down", "cancel"};
  if (at.path.empty()
      && std::find(std::begin(ends), std::end(ends), typed) != std::end(ends))
    return "a signal stops a pool or a run, as in kill PID; leasehold break "
           "WORK ends the lease of a holder that is gone";
  for (auto& [path, name, meant] : other_names)
    if (path == at.path && name == typed)
      return fmt::format("did you mean \"{}\"?", meant);
  return did_you_mean(known, typed, otherwise);
}

/// What to say of words that stand where a command takes none; empty if it is
/// nothing in particular.
std::string explain_positional(const reading& at,
                               const std::vector<std::string>& words) {
  if (at.positionals == 0)
    return {};
  auto word = shell_word(words[at.first_positional]);
  if (at.path == "status ")
    return fmt::format("status asks a running pool and takes no unit of work; "
                       "its lease is shown by: leasehold show {}",
                       word);
  if (at.path == "checkpoint put " && !at.values.contains("--expect-token"))
    return fmt::format("checkpoint put stores what it reads; write: echo {} | "
                       "leasehold checkpoint put\n  or, from outside of a run, "
                       "name a unit of work and its --expect-token",
                       word);
  return {};
}

/// Whether it is an option of flock that `lock` does without.
bool is_of_flock(const std::string& option) {
  constexpr std::string_view names[]
    = {"--exclusive", "--unlock", "--shared", "--close", "--no-fork"};
  return std::find(std::begin(names), std::end(names), option)
           != std::end(names)
         || option.find_first_not_of("xeuoFn", 1) == std::string::npos;
}

/// What `run` and `lead` call an option of `lock` that they do not have; empty
/// if it is none.
std::string long_name(const reading& at) {
  const std::pair<std::string_view, std::string> names[]
    = {{"-n", "--no-wait"}, {"-w", "--wait"}, {"-E", "--held-exit"}};
  for (auto& [name, meant] : names)
    if (at.unknown_option == name && find_option(at, meant) != nullptr)
      return meant;
  return {};
}

} // namespace

reading read_words(CLI::App& app, const std::vector<std::string>& words) {
  reading result;
  result.command = &app;
  for (std::size_t i = 0; i < words.size(); ++i) {
    auto& word = words[i];
    if (word == "--") {
      result.ended = true;
      break;
    }
    if (word.size() > 1 && word.front() == '-') {
      auto name
        = word[1] == '-' ? word.substr(0, word.find('=')) : word.substr(0, 2);
      auto* option = find_option(result, name);
      if (option == nullptr) {
        result.unknown_option = word[1] == '-' ? name : word;
        break;
      }
      if (option->get_items_expected_max() > 0 && name == word)
        take_value(result, option, name, words, i);
      else if (name.size() < word.size() && word[1] == '-')
        result.values[name] = word.substr(name.size() + 1);
      continue;
    }
    auto commands = result.command->get_subcommands({});
    if (commands.empty()) {
      if (result.positionals++ == 0)
        result.first_positional = i;
      continue;
    }
    auto next
      = std::find_if(commands.begin(), commands.end(), [&](auto* command) {
          return command->get_name() == word;
        });
    if (next == commands.end()) {
      result.unknown_command = word;
      break;
    }
    result.command = *next;
    result.path += word + ' ';
  }
  return result;
}

bool takes_command(const CLI::App& command) {
  auto& name = command.get_name();
  return name == "run" || name == "lead" || name == "lock" || name == "detach";
}

void name_file(CLI::App& app, std::vector<std::string>& words) {
  auto at = read_words(app, words);
  auto takes_only_a_file = at.path == "pool " || at.path == "config check "
                           || at.path == "config show ";
  if (takes_only_a_file && at.positionals == 1 && at.unknown_option.empty()
      && !at.values.contains("-c") && !at.values.contains("--config"))
    words.insert(words.begin()
                   + static_cast<std::ptrdiff_t>(at.first_positional),
                 "--config");
}

std::string explain_empty_value(CLI::App& app,
                                const std::vector<std::string>& words) {
  auto at = read_words(app, words);
  for (auto& [name, value] : at.values)
    if (value.empty() && !is_number(*find_option(at, name)))
      return fmt::format("{} \"\" is empty; give it a value, or leave it out",
                         name);
  return {};
}

void refuse_bad_numbers(CLI::App& app) {
  for (auto* option : app.get_options({})) {
    if (option->get_items_expected_max() > 0 && is_number(*option))
      // In front of its range, which reads numbers as CLI11 does.
      option->transform(CLI::Validator{number_problem, ""});
  }
  for (auto* command : app.get_subcommands({}))
    refuse_bad_numbers(*command);
}

std::vector<CLI::Option*> options_of(const reading& at) {
  std::vector<CLI::Option*> result;
  for (auto* cmd = at.command; cmd != nullptr; cmd = cmd->get_parent())
    for (auto* option : cmd->get_options([](const CLI::Option* x) {
           return x->nonpositional() && !x->get_group().empty();
         }))
      result.push_back(option);
  return result;
}

std::string explain_mistake(CLI::App& app,
                            const std::vector<std::string>& words,
                            const CLI::ParseError& err) {
  auto at = read_words(app, words);
  auto hint = fmt::format("see leasehold {}--help", at.path);
  if (!at.unknown_option.empty()) {
    if (at.command->get_name() == "lock" && is_of_flock(at.unknown_option))
      hint = "of flock's options lock has -w, -n and -E, and it is always "
             "exclusive";
    else if (at.unknown_option.starts_with("--"))
      hint = did_you_mean(option_names(at), at.unknown_option, hint);
    else if (auto name = long_name(at); !name.empty())
      hint = fmt::format("did you mean \"{}\"?", name);
    else if (at.command != &app
             && (at.positionals == 0 || !takes_command(*at.command)))
      hint = fmt::format("if that is no option, write: leasehold {}-- {}{}",
                         at.path, at.unknown_option,
                         takes_command(*at.command) ? " -- COMMAND..." : "");
    return fmt::format("there is no option \"{}\"; {}", at.unknown_option,
                       hint);
  }
  auto commands = names_of(at.command->get_subcommands({}));
  if (!at.unknown_command.empty())
    return fmt::format("there is no command \"{}{}\"; {}", at.path,
                       at.unknown_command,
                       explain_unknown_command(at, commands, hint));
  if (!commands.empty() && at.command != &app)
    return fmt::format("{}needs one of {}; {}", at.path,
                       fmt::join(commands, ", "), hint);
  if (auto why = explain_positional(at, words); !why.empty())
    return why;
  std::string text = err.what();
  while (!text.empty() && text.back() == '\n')
    text.pop_back();
  return fmt::format("{}; {}", text, hint);
}

} // namespace leasehold::app
