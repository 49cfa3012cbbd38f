// SPDX-License-Identifier: Apache-2.0
//
// Characters that look like YAML's syntax, but are letters to YAML.
#pragma once

#include <string_view>

namespace leasehold::config::internal {

/// What is wrong with a key or a name in which such a character stands where
/// syntax would, and the next step; otherwise empty. As a part of the name, it
/// would make a second store or unit beside the one that is meant. `is_plain`
/// says that the scalar has no straight quotes around it.
std::string_view lookalike_problem(std::string_view scalar, bool is_plain);

/// The same for text that is only passed on to a command. It is in doubt only
/// if curly quotes stand where straight ones would enclose the whole scalar.
std::string_view passed_on_problem(std::string_view scalar, bool is_plain);

} // namespace leasehold::config::internal
