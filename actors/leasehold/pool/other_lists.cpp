// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/other_lists.hpp"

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

other_lists::news other_lists::update(const snapshot& got, const member& self) {
  news result;
  auto before = std::exchange(lists_, {});
  auto counts = std::exchange(removals_, {});
  const auto& members = got.all.members;
  for (const auto& x : members) {
    if (x.removals != 0)
      removals_[x.number] = x.removals;
    // Skip the members with the same units as this one. Also skip this member's
    // own record, which may still show its former units.
    if (x.id == self.id || (x.pool == self.pool && x.digest == self.digest))
      continue;
    result.has_removals |= x.removals != 0 && x.removals != counts[x.number];
    add_member(lists_[{x.pool, x.digest}], x, got);
  }
  for (auto& [name, x] : lists_) {
    auto former = before.extract(name);
    // Of the members with the same units, only one publishes the roster (their
    // work IDs). Keep the former roster while that job passes to another
    // member.
    if (former && x.roster.empty())
      x.roster = former.mapped().roster;
    if (!x.roster.empty())
      x.is_whole = is_whole_roster(x.roster);
    result.has_changed |= !former || former.mapped().roster != x.roster;
  }
  for (auto& entry : before) {
    auto& x = entry.second;
    result.has_changed = true;
    x.has_left_in_order = x.expires_us >= got.all.now_us;
    if (std::ranges::none_of(members, [&x](const member& who) {
          return x.records.contains(who.id) && who.started_us <= x.started_us;
        }))
      result.gone.push_back(std::move(x));
  }
  return result;
}

} // namespace leasehold::fleet
