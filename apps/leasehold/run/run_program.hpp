// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/run/run_settings.hpp"

#include <vector>

namespace leasehold::app {

/// Runs the command and returns the exit code of the program.
/// @param passed Descriptors for the command besides its standard streams.
int run_command(const run_settings& settings,
                const backend::store_source& source, logger& log,
                std::vector<process::descriptor> passed);

} // namespace leasehold::app
