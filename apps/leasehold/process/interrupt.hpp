// SPDX-License-Identifier: Apache-2.0
//
// Lets a command finish its current step after TERM, INT or HUP.
#pragma once

#include "leasehold/process/signals.hpp"

#include <atomic>
#include <chrono>
#include <thread>

namespace leasehold::app {

inline std::atomic<bool> interrupted{false};

/// Makes TERM, INT and HUP set `interrupted`, and returns the set of these
/// signals. The second arrival of a signal has its default action.
inline sigset_t catch_interrupts() {
  struct sigaction action {};

  action.sa_handler = [](int) { interrupted = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  const std::vector signals{SIGTERM, SIGINT, SIGHUP};
  for (auto number : signals)
    sigaction(number, &action, nullptr);
  return signal_set(signals);
}

/// The exit code that a shell reports after Ctrl-C.
inline constexpr int interrupted_exit = 128 + SIGINT;

/// Sleeps between two steps; false once a signal has been caught.
inline bool wait_unless_interrupted(std::chrono::microseconds time) {
  if (!interrupted)
    std::this_thread::sleep_for(time);
  return !interrupted;
}

} // namespace leasehold::app
