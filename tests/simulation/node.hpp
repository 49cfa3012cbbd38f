// SPDX-License-Identifier: Apache-2.0
//
// One simulated process: real LEASE, RENEWAL, POOL, SLOT, RUNNER, LEADER and
// LOCK actors in an actor system of their own, with clocks of their own.
#pragma once

#include "leasehold/fleet/options.hpp"

#include "simulation/environment.hpp"
#include "simulation/ledger.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::proof {

class node_program;

/// What a process does, and how its clocks run.
struct node_plan {
  std::string holder_id;
  /// If set, a process with a new name has a default holder ID of this host.
  std::string host;
  duration ttl{0};
  std::uint64_t seed = 0;

  /// How fast its clocks run.
  double rate = 1;

  std::vector<std::string> units;
  std::uint32_t max_held = 0;
  duration idle{0};
  duration rerun{0};
  duration backoff{0};
  duration grace{0};

  /// From then on no unit leaves the pool.
  ticks calm = 0;

  std::vector<std::string> elections;
  std::vector<std::string> locks;
  std::vector<std::string> by_hand;

  /// If it is not enabled, the process acts like one of a version without
  /// fleets: it ignores wishes and is no member.
  leasehold::fleet::options fleet{.enabled = false};

  /// Whether workers have backlogs and, before `calm`, slow handlers.
  bool has_load = false;

  /// If set, work is steady and writes its runs into this.
  ledger* book = nullptr;

  /// Whether cron starts a job each night, and how late its wall clock is.
  bool has_cron = false;
  ticks cron_delay = 0;

  /// Whether a RUNNER takes the store's time for that of its machine, which is
  /// otherwise the real time.
  bool has_clock_of_store = false;

  /// May be null.
  std::shared_ptr<node_program> program;
};

class node {
public:
  virtual ~node() = default;

  /// Whether an actor has a message to handle.
  virtual bool can_run() = 0;

  /// Handles one message; `pick` says whose.
  virtual void step(std::uint64_t pick) = 0;

  /// When the next timer is due, if the process stays awake.
  virtual ticks next_timer() = 0;

  /// Fires the timers that are due.
  virtual void fire_timers() = 0;

  /// It was suspended for so long: only its window clock went on.
  virtual void slept(ticks time) = 0;

  /// Its scheduler runs nothing for so long, or until it is told to stop.
  virtual void occupy(ticks time) = 0;

  /// Asks it to end in good order.
  virtual void stop() = 0;

  /// How long that may take.
  virtual ticks stop_limit() const = 0;

  /// Whether nothing of it is left.
  virtual bool ended() = 0;

  /// The units of work that it will work on whenever they are free.
  virtual std::vector<std::string> wants() const = 0;

  /// Dies on the spot. Returns how many actors could not be ended: none.
  virtual std::size_t crash() = 0;
};

/// Whether `occupy` has an effect, which depends on the version of CAF.
bool can_starve();

/// Starts a process at `place`. `name` is for the history.
std::unique_ptr<node> start_node(environment& outside, std::size_t place,
                                 std::string name, node_plan plan);

} // namespace leasehold::proof
