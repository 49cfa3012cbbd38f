// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/look.hpp"
#include "leasehold/messages.hpp"

namespace leasehold::fleet {

/// Reads the fleet with at most one list in flight, and hands the same
/// immutable look to all who ask. A failure of the store is inside the look.
using snapshot_reader_actor
  = typed_actor<caf::result<internal::look_reply>(internal::look_request)>;

struct snapshot_reader {
  snapshot_reader_actor actor;
  /// Readers count their intervals from here, and so ask at the same moments.
  moment first_poll;
};

/// Finds or spawns the SNAPSHOT_READER of all who use `store` with this time
/// limit. It ends with the last of them.
std::shared_ptr<const snapshot_reader>
snapshot_reader_for(caf::actor_system& sys, const backend_actor& store,
                    duration limit);

/// Stands for the reply of a SNAPSHOT_READER that has failed.
internal::look_reply failed_look(const caf::error& why, moment now);

} // namespace leasehold::fleet
