// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/log/low_windows.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace leasehold::app {

/// Detects outages, in which the store does not answer or refuses every
/// acquire. Logs one line at the start, one a minute, and one at the end,
/// however many leases are affected. Shared by all pools of the process;
/// thread-safe.
class outage_log {
public:
  /// @param settled A successful health probe ends an outage only if no call to
  /// the store has failed for this long. It must exceed the pause between two
  /// retries of a failed call.
  explicit outage_log(logger& log, duration settled = std::chrono::seconds{10})
    : log_(log), settled_(settled) {
    // nop
  }

  /// Notes the result of an acquire, checkpoint, renewal or release, and
  /// ignores other events.
  void read(const event_view& x);

  /// Call it when a health probe of the store has succeeded.
  void note_good_probe();

  bool down() const noexcept {
    return down_;
  }

  low_windows windows;

private:
  void note_success();

  void note_failure(const event_view& x);

  logger& log_;
  const duration settled_;
  std::atomic<bool> down_{false};
  /// How many calls have failed, which may be an outage. Written under `mtx_`.
  std::atomic<std::uint64_t> failures_{0};
  /// The last logged failure was a refusal, not a missing answer.
  bool refused_ = false;
  std::mutex mtx_;
  std::chrono::steady_clock::time_point since_;
  std::chrono::steady_clock::time_point last_line_;
  std::chrono::steady_clock::time_point last_failure_;
};

} // namespace leasehold::app
