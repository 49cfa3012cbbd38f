// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::process {

/// The variable that tells a command where its output goes, as "INODE:PATH":
/// the inode of the pipe that it writes to, and the file to which the pool
/// copies that pipe.
inline constexpr const char* relay_variable = "LEASEHOLD_OUTPUT_RELAY";

/// Runs a program so that it and its descendants may outlive the leased command
/// that asks for it. Waits for the program, and returns its exit code as a
/// shell would. The program has a session of its own, and its parent is a
/// subreaper that the cleanup after a run does not kill.
/// @pre No other thread exists.
int run_detached(const std::vector<std::string>& argv);

} // namespace leasehold::process
