// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace leasehold::app {

/// How often each unit of work of a pool has failed in a row, in this process,
/// without getting anywhere. Thread-safe.
class crash_book {
public:
  /// Notes the end of a run. Returns how many runs in a row have failed by now
  /// without new state; 0 after any other run.
  std::uint32_t note(std::string_view work_id, bool failed, bool new_state) {
    std::lock_guard guard{mtx_};
    auto pos = crashes_.find(work_id);
    if (!failed || new_state) {
      if (pos != crashes_.end())
        crashes_.erase(pos);
      return 0;
    }
    if (pos == crashes_.end())
      pos = crashes_.emplace(work_id, 0).first;
    return ++pos->second;
  }

  /// The unit starts with a clean sheet.
  void clear(std::string_view work_id) {
    std::lock_guard guard{mtx_};
    if (auto pos = crashes_.find(work_id); pos != crashes_.end())
      crashes_.erase(pos);
  }

private:
  std::mutex mtx_;
  std::map<std::string, std::uint32_t, std::less<>> crashes_;
};

} // namespace leasehold::app
