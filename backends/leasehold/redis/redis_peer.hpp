// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_info.hpp"

#include <stop_token>

namespace leasehold::internal {

/// One of the addresses that an endpoint resolves to, by name and in numeric
/// form.
struct redis_address {
  redis_endpoint named;
  redis_endpoint numeric;
  socket_address socket;

  bool is(const std::optional<redis_endpoint>& x) const {
    return x == named || x == numeric;
  }
};

/// Resolves an endpoint. Blocks for as long as the name lookup does.
/// @throws redis_connect_error if it has no address.
std::vector<redis_address> addresses_of(const redis_endpoint& endpoint);

/// What a Sentinel or a node of a cluster says of the primary.
struct redis_primary_report {
  /// Empty if the node is the primary itself.
  std::optional<redis_endpoint> primary;

  // The epoch of the configuration and the number of replicas. Only a Sentinel
  // reports these.
  std::int64_t epoch = 0;
  std::int64_t replicas = 0;
  /// Whether the Sentinel has told a replica to take over, but still names the
  /// old primary.
  bool is_promoting = false;
};

/// A connection to one server or Sentinel, with the commands for logging in and
/// for finding the primary. Errors are thrown as `redis_connect_error`.
class redis_peer {
public:
  /// Connects. Connecting, and each later command, may take up to `wait_limit`.
  redis_peer(redis_group_ptr group, redis_address to, duration wait_limit,
             std::stop_token stop);

  /// Logs in to a data server (not a Sentinel), and fills `info`.
  void greet_server();

  void greet_sentinel();

  /// Asks this Sentinel or cluster node for the primary, and notes the answer
  /// in the group.
  redis_primary_report ask_for_primary();

  /// The Sentinels or cluster nodes that this peer knows, as far as our user
  /// may list them.
  std::vector<redis_endpoint> ask_for_discovery_nodes();

  /// The replicas of this primary that its cluster does not count as failed, as
  /// far as our user may list them.
  std::vector<redis_endpoint> ask_for_replicas();

  /// Reads the store's random name into `identity`. Call it on a primary, after
  /// `greet_server`.
  void read_identity();

  const std::string& identity_key() const;

  /// Throws unless the command succeeds.
  redis_answer require(const redis_words& command);

  redis_address address;
  duration wait_limit;
  redis_wire wire;
  redis_info info;

  /// The store's random name. It is an empty string if the store has none, and
  /// unset if it was not read.
  std::optional<std::string> identity;

private:
  /// Sends a command. Unlike `require`, it returns an error reply; it throws
  /// only if the connection is lost.
  redis_answer ask(const redis_words& command);

  redis_answer authenticate(const credentials& login);

  redis_primary_report ask_sentinel();

  redis_group_ptr group_;
};

} // namespace leasehold::internal
