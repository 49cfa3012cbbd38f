// SPDX-License-Identifier: Apache-2.0
//
// The thread on which a store listens for releases.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/support/threads.hpp"

#include <chrono>
#include <functional>
#include <memory>

namespace leasehold::internal {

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
