// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that divide units among members. All members that read the
// same records reach the same result.
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/wishes.hpp"

#include <optional>
#include <vector>

namespace leasehold::fleet {

struct portion {
  std::uint32_t share = 0;

  /// The exact share, rounded down and up.
  std::uint32_t least = 0;
  std::uint32_t most = 0;
};

using member_list = std::vector<const member*>;

/// Divides units among members by their weights, capped by `max_held`. The
/// units left after rounding down go to the largest fractions, and on a tie to
/// the first members.
std::vector<portion> divide(std::uint32_t units, const member_list& members);

struct share_plan {
  std::uint32_t members = 1;
  std::uint32_t share = 0;

  /// How many units this member may take; absent = all that it can get.
  std::optional<std::uint32_t> limit{};

  bool drained = false;

  /// How many units the other members with the same units hold.
  std::uint64_t held_by_others = 0;

  /// How many running units this member should hand over in this round.
  std::uint32_t surplus = 0;

  /// Changes when members come or go, or when this member's share changes.
  std::uint64_t epoch = 0;
};

/// Computes the share of the member `self`. It uses `self` in place of that
/// member's entry in `all`, which may be older. Surplus units go only to
/// members that have updated their records since `gave_us`, the time of this
/// member's last handover.
share_plan plan_share(const view& all, const member& self, share_mode mode,
                      std::int64_t gave_us);

} // namespace leasehold::fleet
