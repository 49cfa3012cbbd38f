// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/expiry.hpp"

#include <algorithm>

namespace leasehold::internal::etcd {

namespace {

/// If a lease has lapsed by the wall clock, but that is not proven yet, it is
/// reported as held for this much longer. Waiters then ask again.
constexpr std::int64_t recheck_us = 250'000;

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
  if (x.stored.lasts_us < 0)
    erase(x.work_id);
  else
    replace(x, at.running_us, [&x](const observed_entry& known) {
      return known.stored == x.stored
               ? std::min(x.ended_after_us, known.ended_after_us)
               : x.ended_after_us;
    });
  return x;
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
