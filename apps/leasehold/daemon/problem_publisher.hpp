// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/daemon/context.hpp"
#include "leasehold/daemon/keeper.hpp"

#include <atomic>

namespace leasehold::app {

/// An empty, nameless pool that publishes the problems of this process to the
/// fleet while none of its real pools is running. Belongs to one thread.
class problem_publisher {
public:
  /// The process does not end before `count` has dropped to zero. The empty
  /// pool is counted only while it is stopping, so that it never keeps the
  /// process running but can still end cleanly.
  problem_publisher(const pool_context& context, activity& count);

  /// Starts the empty pool, unless it is running.
  void start(caf::actor_system& sys, const backend_actor& store,
             duration store_timeout);

  /// Stops the empty pool, if it is running.
  void stop();

private:
  const pool_context& context_;
  activity& count_;
  /// How often `stop` has called `count_.begin` for an empty pool that is still
  /// ending. The matching calls of `count_.end` follow when all have ended.
  std::atomic<int> leaving_{0};
  activity keepers_;
  caf::actor keeper_;
};

} // namespace leasehold::app
