// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/pool/problem_board.hpp"
#include "leasehold/process/supervisor.hpp"

#include <atomic>
#include <cstddef>
#include <functional>

namespace leasehold::app {

/// The services that all pools share. Everything referenced outlives them.
struct pool_context {
  const backend::store_source& source;
  process::supervisor& children;
  /// The highest limit of any pool at startup.
  std::size_t max_state_bytes;
  outage_log& outages;
  monitor& watch;
  logger& log;
  /// A stop signal has come.
  const std::atomic<bool>& is_stopping;
  /// All pools and elections have ended. Called in any thread, maybe
  /// repeatedly.
  std::function<void()> ended;
  /// There is something for `take_news`. Called in any thread.
  std::function<void()> has_news;
  problem_board& problems;
};

} // namespace leasehold::app
