// SPDX-License-Identifier: Apache-2.0
//
// Actors that keep one pool, or one election, going for the program.
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/messages.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

namespace leasehold::app {

class logger;

/// Counts pools and elections that run, and calls back after the last.
/// Thread-safe.
class activity {
public:
  /// `all_ended` is called in any thread, each time that nothing runs any more.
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

  /// What had failed is tried again.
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

/// What a keeper is built from. Logger and count outlive it.
struct keeper_options {
  std::string name;
  lease_actor lease;
  logger* log = nullptr;
  /// @pre The spawner has called `begin` for it.
  activity* count = nullptr;
  /// Units of a pool that were done for good before.
  std::size_t done = 0;
};

/// Runs a pool, and again if it gets work after it had ended. Takes
///  - add_work, after a call of `activity::begin`, and remove_work,
///  - stop_pool: ends the run, if there is one,
///  - an exit message: the same as stop_mode::stop; ends POOL and LEASE after
///    the run.
caf::actor spawn_pool_keeper(caf::actor_system& sys, pool_actor pool,
                             keeper_options options);

/// Takes part in an election until it is stopped, or the work retires or fails
/// for good. Takes stop_pool, and an exit message as above; also add_work,
/// after a call of `activity::begin`: tries again what had failed for good.
struct election_pauses {
  /// Between two looks at a lease that is held elsewhere.
  duration idle;
  /// After success.
  duration rerun;
  /// After a failure.
  duration backoff;
};

caf::actor spawn_election_keeper(caf::actor_system& sys, leader_actor leader,
                                 election_pauses pauses,
                                 keeper_options options);

} // namespace leasehold::app
