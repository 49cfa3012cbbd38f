// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/metrics/status.hpp"

namespace leasehold::app {

class logger;

/// Writes down how the process is: a line for itself, for each pool and
/// election, and for each unit of work that it runs or that has a problem.
void write_status(const process_status& x, logger& log);

} // namespace leasehold::app
