// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>
#include <memory>

namespace leasehold::fleet {
struct look;
} // namespace leasehold::fleet

namespace leasehold::internal {

/// To a SNAPSHOT_READER. Any look that begins after this request arrives will
/// do; the last two fields say which earlier one will.
struct look_request {
  bool needs_members = false;
  std::uint64_t after_serial = 0;
  /// The earliest start, on the actor clock.
  duration not_before{0};
};

struct look_reply {
  std::shared_ptr<const fleet::look> got;
  /// This reader, and no other, is to delete the look's stale records.
  bool tidies = false;
};

} // namespace leasehold::internal
