// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_info.hpp"

#include <algorithm>

namespace leasehold::internal {

/// What a session knows of the replicas of its primary. Sentinels and clusters
/// may promote any replica before the primary learns of it. So a write waits
/// for all replicas that are in sync, and the session ends when a replica
/// disconnects (ADR 80).
class replica_count {
public:
  explicit replica_count(const redis_info& info)
    : stamp_(info.replica_stamp()) {
    review(info);
  }

  /// How many replicas a write should wait for.
  std::int64_t wanted() const {
    return limit_clock::now() < skips_slow_until_ ? 0 : keeping_up_;
  }

  /// Whether `count` covers all connected replicas, according to a `review` in
  /// the last 200 ms. A write that they have confirmed then needs no further
  /// check.
  bool is_all(std::int64_t count) const {
    using namespace std::chrono_literals;
    return count >= connected_ && limit_clock::now() < reviewed_at_ + 200ms;
  }

  /// Updates the counts from INFO. Returns whether the primary has had the same
  /// replicas throughout the session.
  bool review(const redis_info& info) {
    auto all = info.replicas();
    connected_ = std::ssize(all);
    keeping_up_ = std::ranges::count(all, true, &redis_replica::keeps_up);
    reviewed_at_ = limit_clock::now();
    return info.replica_stamp() == stamp_;
  }

  /// Call this when a replica is too slow. For five seconds, writes then wait
  /// only for the number of replicas that the URL demands.
  void skip_slow_replicas() {
    skips_slow_until_ = limit_clock::now() + std::chrono::seconds{5};
  }

private:
  const std::string stamp_;
  std::int64_t connected_ = 0;
  std::int64_t keeping_up_ = 0;
  limit_clock::time_point reviewed_at_;
  limit_clock::time_point skips_slow_until_;
};

} // namespace leasehold::internal
