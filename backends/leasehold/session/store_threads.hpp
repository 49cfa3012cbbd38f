// SPDX-License-Identifier: Apache-2.0
//
// The threads that stores start.
#pragma once

#include "leasehold/backend/store.hpp"

#include <pthread.h>

#include <chrono>
#include <csignal>
#include <functional>
#include <memory>
#include <thread>
#include <utility>

namespace leasehold::internal {

/// Starts a thread that blocks all signals from its first instruction, so that
/// it never receives one that the program waits for elsewhere.
template <class... Arguments>
std::thread start_store_thread(Arguments&&... arguments) {
  struct mask_guard {
    sigset_t before{};

    ~mask_guard() {
      ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    }
  } guard;

  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &guard.before);
  return std::thread{std::forward<Arguments>(arguments)...};
}

/// After this much silence a listener checks its connection, which may have
/// been cut without notice.
inline constexpr std::chrono::seconds max_listener_silence{20};

/// Tells a listener's thread to stop, by making `fd` readable.
struct listener_stop {
  int fd = -1;

  /// Waits up to `timeout_ms`, or without limit if that is negative.
  bool is_requested(int timeout_ms = 0) const noexcept;
};

/// Calls `listen` on a new thread again and again, until the result is
/// destroyed. `listen` returns true when it has lost its connection, and false
/// if it got none, which is followed by a pause.
std::unique_ptr<backend::listener>
start_listener(std::function<bool(listener_stop)> listen);

} // namespace leasehold::internal
