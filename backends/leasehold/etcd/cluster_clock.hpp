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
  /// Since 1970. For people and due rules; other clients may differ.
  std::int64_t now_us = 0;

  /// Never steps, and means nothing to other machines.
  std::int64_t running_us = 0;
};

/// The Date header of an HTTP reply, in microseconds since 1970.
std::optional<std::int64_t> date_in(std::string_view reply);

/// Stands in for the store's clock, since etcd tells only whole seconds. It
/// shows our wall clock if that agrees with them, and else etcd's. Thread-safe.
class cluster_clock {
public:
  moment read() const;

  /// It has not been set since our wall clock last was.
  bool is_unset() const;

  /// Whether the member that was asked last has told the time.
  bool has_date() const noexcept {
    return has_date_;
  }

  /// Asks a member over a new connection. Throws if that is silent.
  void set(server_socket member, socket_deadline end);

private:
  mutable std::mutex mtx_;
  std::atomic<bool> has_date_{false};

  // When this machine started, by this clock and by its wall clock.
  std::int64_t started_us_ = 0;
  std::int64_t wall_started_us_ = 0;
};

} // namespace leasehold::internal::etcd
