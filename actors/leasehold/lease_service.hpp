// SPDX-License-Identifier: Apache-2.0
//
// Runs the pools, elections and entities of a process, and stops them in order:
//
//   lease_service service{sys};
//   service.add_pool(billing, read_regions);
//   service.add_election("reminders", reminders);
//   return service.run();
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/open_lease.hpp"
#include "leasehold/pool.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace leasehold {

/// The options of a lease_service. Those of a lease_config override them.
struct lease_service_options {
  /// The store's URL. Empty means the variable LEASEHOLD_STORE.
  std::string url{};

  /// The default holder ID is HOST:PID:RANDOM.
  lease_options lease{};

  /// Stands in for each `observer` that the LEASE or a part leaves null. Null
  /// means log_events().
  event_stream_ptr observer{};

  /// As for open_lease.
  std::optional<backend::schema_policy> schema{};
};

/// The *parts* of a process: its pools, elections and entities. A part whose
/// options name no LEASE gets that of the service.
///
/// If the store is down at the start, the service waits for it. After any other
/// error in the set-up it writes the reason to standard error, and runs
/// nothing.
///
/// Thread-safe. The calls may block, so do not make them in an actor. The
/// service must not outlive its actor system.
class lease_service {
public:
  /// Returns all units that a pool should have.
  using unit_source = std::function<std::vector<std::string>()>;

  /// Inline, so that only programs that use it have to link a store.
  explicit lease_service(caf::actor_system& sys,
                         lease_service_options options = {})
    : lease_service(sys, std::move(options), internal::prepare_planned) {
    // nop
  }

  lease_service(const lease_service&) = delete;
  lease_service& operator=(const lease_service&) = delete;

  /// Calls `stop`.
  ~lease_service();

  /// The service's LEASE. The first call opens the store. Null after an error.
  lease_actor lease();

  /// Adds a POOL, which begins when the service starts. Null after an error.
  ///
  /// If `list` is set, it replaces `options.work_ids`, and the pool outlives
  /// its units. It is called on a thread of its own, with the pause `every`
  /// between calls; zero or less means 1 s. If it throws, names an invalid work
  /// ID or takes over a minute, the pool keeps its units, and that is logged
  /// and published as a problem of the member. The pool begins with the first
  /// good list. A pool with due times also calls `list` at each of them, and
  /// runs nothing for that time until the call has succeeded.
  ///
  /// It is an error if the pools of a service run after each other in a cycle,
  /// or after one that has a `rerun` or `only_triggered`, and no due times.
  pool_actor add_pool(pool_options options, unit_source list = {},
                      duration every = std::chrono::seconds{1});

  /// Makes this process a candidate in the election `name`, from the start of
  /// the service. Without a `policy.repeat`, it competes again after each term
  /// and a pause of `backoff`, at least 1 s, until its work retires or fails
  /// for good. After two failed terms in a row it pauses for at least 3 s, so
  /// that a standby takes over.
  void add_election(std::string name, leader_options options);

  /// Spawns the REGION of a type, which begins at once. Null after an error.
  region_actor add_entities(entity_options options);

  /// Does the work of a `main` function: starts the service, waits for a signal
  /// or the end of all parts, and returns the result of `stop`. It handles
  /// signals as pool_main does.
  [[nodiscard]] int run();

  /// Starts the service in the background, and handles no signal.
  void start();

  /// False once an error or `stop` has ended the service, or all its parts have
  /// ended by themselves. Never blocks.
  bool is_running() const;

  /// Stops pools and elections, then the entities that their workers may call,
  /// and then the LEASE. Returns when the leases are released and no `list`
  /// runs any more. With stop_mode::now it skips the grace period, also that of
  /// a stop that is under way; `drain` counts as `stop`. A service does not
  /// start again. In a `list` it only asks for the stop, and returns at once.
  ///
  /// Returns the exit code: 1 after an error, a dead unit or election, work
  /// that did not stop, or stop_mode::now; otherwise 0. A dead unit that had
  /// failed for good in another process before counts only if all parts have
  /// ended by themselves.
  int stop(stop_mode how = stop_mode::stop);

private:
  class impl;

  using preparer = internal::prepared_store (*)(const internal::lease_plan&);

  lease_service(caf::actor_system& sys, lease_service_options options,
                preparer prepare);

  std::shared_ptr<impl> impl_;
};

} // namespace leasehold
