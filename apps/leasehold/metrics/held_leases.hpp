// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/metrics/status.hpp"

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// A lease that was granted to this process and, as far as it knows, has
/// neither been released nor lost.
struct held_lease {
  std::string pool;
  token tok;
  /// The expiry by the local clock; the store's may be slightly earlier.
  steady_time expiry{};
  steady_time window_end{};
  /// The error of the last release; empty if none was tried.
  std::string problem{};
  /// The fleet's records suggest that another process holds the lease, but the
  /// store has not confirmed that.
  bool is_disputed = false;
};

/// Tracks the leases that this process holds. Those that remain at exit were
/// not released, so their successors have to wait. Thread-safe.
class held_leases {
public:
  /// Returns a reader for the events of one lease actor. The arguments are the
  /// name and the settings of that actor's pool.
  event_reader reader(std::string pool, duration ttl, duration margin);

  /// The token number under which a unit is held; 0 if it is not held.
  std::int64_t number_of(std::string_view work_id) const;

  /// Sets `number` and `window_end` of the units that the pool holds.
  void fill_in(pool_status& pool) const;

  /// The leases that had not expired at `when`, by work ID.
  std::vector<held_lease> held_at(steady_time when) const;

private:
  void read(const std::string& pool, duration ttl, duration margin,
            const event_view& x);

  mutable std::mutex mtx_;
  std::map<std::string, held_lease, std::less<>> leases_;
};

} // namespace leasehold::app
