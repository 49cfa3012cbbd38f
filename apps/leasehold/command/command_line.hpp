// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace leasehold::app {

/// Runs the command that the arguments select, and exits with its code.
[[noreturn]] void run_command_line(int argc, char** argv);

} // namespace leasehold::app
