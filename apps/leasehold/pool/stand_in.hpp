// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool/context.hpp"
#include "leasehold/pool/keeper.hpp"

#include <atomic>

namespace leasehold::app {

/// A member without a pool or units, which publishes the problems of a process
/// while none of its pools is running. Belongs to one thread.
class stand_in {
public:
  /// The process waits for `count` before it ends.
  stand_in(const pool_context& context, activity& count);

  /// Does nothing if it is running.
  void start(caf::actor_system& sys, const backend_actor& store,
             duration store_timeout);

  /// Does nothing unless it is running.
  void stop();

private:
  const pool_context& context_;
  activity& count_;
  /// How often `count_` has begun for a keeper that is ending.
  std::atomic<int> leaving_{0};
  activity keepers_;
  caf::actor keeper_;
};

} // namespace leasehold::app
