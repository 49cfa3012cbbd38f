// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/fleet_json.hpp"

#include "leasehold/overview/packed_runs.hpp"
#include "leasehold/overview/summary.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/remedy.hpp"
#include "leasehold/text/runs.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app::http {

using nlohmann::ordered_json;

namespace {

constexpr std::size_t units_per_document = 200;

ordered_json unit_json(const fleet::unit_report& x, const fleet::view& all) {
  auto result = to_object(x, all);
  result["pool"] = text_or_null(x.pool);
  result["why"] = text_or_null(condition_text(x, all));
  result["remedy"] = text_or_null(remedy_of(x, all));
  if (x.shard)
    result["entities"]
      = {{"active", x.shard->active_entities},
         {"requests_per_second", x.shard->requests_per_second}};
  auto& runs = result["runs"] = ordered_json::array();
  for (auto& run : x.runs)
    runs.push_back(to_object(x.work_id, run, all.now_us));
  return result;
}

ordered_json schedules_json(const fleet::view& all) {
  auto result = ordered_json::array();
  auto conflicts = schedule_conflicts(all);
  for (auto& [pool, text] : schedules_of(all)) {
    auto next = ordered_json::array();
    if (auto times = fleet::schedule::from_text(text))
      for (auto due_us : next_due_times(*times, all.now_us))
        next.push_back(internal::rfc3339(due_us));
    result.push_back({{"pool", pool},
                      {"schedule", text},
                      {"next_due_at", std::move(next)},
                      {"conflict", text_or_null(conflicts[pool])}});
  }
  return result;
}

} // namespace

response make_fleet_json(const fleet_snapshot& seen, const page_query& query) {
  auto& all = seen.all->fleet;
  auto units = find_units(*seen.all, query.text);
  std::erase_if(units, [&](auto* x) {
    return !query.selects(*x, all.now_us)
           || (!query.id.empty() && query.id != x->work_id);
  });
  auto pages = (units.size() + units_per_document - 1) / units_per_document;
  ordered_json result{{"read_at", time_or_null(all.now_us)},
                      {"error", text_or_null(seen.failure.detail)},
                      {"caveat", text_or_null(seen.caveat)},
                      {"members", app::to_json(all.members)},
                      {"wishes", app::to_json(all.wishes)},
                      {"schedules", schedules_json(all)},
                      {"holders", ordered_json::array()},
                      {"pages", pages},
                      {"units", ordered_json::array()}};
  auto counts = count_conditions(*seen.all);
  for (std::size_t i = 0; i < counts.size(); ++i)
    result["conditions"][to_string(static_cast<fleet::unit_condition>(i))]
      = counts.at(i);
  for (auto& x : loads_of(*seen.all))
    result["holders"].push_back({{"holder_id", x.holder_id},
                                 {"held", x.held},
                                 {"crashed", x.has_crashed()}});
  for (std::size_t i = 0; i < units.size(); ++i)
    if (i / units_per_document + 1 == query.page)
      result["units"].push_back(
        unit_json(unpacked(*units[i], all.now_us), all));
  return {seen.is_known() ? 200 : 503, "application/json",
          to_json_text(result, -1) + '\n'};
}

} // namespace leasehold::app::http
