// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"

#include <cstdint>
#include <mutex>
#include <optional>

namespace leasehold::internal {

/// Stands in for the clock of a server that tells its time only in the header
/// Date, in whole seconds. It follows our wall clock if that agrees with the
/// header, and otherwise the header. Thread-safe.
class server_clock {
public:
  /// One moment on two clocks, in microseconds.
  struct moment {
    /// Calendar time since 1970, for display and for deciding when scheduled
    /// work is due. Other clients may have a slightly different time.
    std::int64_t now_us = 0;

    /// The machine's uptime. It never jumps, but means nothing to other
    /// machines.
    std::int64_t running_us = 0;
  };

  moment read() const;

  /// Whether `note` was never called, or our wall clock has been changed since.
  bool is_unset() const;

  /// Whether the last reply had the header.
  bool has_date() const;

  /// Takes the header of a reply that has just arrived, for a request that left
  /// at the uptime `sent_us`.
  void note(std::optional<std::int64_t> date_us, std::int64_t sent_us);

private:
  bool has_stepped(const machine_time& own) const;

  mutable std::mutex mtx_;
  bool has_date_ = false;

  // The boot time of this machine, by the server's clock and by our wall clock.
  std::int64_t started_us_ = read_machine_time().started_us();
  std::optional<std::int64_t> wall_started_us_;
};

} // namespace leasehold::internal
