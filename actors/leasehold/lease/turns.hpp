// SPDX-License-Identifier: Apache-2.0
//
// How processes take turns at a plain lease, which has no queue (ADR 61).
#pragma once

#include "leasehold/messages.hpp"

#include <algorithm>

namespace leasehold::internal {

inline constexpr duration default_poll = std::chrono::seconds{2};
inline constexpr duration shortest_poll = std::chrono::milliseconds{50};

/// The pause of a waiter that has seen nothing change for the time `age`.
inline duration quick_poll(caf::actor_clock::duration_type age,
                           duration least = shortest_poll) {
  return std::max(std::chrono::floor<duration>(age / 4), least);
}

/// The grants of one lease to this process that follow each other without a
/// gap. A gap is long enough for a waiter of another process to poll in it.
class streak {
public:
  using time_point = caf::actor_clock::time_point;

  void on_grant(time_point sent, const lease_window_ptr& window) {
    repeats_since_ = sent < released_ + gap_ ? std::min(repeats_since_, sent)
                                             : time_point::max();
    granted_ = sent;
    window_ = window;
  }

  void on_release(time_point now, bool store_notifies) {
    using namespace std::chrono_literals;
    released_ = now;
    // The 20 ms allow for the time that the waiter's poll takes.
    gap_ = std::min<duration>(quick_poll(store_notifies ? 0ns : now - granted_),
                              1s)
           + 20ms;
  }

  /// The earliest time for the next attempt. Gaps take less than a twelfth of
  /// the time, and less than half of what is left until the `deadline`.
  time_point next_attempt(time_point deadline) const {
    auto period = std::max<duration>(12 * gap_, std::chrono::seconds{2});
    auto owes_gap
      = released_ - period >= repeats_since_ && released_ + 2 * gap_ < deadline;
    return owes_gap ? released_ + gap_ : time_point::min();
  }

  bool is_over(time_point now) const {
    return window_.expired() && now >= released_ + gap_;
  }

private:
  /// The time of the second grant, since a single one is no loop.
  time_point repeats_since_ = time_point::max();
  time_point granted_;
  time_point released_;
  duration gap_{0};
  lease_window_ptr::weak_type window_;
};

} // namespace leasehold::internal
