// SPDX-License-Identifier: Apache-2.0
//
// The lines that `run` offers when it refuses a run for its checkpoint.
#pragma once

#include "leasehold/run/run_settings.hpp"
#include "leasehold/spec/run_spec.hpp"

namespace leasehold::app {

/// The command line of `settings`, changed by `choice`. Arguments that could be
/// secrets are left out. What stands for them keeps a shell from running the
/// line.
std::string command_with(const run_settings& settings,
                         const internal::state_choice& choice);

} // namespace leasehold::app
