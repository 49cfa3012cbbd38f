// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/status_json.hpp"

#include "leasehold/text/document.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"

namespace leasehold::app::http {

namespace {

using json = nlohmann::ordered_json;

json to_json(const unit_status& x, steady_time now) {
  auto held = x.number != 0;
  json result;
  result["work_id"] = x.work_id;
  result["state"] = name_of(x.phase);
  result["token"] = held ? json(x.number) : json(nullptr);
  result["window_left_seconds"]
    = held ? json(std::max(to_seconds(x.window_end - now), 0.0))
           : json(nullptr);
  result["in_state_seconds"] = to_seconds(now - x.since);
  result["checkpoint_age_seconds"]
    = x.stored_at ? json(to_seconds(now - *x.stored_at)) : json(nullptr);
  result["state_bytes"] = x.state_bytes ? json(*x.state_bytes) : json(nullptr);
  result["prior_exit"] = to_string(x.prior_exit);
  result["prior_holder_id"] = text_or_null(x.prior_holder);
  result["problem"] = text_or_null(x.problem);
  result["failures_in_a_row"] = x.failures_in_a_row;
  result["again_in_seconds"]
    = x.phase == shown_phase::backoff
        ? json(std::max(to_seconds(x.again_at - now), 0.0))
        : json(nullptr);
  return result;
}

json to_json(const pool_status& x, steady_time now) {
  auto counts = count(x);
  json result;
  result["name"] = x.name;
  result["ttl_seconds"] = to_seconds(x.ttl);
  result["max_held"] = x.max_held;
  result["units"] = x.units.size();
  result["held"] = counts.held;
  result["members"] = x.members;
  result["share"] = x.share;
  result["next_due_at"] = time_or_null(x.next_due_us);
  auto& states = result["states"] = json::object();
  for (std::size_t i = 0; i < unit_phase_names.size(); ++i)
    states[std::string{unit_phase_names.at(i)}] = counts.phases.at(i);
  auto& work = result["work"] = json::array();
  for (auto& unit : x.units)
    work.push_back(to_json(unit, now));
  return result;
}

json to_json(const election_status& x, steady_time now) {
  auto leads = x.number != 0;
  json result;
  result["name"] = x.name;
  result["leading"] = leads;
  result["led_elsewhere"] = !leads && x.led_elsewhere;
  result["paused"] = x.paused;
  result["token"] = leads ? json(x.number) : json(nullptr);
  result["in_state_seconds"] = to_seconds(now - x.since);
  result["prior_exit"] = to_string(x.prior_exit);
  result["prior_holder_id"] = text_or_null(x.prior_holder);
  return result;
}

json store_to_json(const process_status& x) {
  auto good = x.store.known && x.store.code == ec::none;
  json result;
  result["name"] = x.store_name;
  result["up"] = good && !x.outage;
  result["latency_seconds"]
    = good ? json(to_seconds(x.store.took)) : json(nullptr);
  result["clock_offset_seconds"]
    = good ? json(to_seconds(x.store.clock_offset)) : json(nullptr);
  result["looked_at_seconds_ago"]
    = x.store.known ? json(to_seconds(x.now - x.store.at)) : json(nullptr);
  return result;
}

} // namespace

json to_json(const process_status& x) {
  auto checks = check_health(x);
  json result;
  result["version"] = x.version;
  result["holder_id"] = x.holder_id;
  result["pid"] = x.pid;
  result["started_at"] = internal::rfc3339(x.started_us);
  result["uptime_seconds"] = to_seconds(x.now - x.started);
  result["ready"] = is_ready(checks);
  auto& reasons = result["not_ready_because"] = json::array();
  for (auto& check : checks)
    if (!check.good)
      reasons.push_back(std::string{check.name} + ": " + check.detail);
  result["draining"] = x.draining;
  result["store"] = store_to_json(x);
  auto& pools = result["pools"] = json::array();
  for (auto& pool : x.pools)
    pools.push_back(to_json(pool, x.now));
  auto& elections = result["elections"] = json::array();
  for (auto& election : x.elections)
    elections.push_back(to_json(election, x.now));
  result["members"] = app::to_json(x.view.members);
  result["wishes"] = app::to_json(x.view.wishes);
  result["events"] = x.events;
  return result;
}

} // namespace leasehold::app::http
