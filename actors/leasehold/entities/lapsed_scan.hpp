// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"

#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace leasehold::internal {

/// Releases the lapsed entities of shards whose last holder did not end well.
/// An older version's sweep would take them for dead work, and delete their
/// state. One pass over the records of the type serves all shards that wait.
class lapsed_scan {
public:
  struct settings {
    std::string type;
    std::uint32_t shards = 1;
    std::string holder_id;
    duration ttl{0};

    /// Whether this process looks after the entity with this ID.
    std::function<bool(std::string_view id)> is_active;
  };

  lapsed_scan(fleet::port& io, settings how);

  void add(std::uint32_t shard);

  /// Returns whether the shard may still have lapsed entities.
  bool remove(std::uint32_t shard);

  void tick();

private:
  void read_page(std::string after);

  /// Then reads on behind `after`, or ends the pass if that is empty.
  void release(std::vector<backend::operation> ops, std::string after);

  /// Scans this shard again, no sooner than after `pause`.
  void repeat(std::uint32_t shard, duration pause);

  fleet::port& io_;
  settings how_;
  std::set<std::uint32_t> waiting_;
  /// The shards of the pass that is under way.
  std::set<std::uint32_t> scanning_;
  bool is_busy_ = false;
  fleet::moment due_ = fleet::long_ago;
};

} // namespace leasehold::internal
