// SPDX-License-Identifier: Apache-2.0
//
// A lenient reading of the command line, for usage errors and completion.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace CLI {

class App;
class Option;
class ParseError;

} // namespace CLI

namespace leasehold::app {

struct parsed_words {
  CLI::App* command = nullptr;
  /// The names of the commands read so far, each followed by a space, such as
  /// "schema ". Empty before the first command.
  std::string path;
  /// The first unknown command.
  std::string unknown_command;
  /// The first unknown option.
  std::string unknown_option;
  /// The option in the last word, if its value is still missing; otherwise
  /// null.
  CLI::Option* waiting = nullptr;
  /// The values of options, by the name that was used.
  std::map<std::string, std::string> values;
  /// The number of positional arguments: words that are not commands, options
  /// or values of options.
  std::size_t positionals = 0;
  /// The index of the first positional argument among the words.
  std::size_t first_positional = 0;
  /// Whether the words include "--".
  bool ended = false;
};

/// Whether the option takes an integer.
bool is_number(const CLI::Option& option);

/// Reads the words of a command line, and stops at the first unknown one.
parsed_words read_words(CLI::App& app, const std::vector<std::string>& words);

/// Whether the command runs the arguments after "--".
bool takes_command(const CLI::App& command);

/// Inserts "--config" before an argument that can only be the configuration
/// file, as in "pool leasehold.yaml".
void name_file(CLI::App& app, std::vector<std::string>& words);

/// Appends the unit "s" to a bare number, because flock and monitoring plugins
/// read that as seconds. Returns other text unchanged.
std::string with_seconds(const std::string& text);

/// The error for an option with an empty value, typically from an unset shell
/// variable; empty if there is none.
std::string explain_empty_value(CLI::App& app,
                                const std::vector<std::string>& words);

/// Validates all integer options strictly: CLI11 reads "" as 0 and clamps
/// values that are too large.
void refuse_bad_numbers(CLI::App& app);

/// An option of the command or of its parents; null if there is none.
CLI::Option* find_option(const parsed_words& at, const std::string& name);

/// Returns the command's own options and arguments. It leaves out those of the
/// parent command, which `get_options` includes in later versions of CLI11.
std::vector<const CLI::Option*> own_options(const CLI::App& command);

/// The visible options of the command and of its parent commands.
std::vector<const CLI::Option*> options_of(const parsed_words& at);

/// A helpful message for a parse error, most of which CLI11 reports as a
/// missing or extra argument. Defined in usage_error.cpp.
std::string explain_mistake(CLI::App& app,
                            const std::vector<std::string>& words,
                            const CLI::ParseError& err);

} // namespace leasehold::app
