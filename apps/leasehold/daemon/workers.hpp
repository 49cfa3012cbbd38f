// SPDX-License-Identifier: Apache-2.0
//
// The child processes of pools and elections.
#pragma once

#include "leasehold/daemon/context.hpp"
#include "leasehold/daemon/live_settings.hpp"
#include "leasehold/work.hpp"

namespace leasehold::app {

/// Runs the command of a pool or an election. An election has no `watched`.
worker_factory command_workers(const pool_context& context,
                               live_settings_ptr live,
                               const pool_watch& watched = {});

/// Describes how to start one of a pool's commands, with the environment,
/// directory and user from its `run` options.
process::child_spec spec_of(const config::pool& settings,
                            const std::vector<std::string>& command,
                            const std::string& work_id);

} // namespace leasehold::app
