// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/descriptor.hpp"

#include <sys/eventfd.h>

#include <functional>
#include <stop_token>

namespace leasehold::internal {

/// Becomes readable when a stop is requested, to end a wait for a socket.
class stop_descriptor {
public:
  explicit stop_descriptor(const std::stop_token& stop)
    : on_stop_(stop, [this] { ::eventfd_write(get(), 1); }) {
    // nop
  }

  /// The descriptor, or a negative number if the process has run out of them. A
  /// wait then ends only at its deadline.
  int get() const noexcept {
    return event_.get();
  }

private:
  descriptor event_{::eventfd(0, EFD_CLOEXEC)};
  std::stop_callback<std::function<void()>> on_stop_;
};

} // namespace leasehold::internal
