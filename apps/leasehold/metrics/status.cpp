// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/status.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/text/fleet.hpp"

#include <algorithm>

namespace leasehold::app {

namespace {

bool is_schema_problem(const store_status& x) {
  return x.also == ec::schema_missing || x.code == ec::schema_missing;
}

health_check check_store(const process_status& x) {
  auto& store = x.store;
  if (!store.known)
    return {"store", false,
            x.outage ? "lease requests are failing; see the log"
                     : "not checked yet"};
  // It answered; what it says is another check.
  if (store.code != ec::none && !is_schema_problem(store))
    return {"store", false,
            store.detail.empty() ? std::string{explain(store.code)}
                                 : store.detail};
  if (x.outage)
    return {"store", false, "lease requests are failing; see the log"};
  auto age = std::chrono::duration_cast<duration>(x.now - store.at);
  return {"store", true, "answered " + internal::approximate(age) + " ago"};
}

health_check check_schema(const store_status& x) {
  if (is_schema_problem(x))
    return {"schema", false,
            x.detail.empty() ? "the table is missing or differs; see leasehold "
                               "schema check"
                             : x.detail};
  if (!x.known || x.code != ec::none)
    return {"schema", true, "was correct at startup"};
  return {"schema", true, "the table exists"};
}

} // namespace

std::vector<health_check> check_health(const process_status& x) {
  std::vector<health_check> result{
    {"configuration", true,
     x.last_reload_good ? "is in use"
                        : "the last reload failed; still using the old one"},
    check_store(x),
    check_schema(x.store),
    {"draining", !x.draining,
     x.draining ? "the process is stopping and accepts no new work" : "no"},
  };
  for (auto& [use, term] : x.certificates)
    result.push_back({"certificate", term.is_usable(), term.text});
  return result;
}

bool is_ready(const std::vector<health_check>& checks) {
  return std::ranges::all_of(checks, &health_check::good);
}

void mark_paused(process_status& x) {
  for (auto& pool : x.pools)
    for (auto& unit : pool.units) {
      auto* wish = pause_of(x.view, unit.work_id);
      if (wish == nullptr || unit.number != 0
          || unit.phase == shown_phase::stopping
          || unit.phase == shown_phase::retired
          || unit.phase == shown_phase::dead)
        continue;
      unit.phase = shown_phase::paused;
      unit.problem = wish_note(x.view, unit.work_id);
      unit.since = std::max<steady_time>(
        unit.since, x.now
                      - duration{std::max<std::int64_t>(
                        x.view.now_us - wish->since_us, 0)});
    }
  for (auto& each : x.elections)
    each.paused = pause_of(x.view, each.name) != nullptr;
}

} // namespace leasehold::app
