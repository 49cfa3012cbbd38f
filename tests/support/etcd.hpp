// SPDX-License-Identifier: Apache-2.0
//
// The cluster that tests/support/etcd_server runs tests with.
#pragma once

#include "leasehold/etcd/store.hpp"

#include "support/server.hpp"

namespace leasehold::test {

namespace etcd = internal::etcd;

inline std::string etcd_url() {
  return environment("LEASEHOLD_TEST_ETCD");
}

inline void etcd_server(const std::string& command) {
  run_server("LEASEHOLD_TEST_ETCD_SERVER", command + " >/dev/null");
}

/// An empty table, whose records can be made older.
class etcd_table {
public:
  etcd_table() : side(etcd::table_of(etcd_url(), options)) {
    // nop
  }

  /// Returns a new source, which shares as little with the others as another
  /// process would.
  backend::store_source source(const std::string& url = etcd_url()) const {
    return source_of(url, options);
  }

  /// Applies `change` to the etcd key `lease` of each of these work IDs.
  template <class Change>
  void rewrite(const std::vector<std::string>& work_ids, Change change) {
    std::vector<std::string> keys;
    keys.reserve(work_ids.size());
    for (auto& id : work_ids)
      keys.push_back(side.shared.keys.lease(id));
    side.begin_call();
    etcd::transaction steps;
    std::size_t count = 0;
    for (auto& found : side.get(keys)) {
      if (found.revision == 0)
        continue;
      auto x = etcd::read_entry(found);
      change(x);
      steps.put(found.key, entry_bytes(x));
      if (++count % etcd::records_per_transaction == 0)
        side.write(std::exchange(steps, {}));
    }
    side.write(steps);
  }

  static void backdate(backend::record& rec, duration x) {
    for (auto* time :
         {&rec.expires_us, &rec.acquired_us, &rec.updated_us,
          &rec.details.success_began_us, &rec.details.success_ended_us})
      *time -= *time != 0 ? x.count() : 0;
  }

  /// Makes these records older by `x`, and ends the timers that would have
  /// expired in that time.
  void pass(const std::vector<std::string>& work_ids, duration x) {
    rewrite(work_ids, [&](etcd::entry& stored) {
      backdate(stored.rec, x);
      if (stored.rec.expires_us < side.shared.clock.read().now_us)
        stored.timer = -1;
    });
  }

  static inline int tables = 0;
  backend::store_options options{.table = "t" + std::to_string(++tables),
                                 .timeout = std::chrono::seconds{60}};
  etcd::table_session side;
};

} // namespace leasehold::test
