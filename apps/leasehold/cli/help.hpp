// SPDX-License-Identifier: Apache-2.0
//
// Help, for the terminal and as a manual page, from the same declarations. A
// command's footer is its examples, in a paragraph that starts with "Example",
// and notes.
#pragma once

#include <memory>
#include <string>

namespace CLI {

class App;
class FormatterBase;
class Option;

} // namespace CLI

namespace leasehold::app {

/// Examples first, and where to read on last.
std::shared_ptr<CLI::FormatterBase> make_help_formatter();

/// The examples of a command, or of the one that it belongs to.
std::string examples_of(const CLI::App& cmd);

/// The footer without the examples.
std::string notes_of(const CLI::App& cmd);

/// The manual page leasehold(1), in troff.
std::string make_manual(const CLI::App& app);

/// The manual page leasehold.yaml(5).
std::string make_configuration_manual();

} // namespace leasehold::app
