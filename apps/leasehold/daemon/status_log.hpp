// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/metrics/status.hpp"

namespace leasehold::app {

class logger;

/// Logs the status: one line for the process, for each pool and election, and
/// for each unit of work that runs or has a problem.
void write_status(const process_status& x, logger& log);

} // namespace leasehold::app
