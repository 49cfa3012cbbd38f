// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/table.hpp"

#include <algorithm>
#include <ranges>

namespace leasehold::internal::etcd {

std::vector<key_value> table_session::get(std::span<const std::string> keys,
                                          std::int64_t revision) {
  std::vector<key_value> result;
  while (!keys.empty()) {
    // A request may read `records_per_transaction` keys plus one, so that a
    // full batch of records and the key `token-offset` need only one request.
    auto count = std::min(keys.size(), records_per_transaction + 1);
    transaction steps;
    for (auto& key : keys.first(count))
      steps.get({.key = key, .revision = revision});
    auto got = read(steps);
    for (std::size_t i = 0; i < count; ++i) {
      auto& found = got.steps.at(i).found;
      result.push_back(found.empty() ? key_value{} : std::move(found.front()));
    }
    revision = revision != 0 ? revision : got.revision;
    keys = keys.subspan(count);
  }
  return result;
}

observed_entry table_session::see(std::string work_id, const key_value& found) {
  auto at = shared.clock.read();
  auto stored = found.revision != 0 ? read_entry(found) : entry{};
  auto ended_after_us
    = stored.lasts_us < 0 ? -1 : at.running_us + stored.lasts_us;
  return shared.seen.note(
    {std::move(work_id), std::move(stored), ended_after_us}, at);
}

void table_session::check_timers(const std::vector<observed_entry*>& all) {
  auto at = shared.clock.read();
  std::map<std::string, std::vector<observed_entry*>> by_timer;
  for (auto* x : all)
    if (x->may_have_lapsed(at))
      by_timer[shared.keys.timer(x->stored.timer)].push_back(x);
  const std::vector keys(std::from_range, by_timer | std::views::keys);
  for (auto& running : get(keys))
    by_timer.erase(running.key);
  for (auto& ended : by_timer)
    for (auto* x : ended.second) {
      x->ended_after_us = -1;
      shared.seen.note(*x, at);
    }
}

page table_session::read_page(const key_range& range) {
  auto got = read(transaction{}.get(range));
  auto& found = got.steps.at(0).found;
  page result{{}, got.revision, std::ssize(found) == range.limit};
  auto skipped = shared.keys.lease("").size();
  for (auto& x : found)
    result.records.push_back(see(x.key.substr(skipped), x));
  std::vector<observed_entry*> all;
  all.reserve(result.records.size());
  for (auto& x : result.records)
    all.push_back(&x);
  check_timers(all);
  return result;
}

void table_session::complete(page& to, bool with_runs,
                             std::int64_t state_limit) {
  auto wants_state = [state_limit](const observed_entry& x) {
    auto size = x.stored.rec.external_state_bytes;
    return size != 0 && std::cmp_less_equal(size, state_limit);
  };
  std::vector<std::string> keys;
  for (auto& x : to.records) {
    if (with_runs)
      keys.push_back(shared.keys.runs(x.work_id));
    if (wants_state(x))
      keys.push_back(shared.keys.state(x.work_id));
  }
  auto found = get(keys, to.revision);
  auto next = found.begin();
  for (auto& x : to.records) {
    if (with_runs)
      read_runs(next++->value, x.stored.rec);
    if (wants_state(x)) {
      x.stored.rec.state = std::move(next++->value);
      x.stored.rec.external_state_bytes = 0;
    }
  }
}

std::int64_t table_session::timer_for(std::int64_t lasts_us, moment at) {
  if (auto id = shared.timers.find(lasts_us, at))
    return id;
  auto length = timer_pool::length_for(lasts_us);
  auto id = start_timer(length);
  shared.timers.add(id, length, at);
  return id;
}

} // namespace leasehold::internal::etcd
