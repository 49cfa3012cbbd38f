// SPDX-License-Identifier: Apache-2.0
//
// How often waiters ask the store, and what they have in common.
#pragma once

#include "leasehold/messages.hpp"

#include <algorithm>

namespace leasehold::internal {

inline constexpr duration default_poll = std::chrono::seconds{2};
inline constexpr duration shortest_poll = std::chrono::milliseconds{50};

/// The pause of the first waiter in a line that moves, if the store sends no
/// notifications.
inline constexpr duration moving_line_poll = std::chrono::milliseconds{10};

/// How long an attempt may go on after the timeout of its call (ADR 98).
inline constexpr duration overtime = std::chrono::seconds{1};

/// The pause of a waiter that has seen nothing change for the time `age`.
inline duration quick_poll(caf::actor_clock::duration_type age,
                           duration least = shortest_poll) {
  return std::max(std::chrono::floor<duration>(age / 4), least);
}

/// An acquire_request or a reader_request that a LEASE has yet to answer.
struct grant_call {
  void refuse(caf::error why) {
    promise.deliver(std::move(why));
  }

  acquire_request request;
  bool is_reader = false;
  caf::strong_actor_ptr caller;
  caf::typed_response_promise<grant> promise;
};

} // namespace leasehold::internal
