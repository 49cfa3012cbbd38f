// SPDX-License-Identifier: Apache-2.0
//
// Signal handling for commands that run until they are stopped.
#pragma once

#include "leasehold/process/descriptor.hpp"

#include <chrono>
#include <csignal>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::app {

/// A second stop signal within this time is a duplicate, not a request to kill.
inline constexpr std::chrono::seconds duplicate_signal_time{1};

/// Signals that by default would kill this process and leave its leases held.
/// Excludes faults such as SEGV, and signals that `run` or `pool` handle.
std::vector<int> deadly_signals();

sigset_t signal_set(const std::vector<int>& signals) noexcept;

/// A non-blocking signalfd; empty with errno set on failure. The caller blocks
/// the signals.
process::descriptor open_signalfd(const sigset_t& signals) noexcept;

/// Returns a name such as "TERM" or "RTMIN+3".
std::string signal_name(int number);

/// Turns a closed pipe and `ulimit -f` into errors of write() instead of
/// signals.
void ignore_failed_writes();

/// Whether our parent left the signal ignored, as nohup does.
bool is_signal_ignored(int number);

/// The kernel drops signals for process 1 of a container unless it handles or
/// blocks them. In process 1, this function makes a stop signal end the
/// process, with the exit code 128 + its number.
void obey_signals_as_init();

/// The main thread's event loop: handles signals, and tasks posted by other
/// threads, one at a time.
class signal_loop {
public:
  /// Blocks `signals`, and SIGCHLD for the supervisor.
  /// @pre No other thread exists, so that all threads inherit the mask.
  /// @throws std::system_error when there is no descriptor left.
  signal_loop(const std::vector<int>& signals,
              std::function<void(int)> on_signal);

  /// Queues a task for the loop. Any thread may call it.
  void post(std::function<void()> task) {
    loop_.inbox()->post(std::move(task));
  }

  /// Returns after a handler or a task has called `stop`.
  void run() {
    loop_.run();
  }

  void stop() noexcept {
    loop_.stop();
  }

  /// Whether a terminal has sent the signal that is being handled.
  bool is_from_terminal() const noexcept {
    return origin_ == SI_KERNEL;
  }

private:
  int origin_ = 0;
  process::event_loop loop_;
  process::descriptor signals_;
  process::event_loop::watch watch_;
};

/// Detects the loss of the terminal on which this process was started.
class hangup_watch {
public:
  hangup_watch();

  /// Call it after a HUP, to learn whether the terminal is gone. It waits
  /// briefly, as the signal may come first. Returns false if there never was a
  /// terminal, or if HUP is to be ignored (nohup).
  bool is_gone() const;

private:
  bool is_watched_;
};

} // namespace leasehold::app
