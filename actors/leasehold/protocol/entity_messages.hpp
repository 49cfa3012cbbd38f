// SPDX-License-Identifier: Apache-2.0
//
// The messages of an ENTITY_ROUTER, which passes requests on to entities, and
// of a HOST, which runs the entities.
#pragma once

#include "leasehold/caf_extensions/parcel.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/protocol/private_messages.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::internal {

// -- messages that can cross the network --------------------------------------

/// Asks for the HOST that serves a shard or a singleton under the lease that
/// these fields identify (the "grant"). `number` is its fencing token.
struct find_host {
  std::string work_id;
  std::string holder_id;
  std::int64_t number = 0;
};

/// The answer to find_host. Its sender is the HOST, unless `session` is 0.
struct host_found {
  std::string work_id;
  std::int64_t number = 0;

  /// The number by which later requests refer to this grant. 0 means that no
  /// HOST serves the grant, or not yet.
  std::uint64_t session = 0;

  /// How many shards the type has at the HOST; 0 for a singleton.
  std::uint32_t shards = 0;
};

struct entity_request {
  std::uint64_t id = 0;
  std::uint64_t session = 0;
  std::string entity;

  /// The HOST must not deliver the request later than this after its arrival. A
  /// message for which nobody waits has max_duration.
  duration time_left{0};

  parcel body;
};

/// A batch from an ENTITY_ROUTER to a HOST. An empty batch asks whether the
/// HOST is alive.
struct entity_requests {
  std::vector<entity_request> items;

  /// The ENTITY_ROUTER has all its replies, and will send no more.
  bool is_last = false;
};

struct entity_reply {
  std::uint64_t id = 0;

  /// The HOST has not delivered the request, because it has stopped serving the
  /// grant that `entity_request::session` names. It returns all later requests
  /// for that grant too.
  bool is_returned = false;

  parcel body;
};

struct entity_replies {
  std::vector<entity_reply> items;

  /// The HOST is about to end, and waits for the last `entity_requests`.
  bool is_last = false;
};

// -- messages that stay within one process ------------------------------------

/// A batch within one process. The items are type-erased, so only the
/// batch_queue that has sent them can read them.
struct batch_ready {
  std::shared_ptr<void> items;
};

/// Tells an ENTITY_ROUTER that it cannot reach the process that holds `shard`
/// under the fencing token `number`.
struct route_failed {
  std::uint32_t shard = 0;
  std::int64_t number = 0;
  std::string why;
};

/// See entities/shard_table.hpp.
struct shard_offer;

/// SLOT to HOST: the SLOT has acquired the lease of a shard or a singleton, so
/// the HOST must now serve its requests.
struct shard_granted {
  std::shared_ptr<shard_offer> offer;
};

/// To a HOST: a SHARD has got an exit message, or its lease is lost.
struct shard_stopped {
  caf::actor_id worker = 0;
  caf::error reason;
};

/// To a HOST: the worker of an entity has ended, and so have its children.
struct entity_down {
  caf::actor_id worker = 0;
  caf::error reason;
};

/// To a HOST: the release of an entity is over, whether or not it succeeded.
struct entity_released {
  std::uint64_t serial = 0;
  run_report report;

  /// Why the final state was not stored.
  caf::error of_state;
};

/// An entity to its HOST: the entity has put a new alarm time into its
/// entity_link, and the HOST must store that time.
struct alarm_asked {
  std::uint64_t serial = 0;
};

} // namespace leasehold::internal
