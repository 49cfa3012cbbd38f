// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <atomic>

namespace leasehold::internal {

/// Belongs to a store that takes calls from several threads at once, and whose
/// calls can be slow while it is healthy.
struct overlapping_calls {
  /// Each call ends within this time.
  duration timeout{0};

  /// Once this is set, no call sits out a pause that the server has asked for.
  std::atomic<bool> is_closing{false};
};

} // namespace leasehold::internal
