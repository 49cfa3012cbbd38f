// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>
#include <memory>

namespace leasehold::fleet {
struct snapshot;
} // namespace leasehold::fleet

namespace leasehold::internal {

/// Asks a SNAPSHOT_READER for a snapshot of the fleet. Any snapshot whose read
/// begins after this request arrives will do. An earlier one will do if its
/// serial number is above `after_serial` and its read began no earlier than
/// `not_before`. Do not rename this type or its reply, because CAF knows them
/// by their names.
struct look_request {
  bool needs_members = false;
  std::uint64_t after_serial = 0;
  /// The earliest time at which the read may have begun, on the actor clock.
  duration not_before{0};
};

/// The answer to a look_request.
struct look_reply {
  std::shared_ptr<const fleet::snapshot> got;
  /// The receiver of this reply, and no other, is to delete the snapshot's
  /// stale records.
  bool tidies = false;
};

} // namespace leasehold::internal
