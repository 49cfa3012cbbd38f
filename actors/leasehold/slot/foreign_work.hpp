// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <functional>

namespace leasehold::internal {

/// The rules for work that a program does through the C interface. leasehold
/// cannot end such work, so it keeps the lease after asking the work to stop.
/// Only at the time limit does it give the lease up.
struct foreign_work {
  /// How long the lease is kept after the time limit.
  duration overdue_grace{0};

  /// The SLOT calls it at the time limit, before it asks the work to stop.
  std::function<void()> on_overdue;
};

} // namespace leasehold::internal
