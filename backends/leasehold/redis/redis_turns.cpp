// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_turns.hpp"

#include "leasehold/session/session_opener.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

redis_turns::redis_turns(duration timeout)
  : pause_(std::min<duration>(timeout / 8, std::chrono::milliseconds{200})) {
  // nop
}

std::optional<redis_failed_round>
redis_turns::await_turn(const std::stop_token& stop) {
  std::unique_lock guard{mtx_};
  auto asked = limit_clock::now();
  auto has_result = [&] { return !failure_ || result_begun_ >= asked; };
  while (!has_result()) {
    auto now = limit_clock::now();
    auto next = next_turn_;
    if (stop.stop_requested())
      return std::nullopt;
    if (now >= next) {
      turn_begun_ = now;
      // If the caller's round has not ended after this delay, another session
      // may start one, because a round may hang in a name lookup or at a frozen
      // server.
      next_turn_ = now + default_attempt_delay;
      return std::nullopt;
    }
    ended_.wait_until(guard, stop, next,
                      [&] { return has_result() || next_turn_ != next; });
  }
  return failure_;
}

void redis_turns::end_round(limit_clock::time_point begun,
                            std::optional<redis_failed_round> failure) {
  std::lock_guard guard{mtx_};
  if (!failure || begun >= result_begun_) {
    failure_ = std::move(failure);
    result_begun_ = std::max(result_begun_, begun);
  }
  // The pause before the next round is `pause_` plus the time that this round
  // took, so that slow servers are asked less often.
  if (auto now = limit_clock::now(); begun >= turn_begun_)
    next_turn_ = std::min<limit_clock::time_point>(
      begun + default_attempt_delay, now + pause_ + (now - begun));
  ended_.notify_all();
}

} // namespace leasehold::internal
