// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

namespace leasehold::internal {

/// The latest write that this process has seen of each lease that is not
/// released, for a store whose clients decide when a lease has lapsed. Dropping
/// an entry only delays the takeover of its lease. Thread-safe.
///
/// `Seen` has a `work_id`, and the uptime `ended_after_us` after which its
/// holder no longer relies on it.
template <class Seen>
class seen_cache {
public:
  std::optional<Seen> find(const std::string& work_id) const {
    const std::lock_guard guard{mtx_};
    auto pos = all_.find(work_id);
    if (pos == all_.end())
      return std::nullopt;
    return pos->second.seen;
  }

  void erase(const std::string& work_id) {
    const std::lock_guard guard{mtx_};
    all_.erase(work_id);
  }

protected:
  /// Sets `x.ended_after_us` to what `end_after` makes of the write that was
  /// seen before, which is empty if there is none. Then stores `x`.
  template <class F>
  void replace(Seen& x, std::int64_t running_us, F end_after) {
    const std::lock_guard guard{mtx_};
    auto& known = all_[x.work_id];
    x.ended_after_us = end_after(known.seen);
    known = {x, std::max(x.ended_after_us, running_us) + memory_us};
    if (running_us <= next_cleaning_us_)
      return;
    std::erase_if(all_, [running_us](auto& each) {
      return each.second.kept_until_us < running_us;
    });
    next_cleaning_us_ = running_us + memory_us;
  }

private:
  /// How long a lapsed lease is kept if it is not read again.
  static constexpr std::int64_t memory_us = 60'000'000;

  struct slot {
    Seen seen;
    std::int64_t kept_until_us = 0;
  };

  mutable std::mutex mtx_;
  std::unordered_map<std::string, slot> all_;
  std::int64_t next_cleaning_us_ = 0;
};

} // namespace leasehold::internal
