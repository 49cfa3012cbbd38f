// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <functional>

namespace leasehold::app {

struct store_poll {
  backend::list_query query;
  /// The store's own timeout normally ends a call; this covers a stuck one.
  duration timeout;
  /// The time from an answer to the next poll, and that from a failure.
  duration pause;
  duration retry = pause;
  /// Gets each answer or failure, and the time that it took.
  std::function<void(const backend::listing&, duration took)> take;
  /// A poll is left out if this returns false.
  std::function<bool()> is_wanted = [] { return true; };
};

/// Spawns an actor that polls the store until it gets an exit message.
caf::actor spawn_poller(caf::actor_system& sys, const backend_actor& store,
                        store_poll how);

} // namespace leasehold::app
