// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"

#include <memory>
#include <vector>

namespace leasehold::fleet {

/// A point on the actor clock.
using moment = duration;

inline constexpr moment long_ago = -internal::max_duration;
inline constexpr moment not_planned = moment::max();

/// One read of the fleet's records, which the pools and runners of a process
/// share. It may have failed.
struct snapshot : std::enable_shared_from_this<snapshot> {
  /// The number of this snapshot, counted from 1. The read of each snapshot
  /// begins after that of the previous one has ended.
  std::uint64_t serial = 0;
  moment began{0};
  moment ended{0};
  bool has_members = false;
  backend::listing records;
  view all;
  /// The records that can be deleted: see `leftovers`.
  std::vector<token> stale;
};

} // namespace leasehold::fleet
