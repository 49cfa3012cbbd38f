// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::process {

/// "INODE:PATH": the pipe that a command writes to, and the file behind it.
inline constexpr const char* relay_variable = "LEASEHOLD_OUTPUT_RELAY";

/// Runs a program that is to outlive the command that started it, with all that
/// it starts itself, and returns its exit code as a shell would. It has a
/// session of its own; its parent is a process that guards leave alone.
/// @pre No other thread exists.
int run_detached(const std::vector<std::string>& argv);

} // namespace leasehold::process
