// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace leasehold::app {

/// Consecutive failures without progress, per work ID, in this process.
/// Thread-safe.
class failure_counts {
public:
  /// Returns the new count.
  std::uint32_t increment(const std::string& work_id) {
    std::lock_guard guard{mtx_};
    return ++counts_[work_id];
  }

  void reset(const std::string& work_id) {
    std::lock_guard guard{mtx_};
    counts_.erase(work_id);
  }

private:
  std::mutex mtx_;
  std::map<std::string, std::uint32_t> counts_;
};

} // namespace leasehold::app
