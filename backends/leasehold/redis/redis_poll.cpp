// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_poll.hpp"

#include <algorithm>
#include <set>

namespace leasehold::internal {

namespace {

[[noreturn]] void throw_undecided(const std::string& why) {
  throw redis_connect_error{redis_connect_error::kind::outage, why};
}

} // namespace

redis_poll::redis_poll(redis_group& group) : group_(group) {
  // nop
}

void redis_poll::add(redis_peer primary) {
  auto address = primary.address;
  auto same = std::ranges::find_if(candidates_, [&](auto& x) {
    return !primary.info["run_id"].empty()
           && x.peer.info["run_id"] == primary.info["run_id"];
  });
  if (same == candidates_.end())
    same = candidates_.insert(same, redis_candidate{std::move(primary)});
  same->names.insert(same->names.end(), {address.named, address.numeric});
}

redis_candidate* redis_poll::at(const std::optional<redis_endpoint>& endpoint) {
  auto pos = std::ranges::find_if(
    candidates_, [&](auto& x) { return is_one_of(endpoint, x.names); });
  return pos == candidates_.end() ? nullptr : &*pos;
}

bool redis_poll::is_same_store(const redis_candidate& x,
                               const redis_candidate* y) const {
  if (settings_.sentinel.empty())
    return y == &x;
  // With Sentinels, two servers belong to the same store if they have the same
  // identity (the store's random name). `decide` then picks the primary among
  // them by the Sentinels' epochs.
  return y == nullptr || x.peer.identity == y->peer.identity;
}

redis_poll::tally redis_poll::count(const redis_candidate& x) {
  tally result;
  std::set<std::string> counted;
  for (auto& vote : votes) {
    if (!vote.said.primary)
      continue;
    auto is_for = is_same_store(x, at(vote.said.primary));
    result.all_for += is_for ? 1 : 0;
    if (is_one_of(vote.discovery_node, settings_.seeds)
        && counted.insert(vote.discovery_node.text()).second)
      ++(is_for ? result.seeds_for : result.seeds_against);
  }
  return result;
}

bool redis_poll::has_changed(const redis_candidate& x) const {
  return !identity_.empty() && x.peer.identity.value_or(identity_) != identity_;
}

bool redis_poll::is_ours(const redis_candidate& x) {
  auto is_known = [this](auto& y) {
    return !identity_.empty() && y.peer.identity == identity_;
  };
  if (std::ranges::any_of(candidates_, is_known))
    return is_known(x);
  auto got = count(x);
  // If the server `x` has another store identity (a random name) than before,
  // the store may have been emptied or replaced. We then accept `x` only if a
  // majority of the URL's hosts and a majority of all nodes that were asked
  // name its store, because new processes will then choose it too.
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
  // One Sentinel's answer is not enough if the primary has no replicas, or
  // fewer than this Sentinel reports, because another Sentinel may have
  // promoted a missing one. Nor is it enough if the group currently takes
  // another server for the primary.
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
    words.push_back(vote.discovery_node.text() + " names "
                    + vote.said.primary->text());
    auto* x = at(vote.said.primary);
    if ((x == nullptr || is_ours(*x))
        && (best == nullptr || rank_of(*best) < rank_of(vote)))
      best = &vote;
  }
  if (best == nullptr && !words.empty())
    throw_undecided(
      "the hosts do not agree on a primary with our data (" + join(words)
      + "); if that lasts, remove those of another group from the URL");
  auto* found = best != nullptr ? at(best->said.primary) : nullptr;
  if (found == nullptr)
    return nullptr;
  if (best->said.is_promoting && settings_.replicas > 0)
    throw_undecided("a failover is under way");
  // A primary without the replicas that the Sentinel reports may be an old
  // primary that has just been restarted. It is trusted only if at least half
  // as many Sentinels have answered as the URL names.
  if (best->said.replicas > 0 && found->peer.info.replicas().empty()
      && words.size() * 2 < settings_.seeds.size())
    throw_undecided("too few Sentinels answer to tell whether a primary "
                    "without replicas is the current one ("
                    + join(words) + "); start the others");
  return best;
}

redis_peer redis_poll::follow(const redis_vote& vote) {
  auto& chosen = *at(vote.said.primary);
  for (auto& x : candidates_)
    for (auto& name : x.names)
      group_.note_foreign(name, x.peer.identity && chosen.peer.identity
                                  && x.peer.identity != chosen.peer.identity);
  if (settings_.sentinel.empty()) {
    group_.note_discovery_nodes(chosen.peer.ask_for_discovery_nodes());
  } else {
    if (auto& endpoint = vote.said.primary;
        endpoint && group_.note_primary(*endpoint, vote.said.epoch) != endpoint)
      throw_undecided("the Sentinels that answer have missed a failover");
    group_.note_discovery_nodes(vote.other_sentinels);
  }
  if (chosen.peer.identity)
    group_.note_identity(*chosen.peer.identity);
  return std::move(chosen.peer);
}

} // namespace leasehold::internal
