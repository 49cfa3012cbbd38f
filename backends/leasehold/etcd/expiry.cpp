// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/expiry.hpp"

#include <algorithm>

namespace leasehold::internal::etcd {

namespace {

/// If a lease has lapsed by the wall clock, but that is not proven yet, it is
/// reported as held for this much longer. Waiters then ask again.
constexpr std::int64_t recheck_us = 250'000;

/// How long `entry_cache` keeps a lapsed lease that is not read again.
constexpr std::int64_t memory_us = 60'000'000;

} // namespace

bool observed_entry::may_have_lapsed(moment at) const noexcept {
  auto& rec = stored.rec;
  return ended_after_us >= at.running_us
         && (rec.expires_us <= at.now_us || rec.updated_us > at.now_us);
}

backend::record observed_entry::record_at(moment at) const {
  auto rec = stored.rec;
  if (!rec.exists())
    return rec;
  if (rec.expires_us <= at.now_us && ended_after_us >= at.running_us)
    rec.expires_us = at.now_us + recheck_us;
  auto left_us = std::max<std::int64_t>(ended_after_us - at.running_us, -1);
  rec.expires_us = std::min(rec.expires_us, at.now_us + left_us);
  return rec;
}

observed_entry entry_cache::note(observed_entry x, moment at) {
  std::lock_guard guard{mtx_};
  if (at.running_us > next_cleaning_us_) {
    std::erase_if(all_, [at](auto& each) {
      return each.second.kept_until_us < at.running_us;
    });
    next_cleaning_us_ = at.running_us + memory_us;
  }
  if (x.stored.lasts_us < 0) {
    all_.erase(x.work_id);
    return x;
  }
  auto& known = all_[x.work_id];
  if (known.seen.stored == x.stored)
    x.ended_after_us = std::min(x.ended_after_us, known.seen.ended_after_us);
  known = {x, std::max(x.ended_after_us, at.running_us) + memory_us};
  return x;
}

std::optional<observed_entry>
entry_cache::find(const std::string& work_id) const {
  std::lock_guard guard{mtx_};
  auto pos = all_.find(work_id);
  if (pos == all_.end())
    return std::nullopt;
  return pos->second.seen;
}

std::int64_t timer_pool::find(std::int64_t lasts_us, moment at) const {
  auto latest_us = at.running_us + duration{length_for(lasts_us)}.count();
  std::lock_guard guard{mtx_};
  auto pos = by_end_.lower_bound(at.running_us + lasts_us);
  return pos != by_end_.end() && pos->first <= latest_us ? pos->second : 0;
}

std::chrono::seconds timer_pool::length_for(std::int64_t lasts_us) noexcept {
  using namespace std::chrono_literals;
  // The timer lasts at least 1/32 longer than needed, so that later writes can
  // share it. A process then has at most about 32 timers for each value of ttl.
  const duration lasts{lasts_us};
  return std::chrono::ceil<std::chrono::seconds>(
    lasts + std::max<duration>(lasts / 32, 500ms));
}

void timer_pool::add(std::int64_t id, std::chrono::seconds length, moment at) {
  std::lock_guard guard{mtx_};
  by_end_.erase(by_end_.begin(), by_end_.lower_bound(at.running_us));
  by_end_[at.running_us + duration{length}.count()] = id;
}

void timer_pool::clear() {
  std::lock_guard guard{mtx_};
  by_end_.clear();
}

} // namespace leasehold::internal::etcd
