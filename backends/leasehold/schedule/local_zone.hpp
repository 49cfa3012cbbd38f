// SPDX-License-Identifier: Apache-2.0
//
// This machine's time zone, as `date` reads it. It comes from the C library,
// because cctz knows only zone files, and takes a rule such as TZ=CST-8 for
// UTC. Thread-safe.
#pragma once

#include "leasehold/duration.hpp"

#include <string>

namespace leasehold::internal {

struct local_offset {
  /// How far the local clock is ahead of UTC.
  duration ahead{0};

  /// Such as "CEST" or "+08".
  std::string abbreviation;
};

/// The offset at a time since the Unix epoch.
local_offset local_offset_at(duration time);

/// The time at which the local clock shows what that of UTC shows at `shown`.
/// If a change of the clock skips or repeats it, the earlier offset counts.
duration time_of_local(duration shown);

} // namespace leasehold::internal
