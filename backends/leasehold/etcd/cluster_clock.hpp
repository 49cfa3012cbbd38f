// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/tls/server_socket.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>

namespace leasehold::internal::etcd {

/// One moment on two clocks, in microseconds.
struct moment {
  /// Calendar time since 1970, for display and for deciding when scheduled work
  /// is due. Other clients may have a slightly different time.
  std::int64_t now_us = 0;

  /// The machine's uptime. It never jumps, but means nothing to other machines.
  std::int64_t running_us = 0;
};

/// The Date header of an HTTP reply, in microseconds since 1970.
std::optional<std::int64_t> date_in(std::string_view reply);

/// Stands in for the store's clock, since etcd reports only whole seconds. It
/// follows our wall clock if that agrees with etcd's time, and otherwise etcd's
/// time. Thread-safe.
class cluster_clock {
public:
  moment read() const;

  /// Whether `set` is needed: it was never called, or our wall clock has been
  /// changed since.
  bool is_unset() const;

  /// Whether the etcd server's reply to the last `set` included its time.
  bool has_date() const noexcept {
    return has_date_;
  }

  /// Sets the clock by asking a member over a new connection. Throws if the
  /// member does not answer by `end`.
  void set(server_socket member, socket_deadline end);

private:
  mutable std::mutex mtx_;
  std::atomic<bool> has_date_{false};

  // The boot time of this machine, by the cluster's clock and by our wall
  // clock.
  std::int64_t started_us_ = 0;
  std::int64_t wall_started_us_ = 0;
};

} // namespace leasehold::internal::etcd
