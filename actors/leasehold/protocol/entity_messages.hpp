// SPDX-License-Identifier: Apache-2.0
//
// Messages between a COURIER and a HOST. They cross the network.
#pragma once

#include "leasehold/compat/parcel.hpp"
#include "leasehold/duration.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Asks for the HOST that serves this grant of a shard or a singleton.
struct find_host {
  std::string work_id;
  std::string holder_id;
  std::int64_t number = 0;
};

/// The answer. Its sender is the HOST, unless `session` is 0.
struct host_found {
  std::string work_id;
  std::int64_t number = 0;

  /// Names the grant in requests; 0 = nobody serves it, or not yet.
  std::uint64_t session = 0;

  /// How many shards the type has at the HOST; 0 for a singleton.
  std::uint32_t shards = 0;
};

struct entity_request {
  std::uint64_t id = 0;
  std::uint64_t session = 0;
  std::string entity;

  /// It must not be delivered later than this after its arrival.
  duration time_left{0};

  parcel body;
};

/// Without requests, it asks for a sign of life.
struct entity_requests {
  std::vector<entity_request> items;

  /// The COURIER has all its replies, and will send no more.
  bool is_last = false;
};

struct entity_reply {
  std::uint64_t id = 0;

  /// The session is over and the request was not delivered. All later requests
  /// of that session are returned too.
  bool is_returned = false;

  parcel body;
};

struct entity_replies {
  std::vector<entity_reply> items;

  /// The HOST is about to end, and waits for the last `entity_requests`.
  bool is_last = false;
};

} // namespace leasehold::internal
