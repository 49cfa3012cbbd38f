// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace leasehold::internal {

/// How many operations the stores put into one statement.
inline constexpr std::size_t statement_rows = 256;

/// How many operations an actor may have on their way to the store: as many as
/// that has lately answered in an eighth of its time limit. The rest of a burst
/// waits with the actor, where no time limit runs.
class flow_limit {
public:
  static constexpr std::size_t least = 1024;
  static constexpr std::size_t most = 16 * least;

  /// A request that is on its way.
  struct ticket {
    std::size_t load = 0;
    /// Including the requests before it.
    std::size_t total = 0;
  };

  explicit flow_limit(duration store_timeout) : target_(store_timeout / 8) {
    // nop
  }

  /// Whether there is room beyond `load` more.
  bool admits(std::size_t load = 0) const noexcept {
    return used_ + load < limit_;
  }

  ticket begin(std::size_t load) noexcept {
    used_ += load;
    return {load, used_};
  }

  void end(const ticket& sent, std::chrono::duration<double> took) noexcept {
    used_ -= sent.load;
    // The time of a small request is its round trip, which says little.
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
