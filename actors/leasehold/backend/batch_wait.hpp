// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/flow_limit.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace leasehold::internal {

/// Decides how long a BACKEND waits for a batch to fill. After it has answered
/// a batch of several calls, it waits for as many new calls, but no longer than
/// that batch took. See ADR 74.
class batch_wait {
public:
  /// A duration, or a point in time on the actor clock.
  using time = std::chrono::nanoseconds;

  /// After a batch with fewer calls than this, a wait gains nothing.
  static constexpr std::size_t least_calls = 4;
  static constexpr time longest = std::chrono::milliseconds{5};

  enum class verdict : std::uint8_t { go, wait, filled };

  /// Call it after a batch of `calls` operations that lasted for `took`.
  /// Returns whether a wait begins. If so, call `judge` next, with the number
  /// of operations that were already queued when this batch was answered.
  bool begin(std::size_t calls, time took, time now) {
    answered_ = wanted_ = 0;
    if (calls < least_calls || calls >= statement_rows || took <= time::zero())
      return false;
    if (skips_ > 0) {
      --skips_;
      return false;
    }
    answered_ = calls;
    until_ = now + std::min(took, longest);
    return true;
  }

  /// Decides whether to send the `queued` operations now, or to wait for more.
  verdict judge(std::size_t queued, time now) {
    if (answered_ > 0)
      wanted_ = std::min(queued + std::exchange(answered_, 0), statement_rows);
    if (wanted_ == 0)
      return verdict::go;
    if (queued < wanted_ && now < until_)
      return verdict::wait;
    if (queued >= std::exchange(wanted_, 0)) {
      misses_ = std::max(misses_ - 1, 0);
      return verdict::filled;
    }
    // Callers that arrive at random gain nothing from a wait. So each wait that
    // times out doubles the number of batches that skip the wait, up to 64.
    misses_ = std::min(misses_ + 1, 8);
    skips_ = (1 << misses_) / 4;
    return verdict::go;
  }

  time until() const noexcept {
    return until_;
  }

private:
  std::size_t answered_ = 0;
  std::size_t wanted_ = 0;
  time until_{0};
  int misses_ = 0;
  int skips_ = 0;
};

} // namespace leasehold::internal
