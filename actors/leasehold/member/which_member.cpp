// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/which_member.hpp"

#include "leasehold/fleet/wishes.hpp"

#include <algorithm>
#include <numeric>

namespace leasehold::fleet {

namespace {

// For this long after its start, a member counts as holding no units. Members
// in share_mode::greedy leave units to those that hold none, so members that
// start together all get some.
constexpr duration startup_grace = std::chrono::seconds{2};

// One round of handovers moves half of the surplus or this many units,
// whichever is more, as far as the surplus and the receivers' room allow.
constexpr std::uint32_t least_batch = 4;

std::size_t position(const member_list& members, const member& self) {
  return static_cast<std::size_t>(std::ranges::find(members, &self)
                                  - members.begin());
}

std::optional<std::uint32_t>
greedy_limit(member_list members, const member& self, std::int64_t now_us) {
  auto has_none = [&](const member* x) {
    return (x->held == 0 && x->room > 0)
           || now_us - x->started_us < startup_grace.count();
  };
  // Divide only among the members that list the same units. If this member
  // holds none, also leave out the members that do hold some. One of those may
  // have died, and then only the members without units share its units.
  std::erase_if(members, [&](const member* x) {
    return x != &self
           && (x->digest != self.digest || (self.held == 0 && !has_none(x)));
  });
  if (std::ranges::none_of(members,
                           [&](auto* x) { return x != &self && has_none(x); }))
    return std::nullopt;
  auto most = divide(self.units, members)[position(members, self)].most;
  if (self.max_held != 0 && most >= self.max_held)
    return std::nullopt;
  return most;
}

bool can_receive(const member& x, const member& self, std::int64_t gave_us) {
  return &x != &self && x.digest == self.digest && x.updated_us > gave_us;
}

std::uint32_t surplus_of(const member& self, const member_list& members,
                         const std::vector<portion>& portions,
                         std::int64_t gave_us) {
  auto& own = portions[position(members, self)];
  if (self.held <= own.share)
    return 0;
  std::uint32_t room = 0;
  // Hand units over only if this member is above its exact share rounded up, or
  // a receiver is below its exact share rounded down, or has a greater weight
  // and has not only failed.
  auto is_uneven = self.held > own.most;
  for (std::size_t i = 0; i < members.size(); ++i) {
    auto& x = *members[i];
    if (!can_receive(x, self, gave_us) || x.held >= portions[i].share)
      continue;
    room += std::min(x.room, portions[i].share - x.held);
    auto is_preferred = x.weight > self.weight && x.room > 0 && x.is_succeeding;
    is_uneven = is_uneven || x.held < portions[i].least || is_preferred;
  }
  auto extra = self.held - own.share;
  return is_uneven ? std::min({extra, room, std::max(least_batch, extra / 2)})
                   : 0;
}

} // namespace

std::vector<portion> divide(std::uint32_t units, const member_list& members) {
  // The counts come from another process, which may hold more than max_held.
  auto cap = [&](std::size_t i) -> std::uint64_t {
    auto& x = *members[i];
    return x.max_held == 0 ? units : std::max(x.max_held, x.held);
  };
  auto weight
    = [&](std::size_t i) -> std::uint64_t { return members[i]->weight; };
  std::vector<std::size_t> order(members.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, [&](auto x, auto y) {
    return cap(x) * weight(y) < cap(y) * weight(x);
  });
  std::uint64_t weights = 0;
  for (auto i : order)
    weights += weight(i);
  std::vector<portion> result(members.size());
  auto left = units;
  auto first = order.begin();
  for (; first != order.end() && cap(*first) * weights <= left * weight(*first);
       ++first) {
    auto full = static_cast<std::uint32_t>(cap(*first));
    result[*first] = {full, full, full};
    left -= full;
    weights -= weight(*first);
  }
  order.erase(order.begin(), first);
  auto fraction = [&](std::size_t i) { return left * weight(i) % weights; };
  auto rest = left;
  for (auto i : order) {
    // NOLINTNEXTLINE(clang-analyzer-core.DivideZero): each weight is positive
    auto whole = static_cast<std::uint32_t>(left * weight(i) / weights);
    result[i] = {whole, whole, fraction(i) == 0 ? whole : whole + 1};
    rest -= whole;
  }
  std::ranges::sort(order, [&](auto x, auto y) {
    return fraction(x) != fraction(y) ? fraction(x) > fraction(y) : x < y;
  });
  for (std::size_t i = 0; i < order.size() && i < rest; ++i)
    ++result[order[i]].share;
  return result;
}

share_plan plan_share(const view& all, const member& self, share_mode mode,
                      std::int64_t gave_us) {
  share_plan plan;
  member_list members;
  for (auto& x : all.members) {
    if (x.id == self.id) {
      members.push_back(&self);
    } else if (are_peers(x, self)) {
      if (x.digest == self.digest)
        plan.held_by_others += x.held;
      if (!is_drained(all, x))
        members.push_back(&x);
    }
  }
  if (position(members, self) == members.size())
    members.push_back(&self);
  plan.members = static_cast<std::uint32_t>(members.size());
  for (auto* x : members)
    plan.epoch = plan.epoch * 1'000'003 + static_cast<std::uint64_t>(x->number);
  // A member that an operator has drained takes no units. That applies even if
  // it sees no other members, whose records may merely have lapsed in an
  // outage.
  if (is_drained(all, self)) {
    --plan.members;
    plan.drained = true;
    plan.limit = 0;
    for (auto* x : members)
      if (mode == share_mode::move && can_receive(*x, self, gave_us))
        plan.surplus += std::min(x->room, self.held - plan.surplus);
    return plan;
  }
  auto portions = divide(self.units, members);
  plan.share = portions[position(members, self)].share;
  plan.epoch = plan.epoch * 1'000'003 + plan.share;
  // A member whose list no other member has gets a limit of at least 1, since
  // members with other units cannot do its work.
  auto is_unique
    = std::ranges::count(members, self.digest, &member::digest) == 1;
  if (mode == share_mode::greedy)
    plan.limit = greedy_limit(members, self, all.now_us);
  else if (plan.members > 1)
    plan.limit = std::max(plan.share, is_unique ? 1u : 0u);
  if (plan.limit >= self.units)
    plan.limit.reset();
  if (mode == share_mode::move)
    plan.surplus = surplus_of(self, members, portions, gave_us);
  return plan;
}

} // namespace leasehold::fleet
