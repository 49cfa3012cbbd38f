// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"

#include <atomic>
#include <bit>
#include <map>
#include <mutex>

namespace leasehold::app {

/// Counts the leases of a process whose windows are low at the same time, so
/// that a stall of the store costs a few log lines. Thread-safe.
class low_windows {
public:
  struct tally {
    /// The leases that have run low, and those that were then renewed, since
    /// none was low.
    std::size_t low = 0;
    std::size_t safe = 0;
    /// The event's lease is among those that the log names.
    bool is_named = true;
    /// No window is low any more, and the log has left some leases out.
    bool needs_sum = false;
  };

  tally read(const event_view& x) {
    using enum event_kind;
    auto ends = x.kind == window_safe || x.kind == lost || x.kind == release
                || x.kind == slot_backoff || x.kind == slot_stuck;
    if (x.kind != window_low && !(ends && has_any_))
      return {};
    std::lock_guard guard{mtx_};
    if (!ends) {
      ++counts_.low;
      counts_.is_named
        = counts_.low <= always_named || std::has_single_bit(counts_.low);
      leases_[internal::lease_key_of(x.tok)] = counts_.is_named;
    } else if (auto node = leases_.extract(internal::lease_key_of(x.tok))) {
      counts_.safe += x.kind == window_safe ? 1 : 0;
      counts_.is_named = node.mapped();
    }
    has_any_ = !leases_.empty();
    counts_.needs_sum = !has_any_ && counts_.low > always_named;
    return has_any_ ? counts_ : std::exchange(counts_, {});
  }

private:
  static constexpr std::size_t always_named = 8;

  std::mutex mtx_;
  /// The leases that are low, each with its `is_named`.
  std::map<internal::lease_key, bool> leases_;
  std::atomic<bool> has_any_{false};
  tally counts_;
};

} // namespace leasehold::app
