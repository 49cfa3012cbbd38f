// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/help.hpp"

#include "leasehold/cli/words.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/table.hpp"

#include <CLI/CLI.hpp>

#include <set>

namespace leasehold::app {

namespace {

constexpr std::string_view example_mark = "Example";

/// The position at which the examples of a footer end; 0 if the footer does not
/// start with examples.
std::size_t end_of_examples(const std::string& footer) {
  if (!footer.starts_with(example_mark))
    return 0;
  auto end = footer.find("\n\n");
  return end == footer.npos ? footer.size() : end;
}

/// The placeholders for values in the help, each with the names of the options
/// that use it. An option has the same placeholder in every command. Options
/// that are not listed show N if they take a number, and otherwise their own
/// name.
constexpr std::pair<const char*, std::string_view> placeholders[] = {
  {"ADDRESS", "contact http listen"},
  {"CODE", "completed-exit conflict-exit-code held-exit retired-exit"},
  {"COMMAND", "on-lost stop-command"},
  {"DURATION", "at-most-every finish for grace interval late-after margin "
               "older renew since start-within "
               "time-limit timeout ttl wait warn within"},
  {"FILE", "config report state-in state-out"},
  {"FORMAT", "log-format output"},
  {"HOLDER", "from to"},
  {"MODE", "missed"},
  {"SIGNAL", "stop-signal"},
  {"TOKEN", "expect-token"},
  {"URL", "store via"},
  {"WHEN", "color"},
};

/// Returns the part of the option's type name between `open` and `close`. CLI11
/// keeps sets and ranges only there, as in "TEXT:{a,b}" and "INT:INT in [0 -
/// 255]".
std::string enclosed_in_type(const CLI::Option& option, char open, char close) {
  auto type = option.get_type_name();
  auto start = type.find(open);
  return start == type.npos
           ? ""
           : type.substr(start + 1, type.find(close) - start - 1);
}

std::string names_in_help(const std::set<CLI::Option*>& options) {
  std::set<std::string> names;
  for (auto* x : options)
    names.insert(x->nonpositional() ? x->get_name()
                                    : internal::to_upper(x->get_name()));
  return internal::join(names, " or ");
}

/// Formats a name and its description in two columns. A name that is too long
/// for its column gets a line of its own.
std::string help_entry(const std::string& name, const std::string& text) {
  const std::string margin(26, ' ');
  auto head = formatted("  {:<22}  ", name);
  return head.size() > margin.size()
           ? "  " + name + '\n' + fill_lines(text, margin, margin)
           : fill_lines(text, head, margin);
}

std::string help_of_options(const CLI::App& cmd) {
  std::string arguments;
  std::string options;
  for (auto& group : cmd.get_groups()) {
    // Versions of CLI11 spell their default group differently.
    options += '\n' + (group == "OPTIONS" ? "Options" : group) + ":\n";
    for (auto* x : own_options(cmd)) {
      auto flags = flags_of(*x);
      auto value = placeholder_of(*x);
      if (x->get_group() == group)
        (flags.empty() ? arguments : options) += help_entry(
          flags + (flags.empty() || value.empty() ? "" : " ") += value,
          description_of(*x));
    }
  }
  return arguments.empty() ? options : "\nArguments:\n" + arguments + options;
}

std::string help_of_commands(const CLI::App& cmd) {
  std::string result;
  std::string group;
  for (auto* x : cmd.get_subcommands({})) {
    auto next = cmd.get_parent() == nullptr ? x->get_group() : "Commands";
    if (std::exchange(group, next) != next)
      result += '\n' + group + ":\n";
    result += help_entry(x->get_name(), x->get_description());
  }
  return result;
}

} // namespace

std::string make_help(const CLI::App& app) {
  if (auto selected = app.get_subcommands(); !selected.empty())
    return make_help(*selected.front());
  auto notes = notes_of(app);
  return formatted(
    "{}\nUsage: {}{}\n\n{}\n{}{}\n{}{}Manual: man leasehold\n",
    fill_lines(app.get_description() + '.'), path_of(app), arguments_of(app),
    examples_of(app), help_of_commands(app), help_of_options(app),
    notes.empty() ? "" : notes + "\n\n",
    app.get_parent() == nullptr
      ? ""
      : "Global options, such as --store and --output: leasehold --help\n");
}

std::string path_of(const CLI::App& cmd) {
  auto* parent = cmd.get_parent();
  return (parent == nullptr ? "" : path_of(*parent) + ' ') + cmd.get_name();
}

std::string arguments_of(const CLI::App& cmd) {
  std::string result = " [OPTIONS]";
  // CLI11 does not know that `run` and similar commands require their
  // arguments, because these commands report missing ones themselves.
  auto runs = takes_command(cmd);
  for (auto* x : own_options(cmd))
    if (x->get_positional() && x->get_name() != "command")
      result += x->get_required() || runs ? ' ' + placeholder_of(*x)
                                          : " [" + placeholder_of(*x) + ']';
  return result
         + (runs                              ? " -- COMMAND..."
            : cmd.get_subcommands({}).empty() ? ""
                                              : " COMMAND");
}

std::string flags_of(const CLI::Option& option) {
  return option.nonpositional()
           ? internal::replace_all(option.get_name(false, true), ",", ", ")
           : "";
}

std::string placeholder_of(const CLI::Option& option) {
  const auto& name = option.get_single_name();
  if (!option.nonpositional())
    return internal::to_upper(name)
           + (option.get_expected_max() > 1 ? "..." : "");
  if (option.get_items_expected_max() == 0)
    return {};
  auto result = is_number(option) ? "N" : option.get_type_name();
  if (result.starts_with("TEXT"))
    result = internal::to_upper(name);
  for (auto [placeholder, names] : placeholders)
    if (internal::is_one_of(name, internal::split(names, ' ')))
      result = placeholder;
  return option.get_items_expected_min() == 0 ? '[' + result + ']' : result;
}

std::string description_of(const CLI::Option& option) {
  std::vector<std::string> facts;
  auto add = [&facts](const char* label, const std::string& value) {
    if (!value.empty())
      facts.push_back(label + value);
  };
  add("", option.get_required() && option.nonpositional() ? "required" : "");
  add("one of ", internal::join(choices_of(option)));
  add("", internal::replace_all(enclosed_in_type(option, '[', ']'), "-", "to"));
  add("default: ", option.get_default_str());
  add("needs ", names_in_help(option.get_needs()));
  add("not with ", names_in_help(option.get_excludes()));
  add("environment: ", option.get_envname());
  auto text = option.get_description();
  if (facts.empty())
    return text;
  // If the text already ends with a remark in parentheses, extend that.
  text = text.ends_with(')') ? text.substr(0, text.size() - 1) + "; "
                             : text + " (";
  return text + internal::join(facts, "; ") + ')';
}

std::vector<std::string> choices_of(const CLI::Option& option) {
  return internal::split_list(enclosed_in_type(option, '{', '}'), ',');
}

std::string examples_of(const CLI::App& cmd) {
  auto footer = cmd.get_footer();
  if (auto end = end_of_examples(footer); end > 0)
    return footer.substr(0, end);
  return cmd.get_parent() == nullptr ? std::string{}
                                     : examples_of(*cmd.get_parent());
}

std::string notes_of(const CLI::App& cmd) {
  auto footer = cmd.get_footer();
  auto notes = footer.substr(end_of_examples(footer));
  return notes.substr(std::min(notes.find_first_not_of('\n'), notes.size()));
}

} // namespace leasehold::app
