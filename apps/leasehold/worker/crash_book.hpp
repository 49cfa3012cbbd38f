// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace leasehold::app {

/// How often each unit of work of a pool has failed in a row, in this process,
/// without getting anywhere. Thread-safe.
class crash_book {
public:
  /// Notes the end of a run. Returns how many runs in a row have failed by now
  /// without new state; 0 after any other run.
  std::uint32_t note(const std::string& work_id, bool failed, bool new_state) {
    std::lock_guard guard{mtx_};
    if (failed && !new_state)
      return ++crashes_[work_id];
    crashes_.erase(work_id);
    return 0;
  }

  /// The unit starts with a clean sheet.
  void clear(const std::string& work_id) {
    std::lock_guard guard{mtx_};
    crashes_.erase(work_id);
  }

private:
  std::mutex mtx_;
  std::map<std::string, std::uint32_t> crashes_;
};

} // namespace leasehold::app
