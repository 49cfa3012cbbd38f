// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/socket.hpp"

#include <chrono>
#include <cstdint>
#include <set>
#include <utility>

namespace leasehold::network {

/// Handshakes are costly, and get the time that a node's established
/// connections leave. Those that have begun come first, and then the newest,
/// whose clients are the most likely to be still waiting at their end.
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

  /// An established connection has had work.
  void note_other_work() noexcept {
    has_other_work_ = true;
  }

  /// For the end of a round. Calls `go_on` with each ID whose turn it is.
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
  /// Handshakes go on for this long before others get a turn.
  static constexpr std::chrono::milliseconds turn_time{1};

  /// While established connections have work, they get this many times as long.
  static constexpr int established_share = 4;

  std::set<std::pair<bool, std::uint64_t>> waiting_;
  deadline next_turn_;
  bool has_other_work_ = false;
};

} // namespace leasehold::network
