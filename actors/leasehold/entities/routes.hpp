// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/view.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Where the requests for one shard go.
struct route {
  /// The shard's holder, as the store last showed it.
  fleet::holder_info holder;

  /// The HOST actor that runs the shard's entities. It is null until the holder
  /// has confirmed that it serves the shard under this lease.
  caf::actor host;
  std::uint64_t session = 0;

  /// A counter that grows each time `host` is set to an actor.
  std::uint64_t epoch = 0;

  /// A human-readable explanation of why there is no `host`.
  std::string problem = "the store has not said who holds it";

  /// The second error code for requests that fail with `problem`. It is
  /// config_invalid if only a change of the settings can solve the problem.
  ec also = ec::none;

  /// Since when the holder has been asked for its HOST without success.
  fleet::moment asked_since = fleet::not_planned;

  /// The pending question to the holder is not repeated before this time.
  fleet::moment asked_until = fleet::long_ago;
};

/// The part of an ENTITY_ROUTER that finds the HOST of each shard: it lists the
/// shards in the store, connects to their holders, and asks those.
class routes {
public:
  /// `name` is a type of entities with so many `shards`, or the work ID of a
  /// singleton if `shards` is 0. The actor `owner` must call `on_failure` for
  /// each route_failed, and `on_found` for each host_found that `port` gets.
  routes(fleet::port& io, fleet::lease_facts facts, std::string name,
         std::uint32_t shards, caf::actor_addr owner,
         caf::strong_actor_ptr port);

  std::uint32_t size() const noexcept {
    return static_cast<std::uint32_t>(all_.size());
  }

  const route& operator[](std::uint32_t shard) const {
    return all_[shard];
  }

  /// Looks for missing routes. Call it with `is_new` when a request first lacks
  /// a route, and then on each tick. The store is polled often at first, and
  /// then less often.
  void search(bool is_new);

  /// Takes a holder's answer. Returns the shard that has a route now, if any.
  std::optional<std::uint32_t> on_found(const host_found& what,
                                        caf::actor sender);

  void drop(std::uint32_t shard, std::string problem);

  /// Records why the holder of a shard cannot be asked for its HOST.
  void on_failure(const route_failed& what, ec also = ec::none);

  /// Starts anew with another number of shards.
  void resize(std::uint32_t shards);

private:
  std::optional<std::uint32_t> index_of(const std::string& work_id) const;

  void on_listing(const backend::listing& got);

  void ask(std::uint32_t shard);

  fleet::port& io_;
  fleet::lease_facts facts_;
  std::string name_;
  std::uint32_t shards_;
  caf::actor_addr owner_;
  caf::strong_actor_ptr port_;
  std::vector<route> all_;
  bool is_listing_ = false;
  fleet::moment searching_since_ = fleet::long_ago;
  fleet::moment listed_at_ = fleet::long_ago;
};

} // namespace leasehold::internal
