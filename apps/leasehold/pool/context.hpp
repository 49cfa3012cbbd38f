// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/process/supervisor.hpp"

#include <cstddef>
#include <functional>

namespace leasehold::app {

/// What all pools of a process share. Everything referenced outlives them.
struct pool_context {
  const backend::store_source& source;
  process::supervisor& children;
  /// The highest limit of any pool at startup.
  std::size_t max_state_bytes;
  outage_log& outages;
  monitor& watch;
  logger& log;
  /// Nothing runs any more. Called in any thread, maybe more than once.
  std::function<void()> ended;
  /// `take_lists` has something to do. Called in any thread.
  std::function<void()> listed;
};

} // namespace leasehold::app
