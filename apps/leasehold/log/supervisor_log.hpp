// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/log/log.hpp"
#include "leasehold/process/supervisor.hpp"

namespace leasehold::app {

/// Makes a supervisor log the problems that need an operator.
void log_supervisor_problems(process::supervisor_options& options, logger& log);

} // namespace leasehold::app
