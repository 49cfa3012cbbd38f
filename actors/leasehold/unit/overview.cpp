// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/overview.hpp"

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/support/enum_names.hpp"
#include "leasehold/unit/absent_units.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <set>

namespace leasehold::fleet {

std::string to_string(unit_condition x) {
  return internal::enum_names<unit_condition_count>{
    "unit_condition",
    {"quarantined", "failed", "failing", "uncovered", "late", "paused",
     "running", "idle", "retired"}}
    .to_string(x);
}

const run_record* unit_report::last_failure() const {
  auto pos = std::ranges::find_if(runs, is_failure, &run_record::ending);
  return pos == runs.end() ? nullptr : &*pos;
}

std::int64_t unit_report::success_us() const {
  if (record && record->details.success_ended_us != 0)
    return record->details.success_ended_us;
  auto pos = std::ranges::find_if(runs, is_success, &run_record::ending);
  return pos == runs.end() ? 0 : pos->ended_us;
}

backend::list_query overview_query(std::string prefix) {
  return {.prefix = std::move(prefix),
          .limit = backend::history_page_rows,
          .with_state = true,
          .with_details = true,
          .with_history = true,
          .only_small_states = true};
}

overview to_overview(backend::listing records, view all,
                     std::string_view prefix, bool is_complete) {
  overview result{std::move(all), {}, is_complete};
  result.fleet.now_us = records.now_us;
  drop_spent_drains(result.fleet);
  internal::unit_reporter reporter{result.fleet};
  internal::absent_units absent{reporter, std::string{prefix}};
  auto add_absent = [&](const std::string& work_id) {
    result.units.push_back(reporter.judge_absent(work_id));
  };
  for (auto& x : records.rows) {
    absent.before(x.work_id, add_absent);
    if (reporter.is_work(x))
      result.units.push_back(reporter.judge(std::move(x), records.now_us));
  }
  if (is_complete)
    absent.rest(add_absent);
  result.problems = reporter.problems();
  return result;
}

} // namespace leasehold::fleet

namespace leasehold::internal {

fleet::condition_counts count_by_pool(const fleet::overview& all) {
  fleet::condition_counts result{{"", {}}};
  std::set<std::string_view> running;
  for (auto& x : all.fleet.members)
    running.insert(result.try_emplace(x.pool).first->first);
  auto add
    = [&](const std::string& pool, std::size_t condition, std::size_t count) {
        auto is_named
          = running.contains(pool)
            || is_trouble(static_cast<fleet::unit_condition>(condition));
        if (count != 0)
          result[is_named ? pool : ""].at(condition) += count;
      };
  for (auto& x : all.units)
    add(x.pool, static_cast<std::size_t>(x.condition), 1);
  for (auto& [pool, counts] : all.omitted)
    for (std::size_t i = 0; i < counts.size(); ++i)
      add(pool, i, counts.at(i));
  return result;
}

} // namespace leasehold::internal
