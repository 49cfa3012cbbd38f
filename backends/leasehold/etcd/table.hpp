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
  entry_cache seen;
  timer_pool timers;
};

/// Records at one revision, in byte order.
struct page {
  std::vector<observed_entry> records;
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

  /// Reads keys at one revision, by default the newest. Returns one result for
  /// each key, which is empty if the key is missing.
  std::vector<key_value> get(std::span<const std::string> keys,
                             std::int64_t revision = 0);

  /// Parses the value of a record's main key that was just read, and stores it
  /// in the cache `shared.seen`. `found` is empty if the key is missing.
  observed_entry see(std::string work_id, const key_value& found);

  /// For the leases that may have lapsed, asks etcd whether their timers
  /// (leases of etcd) have ended. If so, it notes that they have certainly
  /// lapsed.
  void check_timers(const std::vector<observed_entry*>& all);

  /// Reads the main keys of the records in a range, and passes them through
  /// `see` and `check_timers`.
  page read_page(const key_range& range);

  /// Adds to the records of a page their states of up to `state_limit` bytes
  /// and, if `with_runs` is set, their past runs.
  void complete(page& to, bool with_runs, std::int64_t state_limit);

  /// Returns a timer (a lease of etcd) that ends no earlier than `lasts_us`
  /// after `at`. Starts one if necessary.
  std::int64_t timer_for(std::int64_t lasts_us, moment at);

  table& shared;
};

} // namespace leasehold::internal::etcd
