// SPDX-License-Identifier: Apache-2.0
//
// When a lease has lapsed, without trusting any wall clock. README.md has the
// argument.
#pragma once

#include "leasehold/etcd/cluster_clock.hpp"
#include "leasehold/etcd/entry.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <unordered_map>

namespace leasehold::internal::etcd {

/// An entry, and what this process knows of its end.
struct sighting {
  std::string work_id;
  entry stored = {};

  /// After this running time its holder no longer relies on the lease. -1 if
  /// that is known to be so already.
  std::int64_t over_us = -1;

  /// Whether the times in the record suggest that its timer may have ended.
  bool is_in_doubt(moment at) const noexcept;

  /// The record, with an expiry that has passed exactly if that is certain.
  backend::record record_at(moment at) const;
};

/// What the sessions of a source have last seen of each lease that is not
/// released. Forgetting one only delays its takeover. Thread-safe.
class sightings {
public:
  /// Returns `x`, with an earlier end if one is known for the same write.
  sighting note(sighting x, moment at);

  std::optional<sighting> find(const std::string& work_id) const;

private:
  struct slot {
    sighting seen;
    std::int64_t kept_until_us = 0;
  };

  mutable std::mutex mtx_;
  std::unordered_map<std::string, slot> all_;
  std::int64_t next_cleaning_us_ = 0;
};

/// The timers that a source has started. Writes that end at about the same time
/// share one. Thread-safe.
class timer_pool {
public:
  /// One that ends at least `lasts_us` from now, and not much later; or 0.
  std::int64_t find(std::int64_t lasts_us, moment at) const;

  /// For a new timer, which the next writes can use too.
  static std::chrono::seconds length_for(std::int64_t lasts_us) noexcept;

  /// `at` is a time before it was asked for.
  void add(std::int64_t id, std::chrono::seconds length, moment at);

  void clear();

private:
  mutable std::mutex mtx_;
  std::map<std::int64_t, std::int64_t> by_end_;
};

} // namespace leasehold::internal::etcd
