// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace leasehold::internal {

/// How many operations the stores put into one statement.
inline constexpr std::size_t statement_rows = 256;

/// Limits the operations that an actor has in flight to the number that the
/// store has recently answered in an eighth of its timeout. The rest of a burst
/// queues in the actor, where no timeout runs.
class flow_limit {
public:
  static constexpr std::size_t least = 1024;
  static constexpr std::size_t most = 16 * least;

  /// A request in flight.
  struct ticket {
    std::size_t load = 0;
    /// Including the requests before it.
    std::size_t total = 0;
  };

  explicit flow_limit(duration store_timeout) : target_(store_timeout / 8) {
    // nop
  }

  /// Whether `load` more operations stay below the limit.
  bool admits(std::size_t load = 0) const noexcept {
    return used_ + load < limit_;
  }

  ticket begin(std::size_t load) noexcept {
    used_ += load;
    return {load, used_};
  }

  void end(const ticket& sent, std::chrono::duration<double> took) noexcept {
    used_ -= sent.load;
    // A small request measures latency, not throughput.
    if (sent.load == 0 || (sent.total < least / 2 && took < target_))
      return;
    auto fits = static_cast<double>(sent.total) * target_.count()
                / std::max(took.count(), 1e-9);
    limit_ = static_cast<std::size_t>(
      std::clamp(fits, static_cast<double>(least), static_cast<double>(most)));
  }

private:
  std::chrono::duration<double> target_;
  std::size_t limit_ = least;
  std::size_t used_ = 0;
};

} // namespace leasehold::internal
