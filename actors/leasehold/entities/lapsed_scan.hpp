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

/// Releases the expired leases of entities. If they stayed unreleased, an older
/// version's cleanup of the store would take the entities for dead work, and
/// delete their state.
///
/// Each holder stores the IDs of its active entities in a roster (see
/// entity_roster), and the scan reads the roster pages whose leases have
/// expired. If a shard's previous holder kept no roster, the scan reads all
/// records of the type instead, in one pass for all such shards.
class lapsed_scan {
public:
  /// `is_active` says whether an entity is active in this process.
  lapsed_scan(store_calls& store, entity_roster& roster, std::uint32_t shards,
              std::function<bool(const std::string& id)> is_active);

  /// This process has acquired a shard. `found` is what the previous holder
  /// left in the shard's record.
  void add_shard(std::uint32_t shard, const prior& found);

  /// This process gives a shard up. Returns whether the shard may still have
  /// lapsed entities.
  bool remove_shard(std::uint32_t shard);

  /// Whether the stored rosters name all entities of the shard whose leases
  /// have expired, so that no pass over all records is needed to find them.
  bool is_rostered(std::uint32_t shard) const;

  /// Releases an entity once its lease has lapsed, and then calls `done`.
  void add(const std::string& id, std::function<void()> done);

  /// Forgets an entity that has been released, and calls its `done` callbacks.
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
  /// By entity ID, the callbacks that wait for its release; and how many of
  /// them each shard has.
  std::multimap<std::string, std::function<void()>> orphans_;
  std::vector<std::size_t> orphans_of_shard_;
  /// The work IDs of lapsed roster pages.
  std::vector<std::string> pages_;
  bool is_adopting_ = false;
  fleet::moment rosters_due_ = fleet::not_planned;
  /// Until this time, the roster pages of a crashed holder may still lapse, so
  /// the rosters are read more often.
  fleet::moment alert_until_ = fleet::long_ago;
  /// The shards whose last holder kept no roster: those that wait for the next
  /// pass over all entities, and those in the current pass.
  std::set<std::uint32_t> waiting_;
  std::set<std::uint32_t> scanning_;
  bool is_scanning_ = false;
};

} // namespace leasehold::internal
