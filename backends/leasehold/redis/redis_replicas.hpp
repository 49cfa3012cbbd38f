// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_info.hpp"

#include <algorithm>

namespace leasehold::internal {

/// What a session knows of the replicas of its primary. Sentinels and clusters
/// may promote any of them before the primary knows, so a write waits for all
/// that keep up, and a replica that leaves ends the session (ADR 80).
class replica_count {
public:
  explicit replica_count(const redis_info& info)
    : stamp_(info.replica_stamp()) {
    review(info);
  }

  /// How many a write should wait for.
  std::int64_t wanted() const {
    return limit_clock::now() < impatient_until_ ? 0 : keeping_up_;
  }

  /// Whether a write that `count` replicas have needs no `review`.
  bool is_all(std::int64_t count) const {
    using namespace std::chrono_literals;
    return count >= connected_ && limit_clock::now() < reviewed_at_ + 200ms;
  }

  /// Returns whether the primary has had the same replicas all the time.
  bool review(const redis_info& info) {
    auto all = info.replicas();
    connected_ = std::ssize(all);
    keeping_up_ = std::ranges::count(all, true, &redis_replica::keeps_up);
    reviewed_at_ = limit_clock::now();
    return info.replica_stamp() == stamp_;
  }

  /// A replica is too slow to wait for.
  void lose_patience() {
    impatient_until_ = limit_clock::now() + std::chrono::seconds{5};
  }

private:
  const std::string stamp_;
  std::int64_t connected_ = 0;
  std::int64_t keeping_up_ = 0;
  limit_clock::time_point reviewed_at_;
  limit_clock::time_point impatient_until_;
};

} // namespace leasehold::internal
