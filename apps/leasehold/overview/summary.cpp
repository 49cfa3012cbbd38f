// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/summary.hpp"

#include "leasehold/store/readers.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/remedy.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/text/warnings.hpp"

#include <algorithm>
#include <map>

namespace leasehold::app {

namespace {

constexpr duration crash_memory = std::chrono::hours{1};

/// Removes the leading number from `name`, or else one byte, and returns it.
std::string_view take_name_part(std::string_view& name) {
  auto size = std::max<std::size_t>(
    std::min(name.find_first_not_of("0123456789"), name.size()), 1);
  auto result = name.substr(0, size);
  name.remove_prefix(size);
  return result;
}

} // namespace

std::vector<holder_load> loads_of(const fleet::overview& all) {
  std::map<std::string_view, holder_load> by_holder;
  for (auto& x : all.fleet.members)
    by_holder[x.holder_id].pools.push_back(&x);
  for (auto& x : all.units) {
    if (const auto& holder = x.holder_id; !holder.empty()) {
      ++by_holder[holder].held;
      by_holder[holder].has_pool_units |= !x.pool.empty();
    }
    if (auto* run = x.last_failure();
        run != nullptr && run->ending == run_ending::crashed && !x.pool.empty()
        && all.fleet.now_us - run->ended_us < crash_memory.count()) {
      auto& load = by_holder[run->holder_id];
      load.seen_us = std::max(load.seen_us, run->seen_us);
    }
  }
  std::vector<holder_load> result;
  for (auto& [holder, load] : by_holder) {
    load.holder_id = holder;
    std::ranges::sort(load.pools, {}, &fleet::member::pool);
    result.push_back(std::move(load));
  }
  std::ranges::stable_sort(result, std::greater{}, &holder_load::held);
  return result;
}

std::string load_text(const holder_load& x, std::int64_t now_us) {
  if (x.has_crashed())
    return "crashed; last heard of " + time_ago(x.seen_us, now_us);
  if (x.pools.empty())
    return x.has_pool_units
             ? "no member, but holds units of a pool: has it died?"
             : "no pool";
  std::string result;
  for (auto* each : x.pools) {
    result
      += formatted("{}, weight {}", each->pool.empty() ? "a pool" : each->pool,
                   each->weight);
    if (!each->problems.empty())
      result += ", troubled";
    if (each->own_failures != 0)
      result += ", failing";
    else if (each->max_held != 0 && !each->stopping)
      result += formatted(", at most {}", each->max_held);
    result += each->stopping  ? ", stopping; "
              : each->drained ? ", drained; "
                              : "; ";
  }
  auto& first = *x.pools.front();
  return formatted("{}version {}, up {}", result, first.version,
                   internal::approximate(duration{now_us - first.started_us}));
}

std::array<std::size_t, fleet::unit_condition_count>
count_conditions(const fleet::overview& all) {
  std::array<std::size_t, fleet::unit_condition_count> result{};
  for (auto& x : all.units)
    ++result.at(static_cast<std::size_t>(x.condition));
  return result;
}

std::set<std::pair<std::string, std::string>>
schedules_of(const fleet::view& all) {
  std::set<std::pair<std::string, std::string>> result;
  for (auto& x : all.members)
    if (!x.schedule.empty())
      result.emplace(x.pool, x.schedule);
  return result;
}

std::vector<std::pair<std::string_view, std::string>>
facts_of(const fleet::unit_report& x, const fleet::view& all) {
  std::vector<std::pair<std::string_view, std::string>> result;
  auto now_us = all.now_us;
  if (x.has_warning())
    result.emplace_back("warning", warning_text(x, all));
  if (auto remedy = remedy_of(x, all); !remedy.empty())
    result.emplace_back("remedy", remedy);
  if (!x.pool.empty())
    result.emplace_back("pool", x.pool);
  if (auto times = schedule_of(all, x.pool); !times.empty())
    result.emplace_back("schedule", schedule_text(times, now_us));
  if (auto wait = wait_of(all, x.pool); !wait.empty())
    result.emplace_back("its pool", wait);
  if (x.record) {
    result.emplace_back("lease", describe_lease(*x.record, now_us));
    if (has_readers(x))
      result.emplace_back("readers", internal::join(x.readers, ", "));
    if (!x.record->details.contact.empty())
      result.emplace_back("contact", x.record->details.contact);
    if (x.record->state_bytes)
      result.emplace_back("checkpoint", short_size(*x.record->state_bytes));
  }
  result.emplace_back("last success",
                      x.success_us() == 0
                        ? "none"
                        : formatted("{} ({})", time_ago(x.success_us(), now_us),
                                    local_time(x.success_us())));
  if (auto* run = x.last_failure(); run != nullptr && run != &x.runs.front())
    result.emplace_back("last failure", run_text(*run, now_us));
  if (x.due_us != 0 && x.holder_id.empty())
    result.emplace_back("due", local_time(x.due_us));
  return result;
}

bool is_before_by_name(std::string_view x, std::string_view y) {
  while (!x.empty() && !y.empty()) {
    auto a = take_name_part(x);
    auto b = take_name_part(y);
    auto are_numbers = internal::is_digit(a[0]) && internal::is_digit(b[0]);
    if (a != b)
      return are_numbers && a.size() != b.size() ? a.size() < b.size() : a < b;
  }
  return x.size() < y.size();
}

unit_refs find_units(const fleet::overview& all, std::string_view text) {
  auto matches = [part = internal::to_lower(text)](std::string_view name) {
    return internal::to_lower(name).find(part) != std::string::npos;
  };
  unit_refs result;
  for (auto& x : all.units)
    if (matches(x.work_id) || matches(x.holder_id) || matches(x.pool)
        || matches(to_string(x.condition)))
      result.push_back(&x);
  std::ranges::sort(result, [](auto* x, auto* y) {
    return x->condition != y->condition
             ? x->condition < y->condition
             : is_before_by_name(x->work_id, y->work_id);
  });
  return result;
}

const fleet::unit_report* find_unit(const fleet::overview& all,
                                    std::string_view work_id) {
  auto pos = std::ranges::lower_bound(all.units, work_id, std::less{},
                                      &fleet::unit_report::work_id);
  return pos != all.units.end() && pos->work_id == work_id ? &*pos : nullptr;
}

} // namespace leasehold::app
