// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login_turn.hpp"
#include "leasehold/session/session_error.hpp"
#include "leasehold/support/threads.hpp"

#include <atomic>
#include <future>

namespace leasehold::internal {

/// For libraries whose calls cannot be interrupted: runs `call` on a new
/// thread, and abandons the thread at the deadline `end`. So `call` must own
/// all that it uses. Returns whether it ended in time, or rethrows its
/// exception.
inline bool call_until(limit_clock::time_point end,
                       std::function<void()> call) {
  constexpr int most_threads = 256;
  static std::atomic<int> threads{0};
  // Logins that wait for a greeting must not keep new ones from being tried.
  if (threads >= most_threads + login_turn::count())
    throw session_error{ec::unavailable,
                        "too many earlier calls still wait for the server; "
                        "look for a lock that is never released"};
  std::promise<void> result;
  auto ended = result.get_future();
  start_thread([own = std::move(call), to = std::move(result)]() mutable {
    ++threads;
    try {
      // The function is also destroyed here, within the deadline, because its
      // destructor may block too.
      std::exchange(own, {})();
      to.set_value();
    } catch (...) {
      to.set_exception(std::current_exception());
    }
    --threads;
  }).detach();
  if (ended.wait_until(end) != std::future_status::ready)
    return false;
  ended.get();
  return true;
}

} // namespace leasehold::internal
