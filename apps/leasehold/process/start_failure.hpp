// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/spawn.hpp"

#include <string>

namespace leasehold::process {

/// Why a command could not be started, with a fix for the common causes.
std::string explain_start_failure(const launch_message& failure,
                                  const launch_plan& plan);

/// Whether the program `name` is an executable text file without a #! line.
bool is_bare_script(const std::string& name);

} // namespace leasehold::process
