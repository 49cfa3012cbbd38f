// SPDX-License-Identifier: Apache-2.0
//
// Decides when a lease has lapsed, without trusting any wall clock. README.md
// explains why this is safe.
#pragma once

#include "leasehold/etcd/entry.hpp"
#include "leasehold/session/seen_cache.hpp"
#include "leasehold/session/server_clock.hpp"

#include <chrono>
#include <map>
#include <mutex>

namespace leasehold::internal::etcd {

using moment = server_clock::moment;

/// A record's main key (`entry`) as this process has read or written it, with
/// the time by which its lease has certainly ended.
struct observed_entry {
  std::string work_id;
  entry stored = {};

  /// This machine's uptime after which the holder no longer relies on the
  /// lease; -1 if that time is known to have passed.
  std::int64_t ended_after_us = -1;

  /// Whether it is worth asking if the entry's timer (a lease of etcd) has
  /// ended: the stored times suggest that the lease has lapsed, but
  /// `ended_after_us` does not prove it yet.
  bool may_have_lapsed(moment at) const noexcept;

  /// Returns the record with an adjusted expiry, which is in the past only if
  /// the lease has certainly lapsed.
  backend::record record_at(moment at) const;
};

struct entry_cache : seen_cache<observed_entry> {
  /// Stores and returns `x`. If the same write was seen before, the earlier
  /// `ended_after_us` is kept.
  observed_entry note(observed_entry x, moment at);
};

/// The timers (leases of etcd) that a source has started. Writes whose leases
/// end at about the same time share a timer. Thread-safe.
class timer_pool {
public:
  /// Returns a timer that ends at least `lasts_us` from now, and not much
  /// later; 0 if there is none.
  std::int64_t find(std::int64_t lasts_us, moment at) const;

  /// The length for a new timer that must last at least `lasts_us`. It has some
  /// slack, so that the next writes can use the timer too.
  static std::chrono::seconds length_for(std::int64_t lasts_us) noexcept;

  /// Adds a timer. `at` must be a time before the timer was requested from
  /// etcd.
  void add(std::int64_t id, std::chrono::seconds length, moment at);

  void clear();

private:
  mutable std::mutex mtx_;
  std::map<std::int64_t, std::int64_t> by_end_;
};

} // namespace leasehold::internal::etcd
