// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/snapshot.hpp"
#include "leasehold/messages.hpp"

namespace leasehold::fleet {

/// An actor that reads the fleet's records: the operators' requests and, if
/// asked, the member processes. It has at most one read in flight, and hands
/// the same immutable snapshot to all who ask. If the store fails, the snapshot
/// holds the error.
using snapshot_reader_actor
  = actor_with<caf::result<internal::look_reply>(internal::look_request)>;

struct snapshot_reader {
  snapshot_reader_actor actor;
  /// All actors that poll this reader count their intervals from this time. So
  /// they ask at the same times, and share one snapshot.
  moment first_poll;
};

/// Finds or spawns the SNAPSHOT_READER that all users of `store` with this time
/// limit share. It ends when the last pointer to it is dropped.
std::shared_ptr<const snapshot_reader>
snapshot_reader_for(caf::actor_system& sys, const backend_actor& store,
                    duration limit);

/// A reply whose snapshot holds the error `why`, for use when the request to a
/// SNAPSHOT_READER has failed.
internal::look_reply failed_snapshot(const caf::error& why, moment now);

} // namespace leasehold::fleet
