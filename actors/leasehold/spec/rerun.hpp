// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <algorithm>

namespace leasehold::internal {

/// The pause after a success, for a `rerun` that is zero or less if the pool's
/// options have none.
inline duration rerun_in_force(duration given) {
  return given <= duration::zero() ? std::chrono::seconds{1}
                                   : std::min(given, max_duration);
}

} // namespace leasehold::internal
