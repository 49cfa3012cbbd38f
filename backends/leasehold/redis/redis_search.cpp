// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_search.hpp"

#include "leasehold/redis/redis_poll.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// Visits each address at most once, and gives each the same patience.
class search_round {
public:
  search_round(redis_group_ptr group, duration patience, std::stop_token stop)
    : group_(std::move(group)), settings_(group_->settings),
      patience_(patience), stop_(std::move(stop)) {
    // nop
  }

  std::optional<redis_peer> run(const std::optional<redis_place>& only) {
    if (only) {
      visit(*only, &search_round::accept_any);
      return std::move(found_);
    }
    auto has_sentinels = !settings_.sentinel.empty();
    auto last = group_->believed().primary;
    if (last && !has_sentinels && !group_->is_silent(*last))
      visit(*last, &search_round::try_server);
    // A Sentinel adds those that it knows.
    for (std::size_t next = 0; next < guides_.size();)
      visit(redis_place{guides_[next++]}, has_sentinels
                                            ? &search_round::try_sentinel
                                            : &search_round::try_server);
    try {
      if (auto* vote = is_over() ? nullptr : poll_.decide())
        found_ = poll_.follow(*vote);
    } catch (const redis_obstacle& e) {
      obstacle = e;
    }
    return std::move(found_ ? found_ : replica_);
  }

  /// Whether more patience may help.
  bool has_met_silence() const {
    return has_met_silence_ && obstacle.cause < redis_obstacle::kind::setup;
  }

  /// The one that is most worth reporting.
  redis_obstacle obstacle{redis_obstacle::kind::silence,
                          "the nodes do not agree on a primary yet"};

private:
  using step = void (search_round::*)(redis_peer&);

  bool is_over() const {
    return found_ || stop_.stop_requested();
  }

  void visit(const redis_place& place, step take) {
    if (is_over())
      return;
    try {
      auto all = addresses_of(place);
      std::stable_partition(all.begin(), all.end(), [&](auto& x) {
        return !group_->is_silent(x.numeric);
      });
      auto is_alone = all.size() == 1 && !is_among_several(place);
      for (auto& each : all)
        if (is_one_of(each.numeric, visited_))
          add_name(each);
        else if (!is_over())
          visit_address(each, is_alone ? settings_.timeout : patience_, take);
    } catch (const redis_obstacle& e) {
      note(place, e);
    }
  }

  /// A server that was visited may be a seed under another name.
  void add_name(const redis_address& of) {
    if (auto* x = poll_.at(of.numeric))
      x->names.push_back(of.named);
    for (auto& [numeric, vote] : voters_)
      if (numeric == of.numeric && is_one_of(of.named, settings_.seeds)) {
        vote->guide = of.named;
        accept_if_decisive(*vote);
      }
  }

  void visit_address(const redis_address& to, duration patience, step take) {
    visited_.push_back(to.numeric);
    auto is_silent = false;
    try {
      redis_peer peer{group_, to, patience, stop_};
      (this->*take)(peer);
    } catch (const redis_obstacle& e) {
      is_silent = e.cause == redis_obstacle::kind::silence;
      note(to.named, e);
    }
    has_met_silence_ = has_met_silence_ || is_silent;
    group_->note_silence(to.named, is_silent);
    group_->note_silence(to.numeric, is_silent);
  }

  bool is_among_several(const redis_place& place) const {
    return settings_.seeds != std::vector{place} || group_->has_guides();
  }

  void note(const redis_place& place, const redis_obstacle& met) {
    auto is_primary = group_->believed().primary == place;
    // A dead primary says less than what keeps us from its successor.
    auto blocks
      = group_->has_worked() && met.cause == redis_obstacle::kind::setup;
    std::pair rank{is_primary || blocks, met.cause};
    if (rank < rank_)
      return;
    rank_ = rank;
    auto who = (is_primary ? "the primary " : "") + place.text() + ": ";
    auto is_named = is_among_several(place) || settings_.tls;
    obstacle = {met.cause, (is_named ? who : "") + met.what(), met.also};
  }

  void accept_any(redis_peer& peer) {
    peer.greet_server();
    found_ = std::move(peer);
  }

  void try_sentinel(redis_peer& peer) {
    peer.greet_sentinel();
    auto& vote = add_vote(peer);
    vote.fellows = peer.ask_for_guides();
    for (auto& x : vote.fellows)
      if (!is_one_of(x, guides_))
        guides_.push_back(x);
    // Its word must be newer than the primary's list of replicas.
    for (int i = 0; i < 2 && !is_over(); ++i) {
      vote.said = peer.ask_for_primary();
      visit_primary_of(vote);
    }
  }

  void try_server(redis_peer& peer) {
    peer.greet_server();
    if (!settings_.sentinel.empty()) {
      if (peer.info.is_replica())
        throw redis_obstacle{redis_obstacle::kind::outage,
                             "it is a replica; a failover may be under way"};
      add_claimant(peer);
    } else if (peer.info.is_cluster()) {
      if (settings_.slot_key.empty())
        throw redis_obstacle::mistake(
          "the server is part of a Redis Cluster, where all locks must share a "
          "slot; give all their users a prefix with a hash tag, as in "
          "?layout=locks&prefix={locks}:");
      try_node(peer);
    } else if (settings_.seeds.size() > 1) {
      // Each of them could grant the same lease.
      throw redis_obstacle::mistake(
        "the URL names several hosts, but this one is not part of a cluster; "
        "name only the primary, or its Sentinels with ?sentinel=NAME");
    } else {
      (peer.info.is_replica() ? replica_ : found_) = std::move(peer);
    }
  }

  void try_node(redis_peer& peer) {
    auto& vote = add_vote(peer);
    vote.said = peer.ask_for_primary();
    if (vote.said.primary)
      return visit_primary_of(vote);
    vote.said.primary = peer.address.numeric;
    add_claimant(peer);
    accept_if_decisive(vote);
  }

  redis_vote& add_vote(const redis_peer& guide) {
    poll_.votes.push_back({guide.address.named});
    voters_.emplace_back(guide.address.numeric, &poll_.votes.back());
    return poll_.votes.back();
  }

  void add_claimant(redis_peer& primary) {
    primary.read_identity();
    poll_.add(std::move(primary));
  }

  void visit_primary_of(redis_vote& vote) {
    if (vote.said.primary)
      visit(*vote.said.primary, &search_round::try_server);
    // A node that has not heard of a change yet leads on to the new primary.
    for (auto& next : poll_.votes)
      if (next.guide == vote.said.primary && next.said.primary)
        vote.said.primary = next.said.primary;
    accept_if_decisive(vote);
  }

  void accept_if_decisive(const redis_vote& vote) {
    if (!is_over() && poll_.is_decisive(vote))
      found_ = poll_.follow(vote);
  }

  const redis_group_ptr group_;
  const redis_settings& settings_;
  const duration patience_;
  const std::stop_token stop_;
  std::vector<redis_place> guides_ = group_->guides();
  std::vector<redis_place> visited_;
  redis_poll poll_{*group_};
  /// The numeric address of each vote's guide.
  std::vector<std::pair<redis_place, redis_vote*>> voters_;
  std::optional<redis_peer> found_;
  std::optional<redis_peer> replica_;
  std::pair<bool, redis_obstacle::kind> rank_{};
  bool has_met_silence_ = false;
};

} // namespace

redis_peer find_primary(const redis_group_ptr& group,
                        const std::optional<redis_place>& only,
                        const std::stop_token& stop) {
  using namespace std::chrono_literals;
  auto timeout = group->settings.timeout;
  auto end = limit_clock::now() + timeout;
  auto is_shared = !only && group->has_guides();
  // A frozen server delays the others little, and a slow one is reached later.
  for (auto patience = std::min<duration>(timeout / 4, 400ms);;
       patience = std::min<duration>(patience * 2, 4s)) {
    auto failed = is_shared ? group->turns.await_turn(stop) : std::nullopt;
    if (!failed) {
      auto begun = limit_clock::now();
      search_round round{group, patience, stop};
      auto found = round.run(only);
      if (!found)
        failed = redis_failed_round{round.obstacle, round.has_met_silence()};
      // A round that was cut short says nothing about the servers.
      if (is_shared && !stop.stop_requested())
        group->turns.end_round(begun, failed);
      if (found)
        return std::move(*found);
    }
    if (!failed->has_met_silence || limit_clock::now() >= end)
      throw redis_obstacle{failed->obstacle};
  }
}

} // namespace leasehold::internal
