// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/daemon/holdings.hpp"
#include "leasehold/daemon/problem_board.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/process/supervisor.hpp"

#include <atomic>
#include <cstddef>
#include <functional>

namespace leasehold::app {

/// The services that all pools share. Everything referenced outlives them.
struct pool_context {
  const backend::store_source& source;
  process::supervisor& children;
  /// The highest `max_state_bytes` of any pool at startup.
  std::size_t max_state_bytes;
  outage_log& outages;
  monitor& watch;
  logger& log;
  /// A stop signal has come, or all work is done.
  const std::atomic<bool>& is_stopping;
  /// Has the main thread run a task. Called in any thread.
  std::function<void(std::function<void()>)> post;
  /// Asks the main thread to call `running_pools::apply_updates`. Called in any
  /// thread.
  std::function<void()> has_updates;
  problem_board& problems;
  holdings& held;
};

} // namespace leasehold::app
