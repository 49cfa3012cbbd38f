// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/held_leases.hpp"

#include "leasehold/protocol/run_end.hpp"

#include <utility>

namespace leasehold::app {

event_reader held_leases::reader(std::string pool, duration ttl,
                                 duration margin) {
  return std::bind_front(&held_leases::read, this, std::move(pool), ttl,
                         margin);
}

void held_leases::read(const std::string& pool, duration ttl, duration margin,
                       const event_view& x) {
  auto code = x.result.code;
  auto extend = [&](held_lease& lease) {
    lease.expiry = std::chrono::steady_clock::now() + ttl;
    // The window is the time in which the holder may safely work. The lease
    // actor counts it from before the request was sent, so do the same here.
    lease.window_end = lease.expiry - x.result.took - margin;
  };
  std::lock_guard guard{mtx_};
  if (x.kind == event_kind::acquire && code == ec::none)
    return extend(leases_[x.tok.work_id()] = {pool, x.tok});
  auto pos = leases_.find(x.work_id);
  // An answer to an older token may arrive after a newer grant.
  if (pos == leases_.end()
      || (!x.tok.empty() && x.tok.number() != pos->second.tok.number()))
    return;
  auto& lease = pos->second;
  auto has_ended = x.kind == event_kind::lost;
  switch (x.kind) {
    case event_kind::acquire:
      has_ended = code == ec::lease_held || code == ec::not_due;
      break;
    case event_kind::checkpoint:
      has_ended = code != ec::none && internal::is_released(code);
      [[fallthrough]];
    case event_kind::renew:
      if (code == ec::none)
        extend(lease);
      break;
    case event_kind::release:
      has_ended = internal::is_released(code);
      if (!has_ended)
        lease.problem
          = x.result.detail.empty() ? explain(code) : x.result.detail;
      break;
    case event_kind::fleet_elsewhere:
      lease.is_disputed = true;
      break;
    default:
      break;
  }
  if (has_ended)
    leases_.erase(pos);
}

std::int64_t held_leases::number_of(std::string_view work_id) const {
  std::lock_guard guard{mtx_};
  auto pos = leases_.find(work_id);
  return pos == leases_.end() ? 0 : pos->second.tok.number();
}

void held_leases::fill_in(pool_status& pool) const {
  // Both lists are sorted by work ID, so one pass is enough. That matters
  // because renewals wait for this mutex.
  auto unit = pool.units.begin();
  std::lock_guard guard{mtx_};
  for (auto& [work_id, lease] : leases_) {
    while (unit != pool.units.end() && unit->work_id < work_id)
      ++unit;
    if (unit == pool.units.end())
      return;
    if (unit->work_id == work_id && lease.pool == pool.name
        && !lease.is_disputed) {
      unit->number = lease.tok.number();
      unit->window_end = lease.window_end;
    }
  }
}

std::vector<held_lease> held_leases::held_at(steady_time when) const {
  std::lock_guard guard{mtx_};
  std::vector<held_lease> result;
  for (auto& [work_id, lease] : leases_)
    if (lease.expiry > when)
      result.push_back(lease);
  return result;
}

} // namespace leasehold::app
