// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/process/descriptor.hpp"

#include <optional>
#include <string>

namespace leasehold::app {

/// Sends sd_notify(3) messages to the socket that NOTIFY_SOCKET names. Does
/// nothing if the variable is not set, and ignores failures. Thread-safe.
class service_manager {
public:
  /// Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID and unsets them, so
  /// that children do not inherit them. @pre There is one thread.
  service_manager();

  bool present() const noexcept {
    return static_cast<bool>(fd_);
  }

  /// The watchdog interval; absent if there is no watchdog.
  std::optional<duration> watchdog() const noexcept {
    return watchdog_;
  }

  /// Sends assignments such as "READY=1", one in each line.
  void send(const std::string& text) const;

private:
  std::string address_;
  process::descriptor fd_;
  std::optional<duration> watchdog_;
};

} // namespace leasehold::app
