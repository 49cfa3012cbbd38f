// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/roster.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Releases entities whose leases have lapsed. An older version's sweep would
/// take them for dead work, and delete their state.
///
/// It finds them in the lapsed pages of rosters. Only after a holder without a
/// roster does it read all records of the type, once for all such shards.
class lapsed_scan {
public:
  /// `is_active` says whether this process looks after an entity.
  lapsed_scan(store_calls& store, entity_roster& roster, std::uint32_t shards,
              std::function<bool(const std::string& id)> is_active);

  /// This process has got a shard, and has `found` this in its record.
  void add_shard(std::uint32_t shard, const prior& found);

  /// Returns whether the shard may still have lapsed entities.
  bool remove_shard(std::uint32_t shard);

  /// Whether rosters name all lapsed entities of the shard.
  bool is_rostered(std::uint32_t shard) const;

  /// Releases an entity once its lease has lapsed, and then calls `done`.
  void add(const std::string& id, std::function<void()> done);

  /// The entity has been released after all.
  void remove(const std::string& id);

  void tick();

private:
  /// `refusals` counts how often the lease was found held.
  void release(const std::string& id, int refusals);

  void read_rosters();

  void adopt_next_page();

  void read_entities(const std::string& after);

  std::uint32_t shard_of(std::string_view id) const;

  store_calls& store_;
  entity_roster& roster_;
  std::function<bool(const std::string&)> is_active_;
  /// By ID, what waits for each release; and how many each shard has.
  std::multimap<std::string, std::function<void()>> orphans_;
  std::vector<std::size_t> orphans_of_shard_;
  /// The work IDs of lapsed pages.
  std::vector<std::string> pages_;
  bool is_adopting_ = false;
  fleet::moment rosters_due_ = fleet::not_planned;
  /// Until then, the pages of a holder that has crashed may lapse.
  fleet::moment alert_until_ = fleet::long_ago;
  /// Shards without a roster: for the next pass, and in the current one.
  std::set<std::uint32_t> waiting_;
  std::set<std::uint32_t> scanning_;
  bool is_scanning_ = false;
};

} // namespace leasehold::internal
