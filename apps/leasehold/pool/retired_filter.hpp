// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/observer.hpp"

#include <chrono>
#include <set>
#include <string>
#include <vector>

namespace leasehold::app {

/// Keeps retired units out of a pool. Acquiring one would update its record, so
/// it would never become old enough to be swept.
class retired_filter {
public:
  explicit retired_filter(const backend::store_source& source)
    : source_(source) {
    // nop
  }

  /// Removes the retired units from `work_ids`, reports them to `observer` and
  /// returns them. Removes nothing if the store is slow.
  std::set<std::string> extract(std::vector<std::string>& work_ids,
                                pool_observer& observer);

private:
  const backend::store_source& source_;
  /// After a timeout, the store is not asked again before this time.
  std::chrono::steady_clock::time_point next_query_{};
};

} // namespace leasehold::app
