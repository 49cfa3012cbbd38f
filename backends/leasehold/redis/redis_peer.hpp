// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_errors.hpp"
#include "leasehold/redis/redis_info.hpp"

#include <stop_token>

namespace leasehold::internal {

/// One address of a place.
struct redis_address {
  redis_place named;
  redis_place numeric;
  socket_address socket;

  bool is(const std::optional<redis_place>& x) const {
    return x == named || x == numeric;
  }
};

/// Blocks for as long as the name lookup does.
/// @throws redis_obstacle if there is none.
std::vector<redis_address> addresses_of(const redis_place& place);

/// What a Sentinel or a node of a cluster says of the primary.
struct redis_testimony {
  /// Nothing if the node is the primary itself.
  std::optional<redis_place> primary;

  // Only a Sentinel tells these.
  std::int64_t epoch = 0;
  std::int64_t replicas = 0;
  /// It has told a replica to take over, and still names the old primary.
  bool is_promoting = false;
};

/// One server or Sentinel, and the questions that precede a session with it.
/// Errors are `redis_obstacle`.
class redis_peer {
public:
  /// Connects. That, and each question, may take up to `patience`.
  redis_peer(redis_group_ptr group, redis_address to, duration patience,
             std::stop_token stop);

  /// Logs in to a server that should have data, and fills `info`.
  void greet_server();

  void greet_sentinel();

  /// Asks a Sentinel or a node of a cluster, and tells the group.
  redis_testimony ask_for_primary();

  /// The Sentinels or nodes that it knows, if we may ask for them.
  std::vector<redis_place> ask_for_guides();

  /// The replicas of this primary that its cluster does not count as failed, if
  /// we may ask for them.
  std::vector<redis_place> ask_for_replicas();

  /// Fills `identity`, on a primary that is greeted.
  void read_identity();

  const std::string& identity_key() const;

  /// Throws unless the command succeeds.
  redis_answer require(const redis_words& command);

  redis_address address;
  duration patience;
  redis_wire wire;
  redis_info info;

  /// Empty if the store has none; nothing if that is unknown.
  std::optional<std::string> identity;

private:
  /// Also returns a refusal.
  redis_answer ask(const redis_words& command);

  redis_answer authenticate(const credentials& login);

  redis_testimony ask_sentinel();

  redis_group_ptr group_;
};

} // namespace leasehold::internal
