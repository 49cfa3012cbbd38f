// SPDX-License-Identifier: Apache-2.0
//
// The child processes of pools and elections, and `on-failure`.
#pragma once

#include "leasehold/pool/context.hpp"
#include "leasehold/pool/keeper.hpp"
#include "leasehold/pool/live_settings.hpp"
#include "leasehold/work.hpp"

#include <memory>

namespace leasehold::app {

worker_factory pool_workers(const pool_context& context, live_settings_ptr live,
                            const pool_watch& watched);

worker_factory election_workers(const pool_context& context,
                                live_settings_ptr live);

inline constexpr std::chrono::seconds on_failure_limit{30};

/// Runs `on-failure` for each unit that is given up. That counts as `busy`.
event_reader failure_hook(const pool_context& context, live_settings_ptr live,
                          activity& busy);

} // namespace leasehold::app
