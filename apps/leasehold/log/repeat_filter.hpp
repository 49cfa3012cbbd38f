// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/log/log.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace leasehold::app {

/// Sums up the failures of something that keeps failing: after the first few,
/// the log gets one line `repeated` now and then. Thread-safe.
class repeat_filter {
public:
  using clock = std::chrono::steady_clock;

  static constexpr std::uint64_t shown_failures = 20;
  static constexpr std::chrono::minutes summary_interval{10};

  /// `owner` names the pool or the election. `event` is the name of the log
  /// event whose lines this filter sums up.
  repeat_filter(logger& log, log_field owner, std::string_view event)
    : log_(log), owner_(std::move(owner)), event_(event) {
    // nop
  }

  /// Counts a failure, and returns the level at which to log it: warning at
  /// first, and debug once the failures are summed up.
  log_level on_failure(std::string_view work_id, std::string_view detail,
                       clock::time_point now = clock::now());

  void on_success(std::string_view work_id);

  /// The level for the other log lines about this unit, such as its acquires.
  log_level level_of(std::string_view work_id) const;

private:
  struct series {
    std::uint64_t failures = 0;
    clock::time_point failed_at{};
    clock::time_point summed_at{};
  };

  logger& log_;
  const log_field owner_;
  const std::string_view event_;
  mutable std::mutex mtx_;
  std::map<std::string, series, std::less<>> all_;
  clock::time_point tidied_at_{};
};

} // namespace leasehold::app
