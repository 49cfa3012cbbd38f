// SPDX-License-Identifier: Apache-2.0
//
// Reads the file that --config names and reports its problems.
#pragma once

#include "leasehold/config/load.hpp"
#include "leasehold/globals.hpp"

#include <optional>
#include <string>

namespace leasehold::app {

/// Reads and checks a configuration file, with this process's environment.
config::load_result read_config(const globals& flags);

/// Prints the problems of a file; returns whether it can be used.
bool report_problems(const config::load_result& loaded,
                     const std::string& name);

/// Both of the above. Returns nothing if the file has errors.
std::optional<config::file> load_config(const globals& flags);

} // namespace leasehold::app
