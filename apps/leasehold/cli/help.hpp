// SPDX-License-Identifier: Apache-2.0
//
// Help, for the terminal and as a manual page, from the same declarations. A
// command's footer is its examples, in a paragraph that starts with "Example",
// and notes.
#pragma once

#include "leasehold/cli/words.hpp"

namespace leasehold::app {

/// `--help` of the command that `app` has parsed, for 80 columns.
std::string make_help(const CLI::App& app);

/// The full name of a command, such as "leasehold schema apply".
std::string path_of(const CLI::App& cmd);

/// What follows the path in a usage line: " [OPTIONS] WORK -- COMMAND...".
std::string arguments_of(const CLI::App& cmd);

/// The names of an option, such as "-s, --store"; empty for a positional
/// argument.
std::string flags_of(const CLI::Option& option);

/// The placeholder for the value, such as "DURATION"; empty if there is none.
std::string placeholder_of(const CLI::Option& option);

/// The description of an option, with its valid values, its default, the
/// options that it excludes and its environment variable.
std::string description_of(const CLI::Option& option);

/// The valid values, if the option has a fixed set.
std::vector<std::string> choices_of(const CLI::Option& option);

/// The examples of a command, or those of its parent command if it has none.
std::string examples_of(const CLI::App& cmd);

/// The footer without the examples.
std::string notes_of(const CLI::App& cmd);

/// The manual page leasehold(1), in troff.
std::string make_manual(const CLI::App& app);

/// The manual page leasehold.yaml(5).
std::string make_configuration_manual();

} // namespace leasehold::app
