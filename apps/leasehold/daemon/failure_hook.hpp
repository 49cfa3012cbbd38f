// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/daemon/workers.hpp"

namespace leasehold::app {

inline constexpr std::chrono::seconds on_failure_limit{30};

/// Returns an event reader that runs `on-failure` for each unit that the pool
/// gives up on or quarantines, a few at a time. `busy` counts these commands
/// until they end.
event_reader failure_hook(const pool_context& context, live_settings_ptr live,
                          std::atomic<std::size_t>& busy);

} // namespace leasehold::app
