// SPDX-License-Identifier: Apache-2.0
//
// What a simulated process does with its leases: workers that keep state, and
// users of pools, elections, locks and plain leases. All write down what they
// do and believe.
#pragma once

#include "leasehold/lock_actor.hpp"
#include "leasehold/peers.hpp"
#include "leasehold/work.hpp"

#include "simulation/environment.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::proof {

/// What all actors of one process share. Outlives them.
struct site {
  site(environment& where, dice with, duration lease_ttl)
    : outside(where), luck(with), ttl(lease_ttl) {
    // nop
  }

  environment& outside;
  dice luck;
  duration ttl;

  /// Its number in the environment.
  std::size_t me = 0;

  /// The end of a window on the clock of the history.
  std::function<instant(const lease_window&)> end_of;

  /// If set, workers have backlogs, and call it in handlers that take time.
  std::function<void(duration)> take_time;

  /// Of its workers, by work ID and fencing token.
  std::map<std::pair<std::string, std::int64_t>, std::stop_token> stop_tokens;

  /// Units of work that its pool will not run again.
  std::set<std::string> done;

  /// The unit that is out of its pool for a while, if there is one.
  std::string away;

  /// Users that have not ended.
  std::size_t users = 0;
  bool stopping = false;
  /// What its actors still do on their way out does not count.
  bool is_dead = false;

  /// Whoever does not end by itself in a crash.
  std::vector<caf::actor_addr> owned;

  void own(caf::actor_addr whom) {
    if (owned.size() > 100)
      std::erase_if(owned, [](auto& x) {
        return !caf::actor_cast<caf::strong_actor_ptr>(x);
      });
    owned.push_back(std::move(whom));
  }

  void note(mark_kind kind, const token& tok, instant until = 0) {
    outside.note(kind, me, tok.work_id(), tok.number(), until);
  }

  /// Notes what the holder believes at this moment.
  void note_window(const token& tok, const lease_window& x) {
    if (x.held())
      note(mark_kind::held, tok, end_of(x));
  }

  /// A pause that suits the ttl.
  duration pause(double least, double most) {
    auto whole = static_cast<double>(ttl.count());
    return duration{luck.between(static_cast<std::int64_t>(whole * least),
                                 static_cast<std::int64_t>(whole * most))};
  }

  exit_mode some_exit() {
    return luck.chance(0.5) ? exit_mode::finished : exit_mode::abandoned;
  }
};

/// What a scene adds to one place. It serves each process that starts there.
class node_program {
public:
  virtual ~node_program() = default;

  virtual peers_ptr open_peers(caf::actor_system&, site&) {
    return nullptr;
  }

  /// Actors that count as users.
  virtual std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                              const lease_actor& lease)
    = 0;

  virtual void on_death() {
    // nop
  }
};

/// Work that takes steps, stores them, and ends in all the ways that there are.
worker_factory simulated_work(site& at);

// Each ends after the message "stop", when nothing of it is left.

/// Runs a pool of these units; before `calm` some of them go and return.
caf::actor spawn_pool_user(caf::actor_system& sys, site& at, pool_actor pool,
                           std::vector<std::string> units, ticks calm);

caf::actor spawn_candidate(caf::actor_system& sys, site& at,
                           leader_actor leader, std::string name);

caf::actor spawn_lock_user(caf::actor_system& sys, site& at, lock_actor lock);

caf::actor spawn_lease_user(caf::actor_system& sys, site& at, lease_actor lease,
                            std::string work_id);

} // namespace leasehold::proof
