// SPDX-License-Identifier: Apache-2.0
//
// While a group has no primary, the sessions of a source share their rounds of
// the search. Redis completes all TLS handshakes in its queue before it does
// anything else, so many searches at once can keep it from electing a primary.
#pragma once

#include "leasehold/redis/redis_errors.hpp"
#include "leasehold/session/store_call.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>

namespace leasehold::internal {

struct redis_failed_round {
  redis_obstacle obstacle;
  /// Whether more patience may help.
  bool has_met_silence = false;
};

/// Thread-safe.
class redis_turns {
public:
  /// `timeout` is the limit of a call.
  explicit redis_turns(duration timeout);

  /// Returns the failure of a round that another session began after this call,
  /// or nothing if the caller is to make a round itself.
  std::optional<redis_failed_round> await_turn(const std::stop_token& stop);

  /// `failure` is empty if the round has found the primary.
  void end_round(limit_clock::time_point begun,
                 std::optional<redis_failed_round> failure);

private:
  /// Between a quick round that failed and the next.
  const duration pause_;
  std::mutex mtx_;
  std::condition_variable_any ended_;
  std::optional<redis_failed_round> failure_;
  /// When the newest round began that has ended.
  limit_clock::time_point result_begun_;
  limit_clock::time_point turn_begun_;
  limit_clock::time_point next_turn_;
};

} // namespace leasehold::internal
