// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::process {

/// "INODE:PATH": the pipe that a command writes to, and the file behind it.
inline constexpr const char* relay_variable = "LEASEHOLD_OUTPUT_RELAY";

/// Runs a program that, with its descendants, outlives the calling command, and
/// returns its exit code as a shell would. It has a session of its own, and its
/// parent is a subreaper that guards do not kill.
/// @pre No other thread exists.
int run_detached(const std::vector<std::string>& argv);

} // namespace leasehold::process
