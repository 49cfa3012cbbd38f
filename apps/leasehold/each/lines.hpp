// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that turn the lines of `each` into work IDs and commands.
#pragma once

#include "leasehold/input/text_file.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// The work ID NAME/LINE for each line, in order, without empty lines and
/// repetitions.
/// @throws internal::bad_text
std::vector<std::string> work_ids_in(const std::string& name,
                                     internal::line_reader lines);

/// Why a line cannot be put into this command; empty if it can.
/// @pre It has a word.
std::string command_problem(const std::vector<std::string>& command);

/// The command with the line in place of each {}, or else at its end.
std::vector<std::string> command_for(std::vector<std::string> command,
                                     std::string_view line);

} // namespace leasehold::app
