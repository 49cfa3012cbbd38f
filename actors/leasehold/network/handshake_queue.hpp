// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/socket.hpp"

#include <chrono>
#include <cstdint>
#include <set>
#include <utility>

namespace leasehold::network {

/// Schedules the handshakes of a node. They are costly, so they get only the
/// time that established connections leave. Handshakes that have begun come
/// first, and then the newest, whose clients are the least likely to give up.
class handshake_queue {
public:
  /// Newer connections have higher IDs.
  void add(std::uint64_t id, bool has_begun) {
    waiting_.emplace(has_begun, id);
  }

  void remove(std::uint64_t id) {
    waiting_.erase({false, id});
    waiting_.erase({true, id});
  }

  bool empty() const noexcept {
    return waiting_.empty();
  }

  /// Records that an established connection has had work in this round of the
  /// event loop.
  void note_other_work() noexcept {
    has_other_work_ = true;
  }

  /// Call it at the end of each round of the event loop. Calls `go_on` with the
  /// ID of each connection whose handshake may continue.
  template <class F>
  void take_turn(const F& go_on) {
    auto must_share = std::exchange(has_other_work_, false);
    if (empty())
      return;
    auto began = limit_clock::now();
    if (must_share && began < next_turn_)
      return;
    do
      go_on(waiting_.extract(*waiting_.rbegin()).value().second);
    while (!empty() && limit_clock::now() < began + turn_time);
    auto now = limit_clock::now();
    next_turn_ = now + established_share * (now - began);
  }

private:
  /// Handshakes go on for this long before the event loop serves the
  /// established connections again.
  static constexpr std::chrono::milliseconds turn_time{1};

  /// While established connections have work, they get this many times the time
  /// of the handshakes.
  static constexpr int established_share = 4;

  std::set<std::pair<bool, std::uint64_t>> waiting_;
  deadline next_turn_;
  bool has_other_work_ = false;
};

} // namespace leasehold::network
