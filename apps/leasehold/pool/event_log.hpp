// SPDX-License-Identifier: Apache-2.0
//
// Observers that log the events of leases, slots, elections and sweeps.
#pragma once

#include "leasehold/observer.hpp"
#include "leasehold/pool/context.hpp"

#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace leasehold::app {

/// Remembers the runs that have ended because their lease was lost, from the
/// end of their work until the slot says what comes next. Thread-safe.
class lost_runs {
public:
  void note(const token& tok) {
    std::lock_guard guard{mtx_};
    runs_.emplace(tok.work_id(), tok.number());
  }

  /// Whether it was noted.
  bool take(const token& tok) {
    std::lock_guard guard{mtx_};
    return runs_.erase({tok.work_id(), tok.number()}) > 0;
  }

private:
  std::mutex mtx_;
  std::set<std::pair<std::string, std::int64_t>> runs_;
};

lease_observer_ptr make_lease_log(const pool_context& context, std::string pool,
                                  duration ttl);

pool_observer_ptr make_pool_log(const pool_context& context, std::string pool,
                                std::shared_ptr<lost_runs> lost);

leader_observer_ptr make_leader_log(const pool_context& context,
                                    std::string election);

vacuum_observer_ptr make_sweep_log(const pool_context& context);

} // namespace leasehold::app
