// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/metrics/held_leases.hpp"
#include "leasehold/metrics/status.hpp"

#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

/// The phase of each unit of one pool, derived from its events. Thread-safe.
class pool_board {
public:
  /// @param held Outlives the board, and reads each event before it.
  pool_board(std::string name, std::uint32_t max_held, duration ttl,
             const held_leases& held);

  const std::string& name() const noexcept {
    return pool_.name;
  }

  /// Replaces the units of the pool. Those that stay keep their status.
  void set_work(const std::vector<std::string>& work_ids);

  pool_status status() const;

  void read(const event_view& x);

  void note_next_due(std::int64_t time_us);

private:
  void update(unit_status& unit, const event_view& x) const;

  bool is_held(const token& tok) const;

  const held_leases& held_;
  mutable std::mutex mtx_;
  /// Without its units.
  pool_status pool_;
  /// Without `number` and `window_end`, which `held_` has.
  std::map<std::string, unit_status, std::less<>> units_;
};

} // namespace leasehold::app
