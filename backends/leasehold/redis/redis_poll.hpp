// SPDX-License-Identifier: Apache-2.0
//
// Decides which primary to believe, from what the guides have said (ADR 80).
#pragma once

#include "leasehold/redis/redis_peer.hpp"

#include <list>

namespace leasehold::internal {

/// A server that calls itself a primary.
struct redis_claimant {
  redis_peer peer;
  /// Under which we have reached it.
  std::vector<redis_place> names = {};
};

struct redis_vote {
  redis_place guide;
  /// Names no primary if the guide has answered with an error.
  redis_testimony said = {};
  /// The Sentinels that this one knows.
  std::vector<redis_place> fellows = {};
};

class redis_poll {
public:
  explicit redis_poll(redis_group& group);

  void add(redis_peer primary);

  /// Null if no primary has been reached there.
  redis_claimant* at(const std::optional<redis_place>& place);

  /// Whether the vote needs no further guide to confirm it.
  bool is_decisive(const redis_vote& vote);

  /// The vote to follow once all guides were asked; null if its primary is out
  /// of reach.
  /// @throws redis_obstacle if none can be believed.
  const redis_vote* decide();

  /// Tells the group, and returns the primary of `vote`.
  /// @throws redis_obstacle if the group has heard of a newer one.
  redis_peer follow(const redis_vote& vote);

  std::list<redis_vote> votes;

private:
  /// How many guides lead to the store of a claimant, and how many elsewhere.
  struct tally {
    std::size_t seeds_for = 0;
    std::size_t seeds_against = 0;
    std::size_t all_for = 0;
  };

  tally count(const redis_claimant& x);

  bool is_same_store(const redis_claimant& x, const redis_claimant* y) const;

  /// Whether it has other data than the last session had.
  bool has_changed(const redis_claimant& x) const;

  bool is_ours(const redis_claimant& x);

  redis_group& group_;
  const redis_settings& settings_ = group_.settings;
  const std::string identity_ = group_.identity();
  std::list<redis_claimant> claimants_;
};

} // namespace leasehold::internal
