// SPDX-License-Identifier: Apache-2.0
//
// Decides which server is the primary, from the answers of Sentinels or cluster
// nodes (ADR 80).
#pragma once

#include "leasehold/redis/redis_peer.hpp"

#include <list>

namespace leasehold::internal {

/// A server that calls itself a primary.
struct redis_candidate {
  redis_peer peer;
  /// The endpoints under which we have reached this server.
  std::vector<redis_endpoint> names = {};
};

struct redis_vote {
  redis_endpoint discovery_node;
  /// The node's answer. It names no primary if the node has answered with an
  /// error.
  redis_primary_report said = {};
  /// The other Sentinels that the voting Sentinel knows.
  std::vector<redis_endpoint> other_sentinels = {};
};

class redis_poll {
public:
  explicit redis_poll(redis_group& group);

  void add(redis_peer primary);

  /// The candidate at this endpoint; null if no primary has been reached there.
  redis_candidate* at(const std::optional<redis_endpoint>& endpoint);

  /// Whether the primary that `vote` names can be used without asking further
  /// nodes.
  bool is_decisive(const redis_vote& vote);

  /// The vote to follow once all nodes were asked; null if the primary that it
  /// names is unreachable.
  /// @throws redis_connect_error if no vote can be trusted.
  const redis_vote* decide();

  /// Notes the primary of `vote` in the group, and returns its connection.
  /// @throws redis_connect_error if the group has heard of a newer primary.
  redis_peer follow(const redis_vote& vote);

  std::list<redis_vote> votes;

private:
  /// The numbers of Sentinels or cluster nodes that name a primary of the same
  /// store as a candidate ("for"), or of another store ("against"). Seeds are
  /// the hosts of the URL.
  struct tally {
    std::size_t seeds_for = 0;
    std::size_t seeds_against = 0;
    std::size_t all_for = 0;
  };

  tally count(const redis_candidate& x);

  bool is_same_store(const redis_candidate& x, const redis_candidate* y) const;

  /// Whether `x` has another store identity than the last session found.
  bool has_changed(const redis_candidate& x) const;

  bool is_ours(const redis_candidate& x);

  redis_group& group_;
  const redis_settings& settings_ = group_.settings;
  const std::string identity_ = group_.identity();
  std::list<redis_candidate> candidates_;
};

} // namespace leasehold::internal
