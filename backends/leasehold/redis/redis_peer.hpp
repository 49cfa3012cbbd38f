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

  /// Asks a Sentinel or a node of a cluster, and tells the group. Nothing if
  /// the node is the primary itself.
  std::optional<redis_place> ask_for_primary();

  /// Tells the group of the other Sentinels or nodes, if we may ask for them.
  void learn_guides();

  /// Throws unless the command succeeds.
  redis_answer require(const redis_words& command);

  redis_address address;
  duration patience;
  redis_wire wire;
  redis_info info;

private:
  /// Also returns a refusal.
  redis_answer ask(const redis_words& command);

  redis_answer authenticate(const credentials& login);

  redis_place ask_sentinel();

  redis_group_ptr group_;
};

} // namespace leasehold::internal
