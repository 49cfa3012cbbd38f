// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/words.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace leasehold::app {

namespace {

/// Returns why `text` is no whole number, or an empty string if it is one.
std::string number_problem(std::string& text) {
  std::int64_t number = 0;
  auto* end = text.data() + text.size();
  auto got = std::from_chars(text.data(), end, number);
  if (got.ec == std::errc::result_out_of_range)
    return formatted("{} is too large", internal::printable(text));
  if (got.ec != std::errc{} || got.ptr != end)
    return formatted("{} is not a whole number", internal::printable(text));
  // CLI11 would read a leading zero as octal.
  text = std::to_string(number);
  return {};
}

} // namespace

bool is_number(const CLI::Option& option) {
  auto type = option.get_type_name();
  return type.starts_with("INT") || type.starts_with("UINT");
}

parsed_words read_words(CLI::App& app, const std::vector<std::string>& words) {
  parsed_words result;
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
      auto awaits_value = option->get_items_expected_max() > 0 && name == word;
      if (awaits_value && i + 1 < words.size())
        result.values[name] = words[++i];
      else if (awaits_value)
        result.waiting = option;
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
    auto next = std::ranges::find(commands, word, &CLI::App::get_name);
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
  return internal::is_one_of(command.get_name(),
                             {"run", "each", "lead", "lock", "detach"});
}

void name_file(CLI::App& app, std::vector<std::string>& words) {
  auto at = read_words(app, words);
  auto takes_only_a_file = internal::is_one_of(
    at.path, {"pool ", "node ", "config check ", "config show "});
  if (takes_only_a_file && at.positionals == 1 && at.unknown_option.empty()
      && !at.values.contains("-c") && !at.values.contains("--config"))
    words.insert(words.begin()
                   + static_cast<std::ptrdiff_t>(at.first_positional),
                 "--config");
}

std::string with_seconds(const std::string& text) {
  if (text.find_first_not_of("0123456789.") != text.npos
      || text.find_first_not_of('.') == text.npos)
    return text;
  return (text.starts_with('.') ? "0" : "") + text
         + (text.ends_with('.') ? "0s" : "s");
}

std::string explain_empty_value(CLI::App& app,
                                const std::vector<std::string>& words) {
  auto at = read_words(app, words);
  for (auto& [name, value] : at.values)
    if (value.empty() && !is_number(*find_option(at, name)))
      return formatted("{} \"\" is empty; give it a value or omit it", name);
  return {};
}

void refuse_bad_numbers(CLI::App& app) {
  for (auto* option : app.get_options({})) {
    if (option->get_items_expected_max() > 0 && is_number(*option))
      // A transform runs before CLI11's range check, which would accept
      // malformed numbers.
      option->transform(CLI::Validator{number_problem, ""});
  }
  for (auto* command : app.get_subcommands({}))
    refuse_bad_numbers(*command);
}

std::vector<const CLI::Option*> own_options(const CLI::App& command) {
  auto result = command.get_options();
  if (auto* parent = command.get_parent())
    for (auto* inherited : parent->get_options())
      std::erase(result, inherited);
  return result;
}

std::vector<const CLI::Option*> options_of(const parsed_words& at) {
  std::vector<const CLI::Option*> result;
  for (auto* cmd = at.command; cmd != nullptr; cmd = cmd->get_parent())
    for (auto* option : own_options(*cmd))
      if (option->nonpositional() && !option->get_group().empty())
        result.push_back(option);
  return result;
}

CLI::Option* find_option(const parsed_words& at, const std::string& name) {
  for (auto* cmd = at.command; cmd != nullptr; cmd = cmd->get_parent())
    if (auto* found = cmd->get_option_no_throw(name))
      return found;
  return nullptr;
}

} // namespace leasehold::app
