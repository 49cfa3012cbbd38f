// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/activation.hpp"
#include "leasehold/entities/trouble_reporter.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <cstdint>
#include <deque>
#include <list>
#include <string>
#include <unordered_map>
#include <utility>

namespace leasehold::internal {

/// Owns the activations (the live entities) of one HOST actor. It calls
/// `advance` on each after a message or a timer, and stops idle ones to make
/// room for new ones.
class entity_table {
public:
  entity_table(activation_context& shared, trouble_reporter& reporter);

  bool empty() const {
    return all_.empty();
  }

  /// Calls `fn` with an entity, if that is still there, and advances it.
  template <class F>
  void visit(std::uint64_t serial, host_time now, F fn) {
    if (auto pos = all_.find(serial); pos != all_.end()) {
      fn(pos->second);
      advance(pos->second, now);
    }
  }

  /// Calls `fn` with the entity `id`, which is added if it is new, and advances
  /// it.
  template <class F>
  void visit(hosted_shard& home, std::string id, host_time now, F fn) {
    auto& x = find_or_add(home, std::move(id));
    fn(x);
    advance(x, now);
  }

  /// Advances all entities of a shard, or of all shards if it is null.
  void advance_all(const hosted_shard* home);

  /// Advances the entities whose timers are due.
  void on_wake();

  /// Advances the entities in activation_context::touched. Also advances those
  /// that wait for room under max_active, or for fewer workers to be stopping,
  /// if they can go on now.
  void settle();

private:
  struct entry : activation {
    using activation::activation;

    /// The time for which the entity's timer is set.
    host_time wake_at = host_time::max();
    /// The entity's position in `idle_` or `others_`.
    std::list<entry*>::iterator place;
    bool is_idle = false;
    bool awaits_room = false;
  };

  entry& find_or_add(hosted_shard& home, std::string id);

  /// Advances an entity, and destroys it if it is done. No other function
  /// destroys an activation.
  void advance(entry& x, host_time now);

  void advance(std::uint64_t serial);

  /// Queues `x` for room under max_active. If the entities that are ending will
  /// not free enough room, it stops an idle entity, or returns false if none is
  /// idle.
  bool reserve_room(entry& x);

  void refuse_for_room(entry& x);

  void set_idle(entry& x, bool is_idle);

  activation_context& shared_;
  trouble_reporter& trouble_reporter_;
  /// The entities, by serial number.
  std::unordered_map<std::uint64_t, entry> all_;
  std::uint64_t last_serial_ = 0;
  /// The idle entities, the longest idle first; and all other entities.
  std::list<entry*> idle_;
  std::list<entry*> others_;
  std::deque<std::uint64_t> awaiting_room_;
  std::deque<std::uint64_t> awaiting_stop_;
  alarms<std::uint64_t> timers_;
};

} // namespace leasehold::internal
