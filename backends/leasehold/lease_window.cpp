// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_window.hpp"

#include <algorithm>
#include <ctime>

namespace leasehold {

ec lease_window::mark() const noexcept {
  auto own = lost_.load(std::memory_order_acquire);
  return own == ec::none && outer_ ? outer_->mark() : own;
}

ec lease_window::why_lost() const noexcept {
  if (auto why = mark(); why != ec::none)
    return why;
  return clock_->now() < end() ? ec::none : ec::lease_window_exhausted;
}

bool lease_window::held_cheaply(std::int64_t& safe_tick) const noexcept {
  // Ten times the longest tick.
  constexpr std::chrono::milliseconds reserve{100};
  static const auto* const machine = &internal::system_window_clock();
  if (clock_ != machine)
    return held();
  // Only compared for equality. Of the coarse clocks, it alone sees a suspend.
  timespec coarse{};
  clock_gettime(CLOCK_REALTIME_COARSE, &coarse);
  auto tick = std::int64_t{coarse.tv_sec} * 1'000'000'000 + coarse.tv_nsec;
  if (tick == safe_tick && tick != 0)
    return mark() == ec::none;
  auto rest = left();
  safe_tick = rest > reserve ? tick : 0;
  return rest > rest.zero();
}

std::chrono::nanoseconds lease_window::left() const noexcept {
  if (mark() != ec::none)
    return std::chrono::nanoseconds::zero();
  return std::max(until_end(), std::chrono::nanoseconds::zero());
}

bool lease_window::extend(window_time end) noexcept {
  if (auto why = why_lost(); why != ec::none) {
    // Pins the loss: from here on no clock reading can make it look held.
    lose(why);
    return false;
  }
  auto current = end_.load(std::memory_order_relaxed);
  while (current < end.count()
         && !end_.compare_exchange_weak(current, end.count(),
                                        std::memory_order_acq_rel))
    ;
  return true;
}

void lease_window::lose(ec why) noexcept {
  auto expected = ec::none;
  lost_.compare_exchange_strong(expected, why, std::memory_order_acq_rel);
}

} // namespace leasehold
