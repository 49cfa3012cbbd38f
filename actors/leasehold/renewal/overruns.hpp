// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <unordered_map>

namespace leasehold::internal {

using renewal_impl
  = actor_with<caf::result<void>(keep), caf::result<void>(drop_hold),
               caf::result<void>(state_wait), caf::result<void>(wake)>;

/// The part of a RENEWAL that reports a worker whose handler is still running
/// when the holder can no longer be sure of its lease.
class overruns {
public:
  explicit overruns(renewal_impl::base* self) : self_(self) {
    // nop
  }

  /// Takes a lease that is no longer renewed, and watches it if one of its
  /// workers is still running a handler.
  void watch(const keep& ended);

  /// Checks the watched leases that are due. Call it on each `wake`.
  void look(const lease_options& options);

  bool empty() const noexcept {
    return watched_.empty();
  }

  void clear();

private:
  struct entry {
    keep held;
    /// The time by which the running handler must have returned.
    caf::actor_clock::time_point limit;
  };

  /// Reports one watched lease, forgets it, or plans the next look at it.
  void check(caf::actor_id id, caf::actor_clock::time_point now,
             const lease_options& options);

  renewal_impl::base* self_;
  /// The watched leases, by the ID of their HOLD: the actor that lives while
  /// the lease is held.
  std::unordered_map<caf::actor_id, entry> watched_;
  alarms<caf::actor_id> alarms_;
};

} // namespace leasehold::internal
