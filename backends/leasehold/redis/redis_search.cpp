// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_search.hpp"

#include "leasehold/redis/redis_poll.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// One pass of the search for the primary. It visits each address at most once,
/// and gives each the same time limit.
class search_round {
public:
  search_round(redis_group_ptr group, duration wait_limit, std::stop_token stop)
    : group_(std::move(group)), settings_(group_->settings),
      wait_limit_(wait_limit), stop_(std::move(stop)) {
    // nop
  }

  std::optional<redis_peer> run(const std::optional<redis_endpoint>& only) {
    if (only) {
      visit(*only, &search_round::accept_any);
      return std::move(found_);
    }
    auto has_sentinels = !settings_.sentinel.empty();
    auto last = group_->believed().primary;
    if (last && !has_sentinels && !group_->is_silent(*last))
      visit(*last, &search_round::try_server);
    // The list grows during the loop, because each Sentinel adds the others
    // that it knows.
    for (std::size_t next = 0; next < discovery_nodes_.size();)
      visit(redis_endpoint{discovery_nodes_[next++]},
            has_sentinels ? &search_round::try_sentinel
                          : &search_round::try_server);
    try {
      if (auto* vote = is_over() ? nullptr : poll_.decide())
        found_ = poll_.follow(*vote);
    } catch (const redis_connect_error& e) {
      worst_ = e;
    }
    return std::move(found_ ? found_ : replica_);
  }

  /// The error that is most worth reporting. In an outage, it also says what
  /// the other servers have said.
  redis_failed_round as_failure() const {
    if (worst_.cause > redis_connect_error::kind::outage)
      return {worst_};
    std::string text = worst_.what();
    for (const auto& x : failures_)
      if (!text.contains(x))
        text.append("; ").append(x);
    return {{worst_.cause, text, worst_.also}, has_timed_out_};
  }

private:
  using step = void (search_round::*)(redis_peer&);

  bool is_over() const {
    return found_ || stop_.stop_requested();
  }

  void visit(const redis_endpoint& endpoint, step take) {
    if (is_over())
      return;
    try {
      auto all = addresses_of(endpoint);
      std::ranges::stable_partition(
        all, [&](auto& x) { return !group_->is_silent(x.numeric); });
      auto is_alone = all.size() == 1 && !is_among_several(endpoint);
      for (auto& each : all)
        if (is_one_of(each.numeric, visited_))
          add_name(each);
        else if (!is_over())
          visit_address(each, is_alone ? settings_.timeout : wait_limit_, take);
    } catch (const redis_connect_error& e) {
      note(endpoint, e);
    }
  }

  /// Records another name for an address that was already visited. If that name
  /// is a host of the URL, the node's answer about the primary is credited to
  /// it, because the answers of the URL's hosts count for more.
  void add_name(const redis_address& of) {
    if (auto* x = poll_.at(of.numeric))
      x->names.push_back(of.named);
    for (auto& [numeric, vote] : voters_)
      if (numeric == of.numeric && is_one_of(of.named, settings_.seeds)) {
        vote->discovery_node = of.named;
        accept_if_decisive(*vote);
      }
  }

  void visit_address(const redis_address& to, duration wait_limit, step take) {
    visited_.push_back(to.numeric);
    auto is_silent = false;
    try {
      redis_peer peer{group_, to, wait_limit, stop_};
      (this->*take)(peer);
    } catch (const redis_connect_error& e) {
      is_silent = e.cause == redis_connect_error::kind::silence;
      note(to.named, e);
    }
    has_timed_out_ = has_timed_out_ || is_silent;
    group_->note_silence(to.named, is_silent);
    group_->note_silence(to.numeric, is_silent);
  }

  bool is_among_several(const redis_endpoint& endpoint) const {
    return settings_.seeds != std::vector{endpoint}
           || group_->has_discovery_nodes();
  }

  void note(const redis_endpoint& endpoint, const redis_connect_error& met) {
    auto is_primary = group_->believed().primary == endpoint;
    // A setup error that keeps us from the new primary is more worth reporting
    // than the outage of the old one.
    auto blocks
      = group_->has_worked() && met.cause == redis_connect_error::kind::setup;
    std::pair rank{is_primary || blocks, met.cause};
    auto who = (is_primary ? "the primary " : "") + endpoint.text() + ": ";
    auto is_named = is_among_several(endpoint) || settings_.tls;
    failures_.push_back((is_named ? who : "") + met.what());
    if (rank < rank_)
      return;
    rank_ = rank;
    worst_ = {met.cause, failures_.back(), met.also};
  }

  void accept_any(redis_peer& peer) {
    peer.greet_server();
    found_ = std::move(peer);
  }

  void try_sentinel(redis_peer& peer) {
    peer.greet_sentinel();
    auto& vote = add_vote(peer);
    vote.other_sentinels = peer.ask_for_discovery_nodes();
    for (auto& x : vote.other_sentinels)
      if (!is_one_of(x, discovery_nodes_))
        discovery_nodes_.push_back(x);
    // Asks the Sentinel a second time after visiting the primary, so that its
    // answer is newer than the list of replicas that the primary gave us.
    for (int i = 0; i < 2 && !is_over(); ++i) {
      vote.said = peer.ask_for_primary();
      visit_primary_of(vote);
    }
  }

  void try_server(redis_peer& peer) {
    peer.greet_server();
    if (!settings_.sentinel.empty()) {
      if (peer.info.is_replica())
        throw redis_connect_error{
          redis_connect_error::kind::outage,
          "it is a replica; a failover may be under way"};
      add_candidate(peer);
    } else if (peer.info.is_cluster()) {
      if (settings_.slot_key.empty())
        throw redis_connect_error::mistake(
          "the server is part of a Redis Cluster, where all locks must share a "
          "slot; give all their users a prefix with a hash tag, as in "
          "?layout=locks&prefix={locks}:");
      // A server that has only now become a cluster gets another refusal.
      if (!settings_.has_replica_choice && !group_->has_worked())
        throw redis_connect_error::mistake(
          std::string{"the server is part of a Redis Cluster, but the URL does "
                      "not say how many replicas must confirm a write; "}
          + replica_choices);
      try_node(peer);
    } else if (settings_.seeds.size() > 1) {
      // Independent servers could each grant the same lease.
      throw redis_connect_error::mistake(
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
    add_candidate(peer);
    accept_if_decisive(vote);
  }

  redis_vote& add_vote(const redis_peer& discovery_node) {
    poll_.votes.push_back({discovery_node.address.named});
    voters_.emplace_back(discovery_node.address.numeric, &poll_.votes.back());
    return poll_.votes.back();
  }

  void add_candidate(redis_peer& primary) {
    primary.read_identity();
    poll_.add(std::move(primary));
  }

  void visit_primary_of(redis_vote& vote) {
    if (vote.said.primary)
      visit(*vote.said.primary, &search_round::try_server);
    // The named node may itself point to a newer primary, of which this voter
    // has not heard yet.
    for (auto& next : poll_.votes)
      if (next.discovery_node == vote.said.primary && next.said.primary)
        vote.said.primary = next.said.primary;
    accept_if_decisive(vote);
  }

  void accept_if_decisive(const redis_vote& vote) {
    if (!is_over() && poll_.is_decisive(vote))
      found_ = poll_.follow(vote);
  }

  const redis_group_ptr group_;
  const redis_settings& settings_;
  const duration wait_limit_;
  const std::stop_token stop_;
  std::vector<redis_endpoint> discovery_nodes_ = group_->discovery_nodes();
  std::vector<redis_endpoint> visited_;
  std::vector<std::string> failures_;
  redis_poll poll_{*group_};
  /// Each vote, with the numeric address of the node that cast it.
  std::vector<std::pair<redis_endpoint, redis_vote*>> voters_;
  std::optional<redis_peer> found_;
  std::optional<redis_peer> replica_;
  /// Of the errors in this round, the one that is most worth reporting.
  redis_connect_error worst_{redis_connect_error::kind::silence,
                             "the nodes do not agree on a primary yet"};
  std::pair<bool, redis_connect_error::kind> rank_{};
  bool has_timed_out_ = false;
};

} // namespace

redis_peer find_primary(const redis_group_ptr& group,
                        const std::optional<redis_endpoint>& only,
                        const std::stop_token& stop) {
  using namespace std::chrono_literals;
  auto timeout = group->settings.timeout;
  auto end = limit_clock::now() + timeout;
  auto is_shared = !only && group->has_discovery_nodes();
  // The time limit starts short and doubles with each round. So a frozen server
  // delays the search little, and a slow one is still reached.
  for (auto wait_limit = std::min<duration>(timeout / 4, 400ms);;
       wait_limit = std::min<duration>(wait_limit * 2, 4s)) {
    auto failed = is_shared ? group->turns.await_turn(stop) : std::nullopt;
    if (!failed) {
      auto begun = limit_clock::now();
      search_round round{group, wait_limit, stop};
      auto found = round.run(only);
      if (!found)
        failed = round.as_failure();
      // A round that was cut short says nothing about the servers.
      if (is_shared && !stop.stop_requested())
        group->turns.end_round(begun, failed);
      if (found)
        return std::move(*found);
    }
    if (!failed->has_timed_out || limit_clock::now() >= end)
      throw redis_connect_error{failed->connect_error};
  }
}

} // namespace leasehold::internal
