// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that turn the lines of `each` into work IDs and commands.
#pragma once

#include "leasehold/failure.hpp"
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

/// Checks that a line can be put into this command.
/// @pre It has a word.
internal::fallible<> check_command(const std::vector<std::string>& command);

/// The command with the line in place of each {}, or else at its end.
std::vector<std::string> command_for(std::vector<std::string> command,
                                     std::string_view line);

} // namespace leasehold::app
