// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"

#include <atomic>
#include <memory>

namespace leasehold::fleet {

/// A point on the actor clock.
using moment = duration;

inline constexpr moment long_ago = -max_duration;
inline constexpr moment not_planned = moment::max();

/// One read of the fleet's records, which the pools and runners of a process
/// share. It may have failed.
struct look : std::enable_shared_from_this<look> {
  /// Counts from 1. Each look begins after the one before has ended.
  std::uint64_t serial = 0;
  moment began{0};
  moment ended{0};
  bool has_members = false;
  backend::listing records;
  view all;
  /// See `leftovers`.
  std::vector<token> stale;
  /// Set by the member that deletes them.
  mutable std::atomic_flag is_tidied;
};

using look_ptr = std::shared_ptr<const look>;

/// Which looks are good enough for a reader.
struct look_terms {
  bool needs_members = false;
  /// Only those with a greater serial.
  std::uint64_t after = 0;
  moment not_before = long_ago;

  bool are_met_by(const look& x) const {
    return (x.has_members || !needs_members) && x.serial > after
           && x.began >= not_before;
  }
};

} // namespace leasehold::fleet
