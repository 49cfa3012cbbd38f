// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"

#include <sys/types.h>

namespace leasehold::process {

/// A terminal sends Ctrl-C only to the process group in its foreground. This is
/// an idle process in the group of a command, which notes that signal.
class interrupt_witness {
public:
  /// Starts the process. It sees nothing until `join`.
  interrupt_witness() noexcept;

  /// Whether it has started. If not, errno says why.
  explicit operator bool() const noexcept {
    return pid_ > 0;
  }

  void join(pid_t group) const noexcept;

  /// Ends the process, and returns whether its group has got INT.
  bool end() noexcept;

private:
  pid_t pid_ = 0;
  /// The process ends when this closes.
  descriptor line_;
};

} // namespace leasehold::process
