// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace leasehold::process {

/// Returns how long to pause before the next of `waiting` commands is started,
/// given that the last start `took` so long.
///
/// A start needs only a fraction of a millisecond, so any further time was
/// spent waiting for a processor. Renewals wait in the same way, and a lease is
/// lost if they do not finish within its `window`. So if the delay is large
/// compared with the window, starts slow down to relieve the machine.
inline window_time pause_after_start(window_time took, window_time window,
                                     std::size_t waiting) noexcept {
  using namespace std::chrono_literals;
  // With only a few commands waiting, there is no pause: so few starts cannot
  // harm renewals, even if other programs keep the machine busy.
  if (waiting < 8)
    return 0ms;
  auto harmless = std::max<window_time>(window / 1000, 2ms);
  return std::clamp<window_time>(8 * (took - harmless), 0ms, 250ms);
}

} // namespace leasehold::process
