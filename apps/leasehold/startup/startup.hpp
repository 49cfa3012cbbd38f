// SPDX-License-Identifier: Apache-2.0
//
// How every command begins and ends.
#pragma once

#include <functional>

namespace leasehold::app {

/// Sets up signals, standard streams and the report of uncaught exceptions.
/// Then it exits with the code that `command` returns or fails with.
[[noreturn]] void run_and_exit(const std::function<int()>& command);

} // namespace leasehold::app
