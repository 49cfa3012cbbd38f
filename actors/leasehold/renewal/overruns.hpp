// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <unordered_map>

namespace leasehold::internal {

/// The part of a RENEWAL that reports a worker whose handler is still running
/// when the holder can no longer be sure of its lease.
class overruns {
public:
  using time_point = caf::actor_clock::time_point;

  /// Takes a lease that is no longer renewed, and watches it if one of its
  /// workers is still running a handler.
  template <class Self, class Handle>
  void watch(Self* self, const Handle& to, const keep& ended) {
    if (add(ended, self->clock().now()))
      alarms_.arm(self, to);
  }

  /// Checks the watched leases that are due. Call it on each `wake`.
  template <class Self, class Handle>
  void look(Self* self, const Handle& to, const lease_options& options) {
    auto now = self->clock().now();
    while (auto id = alarms_.pop_due(now))
      check(*id, now, options);
    alarms_.arm(self, to);
  }

  bool empty() const noexcept {
    return watched_.empty();
  }

  void clear();

private:
  struct entry {
    keep held;
    /// The time by which the running handler must have returned.
    time_point limit;
  };

  bool add(const keep& ended, time_point now);

  void check(caf::actor_id id, time_point now, const lease_options& options);

  /// The watched leases, by the ID of their HOLD: the actor that lives while
  /// the lease is held.
  std::unordered_map<caf::actor_id, entry> watched_;
  alarms<caf::actor_id> alarms_;
};

} // namespace leasehold::internal
