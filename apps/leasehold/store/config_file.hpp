// SPDX-License-Identifier: Apache-2.0
//
// Reads the file that --config names and reports its problems.
#pragma once

#include "leasehold/config/load.hpp"
#include "leasehold/globals.hpp"

namespace leasehold::app {

/// Reads and checks a configuration file, with this process's environment.
config::load_result read_config(const globals& flags);

/// Reads only the `store` section.
config::load_result read_store_config(const globals& flags);

/// Like `read_config`, but accepts a file without pools or elections.
config::load_result read_any_config(const globals& flags);

/// Prints the problems of the file, and fails if it cannot be used.
config::load_result require_valid(const globals& flags,
                                  config::load_result loaded);

} // namespace leasehold::app
