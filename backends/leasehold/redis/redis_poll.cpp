// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_poll.hpp"

#include <algorithm>
#include <set>

namespace leasehold::internal {

namespace {

[[noreturn]] void withhold_belief(const std::string& why) {
  throw redis_obstacle{redis_obstacle::kind::outage, why};
}

} // namespace

redis_poll::redis_poll(redis_group& group) : group_(group) {
  // nop
}

void redis_poll::add(redis_peer primary) {
  auto address = primary.address;
  auto same = std::ranges::find_if(claimants_, [&](auto& x) {
    return !primary.info["run_id"].empty()
           && x.peer.info["run_id"] == primary.info["run_id"];
  });
  if (same == claimants_.end())
    same = claimants_.insert(same, redis_claimant{std::move(primary)});
  same->names.insert(same->names.end(), {address.named, address.numeric});
}

redis_claimant* redis_poll::at(const std::optional<redis_place>& place) {
  auto pos = std::ranges::find_if(
    claimants_, [&](auto& x) { return is_one_of(place, x.names); });
  return pos == claimants_.end() ? nullptr : &*pos;
}

bool redis_poll::is_same_store(const redis_claimant& x,
                               const redis_claimant* y) const {
  if (settings_.sentinel.empty())
    return y == &x;
  // Within one store, the epochs of the Sentinels decide.
  return y == nullptr || x.peer.identity == y->peer.identity;
}

redis_poll::tally redis_poll::count(const redis_claimant& x) {
  tally result;
  std::set<std::string> counted;
  for (auto& vote : votes) {
    if (!vote.said.primary)
      continue;
    auto is_for = is_same_store(x, at(vote.said.primary));
    result.all_for += is_for ? 1 : 0;
    if (is_one_of(vote.guide, settings_.seeds)
        && counted.insert(vote.guide.text()).second)
      ++(is_for ? result.seeds_for : result.seeds_against);
  }
  return result;
}

bool redis_poll::has_changed(const redis_claimant& x) const {
  return !identity_.empty() && x.peer.identity.value_or(identity_) != identity_;
}

bool redis_poll::is_ours(const redis_claimant& x) {
  auto is_known = [this](auto& y) {
    return !identity_.empty() && y.peer.identity == identity_;
  };
  if (std::ranges::any_of(claimants_, is_known))
    return is_known(x);
  auto got = count(x);
  // The store was emptied or replaced, and new processes go there too.
  if (has_changed(x))
    return got.seeds_for * 2 > settings_.seeds.size()
           && got.all_for * 2 > votes.size();
  return got.seeds_for > got.seeds_against
         || (got.seeds_against == 0 && got.all_for * 2 > votes.size());
}

bool redis_poll::is_decisive(const redis_vote& vote) {
  auto* x = at(vote.said.primary);
  if (x == nullptr || has_changed(*x))
    return false;
  // A replica that is missing may have been promoted by any one Sentinel.
  if (!settings_.sentinel.empty()
      && (std::ssize(x->peer.info.replicas())
            < std::max<std::int64_t>(vote.said.replicas, 1)
          || group_.believed().primary != vote.said.primary))
    return false;
  return (!identity_.empty() && x->peer.identity)
         || count(*x).seeds_for * 2 > settings_.seeds.size();
}

const redis_vote* redis_poll::decide() {
  auto rank_of = [this](const redis_vote& x) {
    return std::tuple{x.said.epoch, x.said.is_promoting,
                      at(x.said.primary) != nullptr};
  };
  const redis_vote* best = nullptr;
  std::vector<std::string> words;
  for (auto& vote : votes) {
    if (!vote.said.primary)
      continue;
    words.push_back(vote.guide.text() + " names " + vote.said.primary->text());
    auto* x = at(vote.said.primary);
    if ((x == nullptr || is_ours(*x))
        && (best == nullptr || rank_of(*best) < rank_of(vote)))
      best = &vote;
  }
  if (best == nullptr && !words.empty())
    withhold_belief(
      "the hosts do not agree on a primary with our data (" + join(words)
      + "); if that lasts, remove those of another group from the URL");
  auto* found = best != nullptr ? at(best->said.primary) : nullptr;
  if (found == nullptr)
    return nullptr;
  if (best->said.is_promoting && settings_.replicas > 0)
    withhold_belief("a failover is under way");
  // That is how an old primary looks which has just been started again.
  if (best->said.replicas > 0 && found->peer.info.replicas().empty()
      && words.size() * 2 < settings_.seeds.size())
    withhold_belief("too few Sentinels answer to tell whether a primary "
                    "without replicas is the current one ("
                    + join(words) + "); start the others");
  return best;
}

redis_peer redis_poll::follow(const redis_vote& vote) {
  auto& chosen = *at(vote.said.primary);
  for (auto& x : claimants_)
    for (auto& name : x.names)
      group_.note_stranger(name, x.peer.identity && chosen.peer.identity
                                   && x.peer.identity != chosen.peer.identity);
  if (settings_.sentinel.empty()) {
    group_.note_guides(chosen.peer.ask_for_guides());
  } else {
    if (auto& place = vote.said.primary;
        place && group_.note_primary(*place, vote.said.epoch) != place)
      withhold_belief("the Sentinels that answer have missed a failover");
    group_.note_guides(vote.fellows);
  }
  if (chosen.peer.identity)
    group_.note_identity(*chosen.peer.identity);
  return std::move(chosen.peer);
}

} // namespace leasehold::internal
