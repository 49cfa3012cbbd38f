// SPDX-License-Identifier: Apache-2.0
//
// While no primary is known, the sessions of a store take turns to search for
// one, and share the result. Redis completes all TLS handshakes in its queue
// before it does anything else, so many searches at once can keep it from
// electing a primary.
#pragma once

#include "leasehold/redis/redis_errors.hpp"
#include "leasehold/session/store_call.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>

namespace leasehold::internal {

struct redis_failed_round {
  redis_connect_error connect_error;
  /// Whether a server timed out, so that a round with a longer time limit may
  /// succeed.
  bool has_timed_out = false;
};

/// Lets one session at a time search for the primary, and gives its failure to
/// those that wait. Thread-safe.
class redis_turns {
public:
  /// `timeout` is the limit of a call.
  explicit redis_turns(duration timeout);

  /// Waits until it is the caller's turn to run a round of the search, and then
  /// returns nothing. If a round that another session began after this call
  /// fails first, returns that failure.
  std::optional<redis_failed_round> await_turn(const std::stop_token& stop);

  /// Reports the result of a round. `failure` is empty if it has found the
  /// primary.
  void end_round(limit_clock::time_point begun,
                 std::optional<redis_failed_round> failure);

private:
  /// The pause between a round that failed quickly and the next.
  const duration pause_;
  std::mutex mtx_;
  std::condition_variable_any ended_;
  std::optional<redis_failed_round> failure_;
  /// The start time of the newest round that has ended.
  limit_clock::time_point result_begun_;
  limit_clock::time_point turn_begun_;
  limit_clock::time_point next_turn_;
};

} // namespace leasehold::internal
