// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

/// Whether a word of a command is the name or path of a shell.
bool names_shell(std::string_view word);

/// Whether the command's shell takes the word behind its script for $0. fish
/// takes it for the first argument.
bool has_dollar_zero(const std::vector<std::string>& command);

/// The text that a shell in the command runs with -c; null if there is none.
const std::string* script_in(const std::vector<std::string>& command);

} // namespace leasehold::config::internal
