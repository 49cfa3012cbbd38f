// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/other_lists.hpp"

#include "leasehold/fleet/roster.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

std::int64_t expiry_of(const snapshot& got, const member& who) {
  const auto& rows = got.records.rows;
  auto pos = std::ranges::lower_bound(rows, who.id, {}, &backend::row::work_id);
  return pos == rows.end() ? 0 : pos->expires_us;
}

void add_member(other_list& to, const member& x, const snapshot& got) {
  to.pool = x.pool;
  to.digest = x.digest;
  if (!x.roster.empty())
    to.roster = x.roster;
  to.is_whole = to.is_whole || x.units == 0;
  to.lists.insert(x.list);
  to.records.insert(x.id);
  to.started_us = std::max(to.started_us, x.started_us);
  to.updated_us = std::max(to.updated_us, x.updated_us);
  to.expires_us = std::max(to.expires_us, expiry_of(got, x));
}

} // namespace

bool other_lists::is_other(const member& x) const {
  // This member's own record may still show its former units.
  return x.id != own_record_
         && (x.digest != own_key_.second || x.pool != own_key_.first);
}

other_lists::lists other_lists::collect(const std::set<key>* only) const {
  lists result;
  if (only != nullptr && only->empty())
    return result;
  for (const auto& x : last_->all.members)
    if (is_other(x) && (only == nullptr || only->contains({x.pool, x.digest})))
      add_member(result[{x.pool, x.digest}], x, *last_);
  for (auto& [name, x] : result) {
    if (x.roster.empty() && kept_rosters_.contains(name))
      x.roster = kept_rosters_.at(name);
    if (!x.roster.empty())
      x.is_whole = is_whole_roster(x.roster);
  }
  return result;
}

other_lists::news other_lists::update(const snapshot& got, const member& self) {
  news result{.has_changed = self.digest != own_key_.second};
  // The lists that have lost a member or its roster.
  std::set<key> touched;
  auto former = last_->all.members.begin();
  auto end = last_->all.members.end();
  // Both snapshots have their members in the order of their tokens.
  for (const auto& x : got.all.members) {
    for (; former != end && former->number < x.number; ++former)
      touched.emplace(former->pool, former->digest);
    auto* was
      = former != end && former->number == x.number ? &*former++ : nullptr;
    auto is_same = was && was->digest == x.digest && was->roster == x.roster;
    if (was && !is_same && (was->digest != x.digest || !was->roster.empty()))
      touched.emplace(was->pool, was->digest);
    result.has_changed |= !is_same;
    result.has_removals
      |= x.removals != 0 && (!was || was->removals != x.removals)
         && x.id != self.id && (x.digest != self.digest || x.pool != self.pool);
  }
  for (; former != end; ++former)
    touched.emplace(former->pool, former->digest);
  result.has_changed |= !touched.empty();
  auto before = collect(&touched);
  last_ = got.shared_from_this();
  own_record_ = self.id;
  own_key_ = {self.pool, self.digest};
  for (const auto& name : touched)
    kept_rosters_.erase(name);
  auto after = collect(&touched);
  for (auto& [name, x] : before) {
    auto is_still_there = [&list = x](const member& who) {
      return list.records.contains(who.id) && who.started_us <= list.started_us;
    };
    x.has_left_in_order = x.expires_us >= got.all.now_us;
    if (after.contains(name) && after.at(name).roster.empty())
      kept_rosters_[name] = x.roster;
    else if (!after.contains(name)
             && std::ranges::none_of(got.all.members, is_still_there))
      result.gone.push_back(std::move(x));
  }
  return result;
}

} // namespace leasehold::fleet
