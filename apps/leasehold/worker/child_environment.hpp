// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"

namespace leasehold::app {

/// Takes from a child what it does not get of our variables: LEASEHOLD_STORE
/// and what the settings of the store use, as they may hold passwords, and
/// under another user all but a few that every program needs. What
/// `run.pass-environment` names stays.
void withhold_variables(process::child_spec& spec, const config::command& run);

} // namespace leasehold::app
