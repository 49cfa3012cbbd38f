// SPDX-License-Identifier: Apache-2.0
//
// Actors that keep one pool, or one election, going for the program.
#pragma once

#include "leasehold/runner.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace leasehold::app {

class logger;
class repeat_filter;

/// Counts the running pools and elections, and other work that the process must
/// wait for. Calls back when the last has ended. Thread-safe.
class activity {
public:
  /// `all_ended` is called in any thread, each time the count drops to zero.
  explicit activity(std::function<void()> all_ended)
    : all_ended_(std::move(all_ended)) {
    // nop
  }

  void begin() {
    ++left_;
  }

  void end(bool success) {
    if (!success)
      ++failed_;
    if (--left_ == 0)
      all_ended_();
  }

  bool any() const {
    return left_ > 0;
  }

  /// Call it when a failed pool or election is restarted.
  void clear_failure() {
    --failed_;
  }

  bool failed() const {
    return failed_ > 0;
  }

private:
  std::function<void()> all_ended_;
  std::atomic<std::size_t> left_{0};
  std::atomic<int> failed_{0};
};

/// The options of a keeper. `log` and `count` outlive it.
struct keeper_options {
  std::string name;
  lease_actor lease;
  logger* log = nullptr;
  /// The count of running work. @pre The caller that spawns the keeper has
  /// called `count->begin()` for it.
  activity* count = nullptr;
  /// Called when the pool or election starts and when it ends. May be null.
  std::function<void(bool is_running)> on_run = {};
};

/// Spawns an actor that runs a pool, and restarts it if it gets work after it
/// has ended. The actor accepts:
/// - replace_work_ids, after a call of `activity::begin`, and remove_work;
/// - stop_pool, which stops the pool if it is running;
/// - an exit message, which acts as stop_mode::stop, and then ends the POOL and
///   the LEASE.
caf::actor spawn_pool_keeper(caf::actor_system& sys, const pool_actor& pool,
                             keeper_options options);

/// Returns the policy that makes a leader actor a candidate again after each
/// term as leader, until it is stopped, or its work retires or fails for good.
/// `log` must outlive the policy.
run_policy election_policy(duration rerun, duration backoff, logger& log,
                           std::shared_ptr<repeat_filter> failures);

/// Spawns an actor that runs `leader`, which uses `election_policy`. The actor
/// accepts stop_pool and an exit message, as that of `spawn_pool_keeper` does.
/// It takes replace_work_ids as a request to restart an election that has
/// failed for good; the sender must first call `activity::begin`.
caf::actor spawn_election_keeper(caf::actor_system& sys,
                                 const leader_actor& leader, duration poll,
                                 keeper_options options);

} // namespace leasehold::app
