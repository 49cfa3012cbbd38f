// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"

#include <sys/types.h>
#include <termios.h>

#include <atomic>

namespace leasehold::app {

/// Job control for a child in its own process group. The child becomes the
/// foreground of our terminal, so that keys and signals reach it. When it is
/// stopped (Ctrl-Z), this process stops too, so that the shell notices.
///
/// While we are stopped nothing renews the lease.
///
/// @pre SIGTTOU is blocked in all threads.
class foreground {
public:
  foreground();

  bool exists() const noexcept {
    return static_cast<bool>(terminal_);
  }

  /// For process::child_spec::terminal. -1 in the background, and in a pipeline
  /// whose other members may read the terminal; the child then gets it on its
  /// first access.
  int for_child() const;

  /// Any thread. The child's group, from its start on.
  void started(pid_t group) noexcept {
    group_ = group;
  }

  /// Any thread. The child is gone: takes the terminal back, with the modes
  /// that it had if the child did not end by itself. Returns whether the child
  /// had it.
  bool ended(bool by_itself) noexcept;

  /// A signal has stopped the child (Ctrl-Z, or a read in the background):
  /// hands it the terminal, or suspends us as well.
  void follow_child(int number);

  /// Suspends this process with the signal, and resumes the child afterwards.
  /// It has to be a real signal: that is all the shell's job control sees.
  void suspend(int number);

private:
  bool is_foreground() const noexcept;
  bool is_child_foreground() const noexcept;
  void take_back() noexcept;

  process::descriptor terminal_;
  termios modes_{};
  bool has_modes_ = false;
  std::atomic<pid_t> group_{0};
};

} // namespace leasehold::app
