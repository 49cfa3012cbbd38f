// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/process/descriptor.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::app {

/// Tells the service manager how we are, as sd_notify(3) describes: one
/// datagram each, to the socket that NOTIFY_SOCKET names. Does nothing without
/// one; failures are ignored. Thread-safe.
class service_manager {
public:
  /// Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID and removes them:
  /// they are for us, not for our children. @pre There is one thread.
  service_manager();

  bool present() const noexcept {
    return static_cast<bool>(fd_);
  }

  /// How often the watchdog wants to hear of us; nothing if it does not.
  std::optional<duration> watchdog() const noexcept {
    return watchdog_;
  }

  void ready() const;

  /// `ready` must follow.
  void reloading() const;

  void stopping() const;

  /// Asks not to be killed for so long, whatever the timeout of the unit is.
  void needs(duration time) const;

  void alive() const;

  /// One line for people.
  void status(std::string_view text) const;

private:
  void send(const std::string& text) const;

  std::string address_;
  process::descriptor fd_;
  std::optional<duration> watchdog_;
};

} // namespace leasehold::app
