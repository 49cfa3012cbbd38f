// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"

#include <sys/types.h>
#include <termios.h>

#include <atomic>

namespace leasehold::app {

/// The terminal that we were started on, if there is one, and a child in a
/// process group of its own that is to use it as if it were alone there: the
/// child is the terminal's foreground, so that keys and signals reach it, and
/// when it is stopped (Ctrl-Z) we stop, too, so that the shell sees it.
///
/// While we are stopped nothing renews the lease.
///
/// @pre SIGTTOU is blocked in all threads.
class foreground {
public:
  foreground();

  /// For process::child_spec::terminal: -1 where the terminal is somebody
  /// else's, or where we are part of a pipeline whose other members may read
  /// it. A child that needs it all the same gets it when it asks.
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
  bool is_ours() const noexcept;
  bool is_childs() const noexcept;
  void take_back() noexcept;

  process::descriptor terminal_;
  termios modes_{};
  bool has_modes_ = false;
  std::atomic<pid_t> group_{0};
};

} // namespace leasehold::app
