// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace leasehold::process {

/// How long the next of the `waiting` starts is put off, after one that `took`
/// so long.
///
/// A start needs a fraction of a millisecond. The rest is the wait for a
/// processor, which a renewal meets at each of its many steps. If that is much
/// for a lease with this `window`, all pools on the machine notice it, and
/// leave room.
inline window_time pause_after_start(window_time took, window_time window,
                                     std::size_t waiting) noexcept {
  using namespace std::chrono_literals;
  // A few do no harm, and should not be late because others keep the machine
  // busy.
  if (waiting < 8)
    return 0ms;
  auto harmless = std::max<window_time>(window / 1000, 2ms);
  return std::clamp<window_time>(8 * (took - harmless), 0ms, 250ms);
}

} // namespace leasehold::process
