// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/entities.hpp"
#include "leasehold/fleet/port.hpp"

#include <utility>

namespace leasehold::internal {

using host_impl = slot_actor::extend_with<actor_with<
  // From ENTITY_ROUTERs.
  caf::result<void>(find_host), caf::result<void>(entity_requests),
  // About shards.
  caf::result<void>(shard_granted), caf::result<void>(shard_stopped),
  // From entities and singletons, and about them.
  caf::result<void>(alarm_asked), caf::result<void>(entity_down),
  caf::result<void>(entity_released),
  // From its relay, and to itself.
  caf::result<void>(batch_ready), caf::result<void>(flush),
  caf::result<void>(wake)>>;

/// Sends to a HOST from any thread, unless it is gone.
template <class T>
void tell_host(const caf::actor_addr& host, T what) {
  post_as(nullptr, caf::actor_cast<host_impl>(host), std::move(what));
}

using host_time = caf::actor_clock::time_point;

/// What all parts of a HOST need.
struct host_context {
  host_impl::base* self;
  /// If `options.shards` is 0, the HOST runs a singleton, and `options.type` is
  /// its work ID.
  entity_options options;
  fleet::port& io;
  /// Whether the HOST has been told to stop at once, with stop_mode::now.
  bool is_hurried = false;

  bool is_singleton() const noexcept {
    return options.shards == 0;
  }

  host_time now() const {
    return self->clock().now();
  }
};

} // namespace leasehold::internal
