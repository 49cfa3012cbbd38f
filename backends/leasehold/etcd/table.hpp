// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/etcd/connection.hpp"
#include "leasehold/etcd/expiry.hpp"
#include "leasehold/sql/schema.hpp"

#include <span>

namespace leasehold::internal::etcd {

/// What the sessions of a source share.
struct table : cluster {
  table_options options;
  sightings seen;
  timer_pool timers;
};

/// Records at one revision, in byte order.
struct page {
  std::vector<sighting> records;
  std::int64_t revision = 0;
  bool is_full = false;
};

/// One session on a table: the requests that operations, lists and sweeps are
/// made of. Errors are `call_failed`.
class table_session : public connection {
public:
  explicit table_session(const std::shared_ptr<table>& on)
    : connection(on), shared(*on) {
    // nop
  }

  /// One result for each key, which is empty if it is missing. All are read at
  /// one revision, by default the newest.
  std::vector<key_value> get(std::span<const std::string> keys,
                             std::int64_t revision = 0);

  /// Takes in a key `lease` that was just read, or is missing.
  sighting see(std::string work_id, const key_value& found);

  /// Looks at the timers of those that are in doubt.
  void settle(const std::vector<sighting*>& all);

  /// Reads, sees and settles the keys `lease` of a range.
  page read_page(const key_range& range);

  /// A timer that ends no earlier than `lasts_us` after `at`.
  std::int64_t timer_for(std::int64_t lasts_us, moment at);

  table& shared;
};

} // namespace leasehold::internal::etcd
