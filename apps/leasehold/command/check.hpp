// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

namespace leasehold::app {

/// Runs `command`, from the parsing of its arguments on, as monitoring systems
/// expect: any error is one line on standard output, and exit code 3.
int run_as_plugin(const std::function<int()>& command);

} // namespace leasehold::app
