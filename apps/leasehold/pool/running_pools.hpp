// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/observer.hpp"
#include "leasehold/pool/keeper.hpp"
#include "leasehold/pool/listed_work.hpp"
#include "leasehold/pool/live_settings.hpp"
#include "leasehold/worker/child_worker.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::backend {

class store_source;

} // namespace leasehold::backend

namespace leasehold::app {

class held_leases;
class logger;
class monitor;
class outage_log;

/// What running pools use; all of it outlives them.
struct surroundings {
  const backend::store_source& source;
  process::supervisor& children;
  const process::runtime_folder& folder;
  /// The greatest that any pool had at start.
  std::size_t max_state_bytes;
  held_leases& held;
  outage_log& outages;
  monitor& watch;
  logger& log;
  /// Nothing runs any more. Called in any thread, maybe more than once.
  std::function<void()> ended;
  /// `take_lists` has something to do. Called in any thread.
  std::function<void()> listed;
};

/// What a reload has changed.
struct changes {
  std::size_t added = 0;
  std::size_t removed = 0;
  std::size_t revived = 0;
};

/// All actors of `leasehold pool`: pools, elections, and what they share. Ends
/// them in the right order. Belongs to one thread.
class running_pools {
public:
  /// @param settings As they were at start; outlives the object.
  running_pools(const config::file& settings, surroundings own);

  running_pools(const running_pools&) = delete;
  running_pools& operator=(const running_pools&) = delete;

  ~running_pools();

  void start();

  void stop(bool now);

  /// Takes over what may change while we run.
  changes apply(const config::file& fresh);

  /// Takes over what commands have listed since the last call.
  void take_lists();

  bool running() const {
    return going_.any();
  }

  bool failed() const {
    return going_.failed();
  }

  caf::actor_system& system() {
    return *sys_;
  }

  const backend_actor& store() const {
    return store_;
  }

private:
  using program_config
    = config_base<caf::id_block::leasehold, caf::id_block::leasehold_app>;

  struct member {
    std::string name;
    live_settings_ptr settings;
    caf::actor keeper;
    pool_observer_ptr watcher;
    /// Units that were done for good before we came, which POOL does not have.
    std::set<std::string> done;
  };

  using members = std::vector<member>;

  static member* find(members& all, const std::string& name);

  void begin_sweeps(const config::sweep_options& x);

  lease_actor add_lease(const config::pool& x, const std::string& label,
                        lease_observer_ptr watcher);

  void add_pool(const config::pool& x);

  void add_election(const config::pool& x);

  /// Warns if an option counts only after a restart.
  void compare(const config::option& decl, const std::string& name,
               const std::string& running, const std::string& fresh);

  /// Its next run has the new options, as far as they may change.
  void take_over(member& known, const config::pool& fresh,
                 std::string_view group);

  void change(member& known, const config::pool& fresh, changes& done);

  /// `dead`: given up, and to be tried again if they are still wanted.
  void change_work(member& known, const std::vector<std::string>& old,
                   const std::vector<std::string>& fresh,
                   const std::vector<std::string>& dead, changes& done);

  /// Takes out what is done for good, which is then told to `watcher`: a claim
  /// would make the record look used, and sweeps would leave it.
  std::set<std::string> take_done(std::vector<std::string>& work_ids,
                                  pool_observer& watcher);

  /// Those that this process has given up.
  std::vector<std::string> dead_units(const std::string& pool) const;

  void take_list(const config::pool& settings,
                 std::vector<std::string> work_ids);

  /// Removes what others here work on, and says so.
  void drop_foreign(const std::string& pool,
                    std::vector<std::string>& work_ids);

  template <class F>
  void remove_others(members& all, const std::vector<config::pool>& wanted,
                     changes& done, F forget);

  const config::file& settings_;
  surroundings own_;
  going going_;
  listed_work lists_;
  /// Units that a command lists but another pool has, by pool.
  std::map<std::string, std::vector<std::string>> foreign_;
  /// Pools of which all units were done for good, with these.
  std::map<std::string, std::vector<std::string>> done_;
  /// Not before that does `take_done` ask a store that was silent.
  std::chrono::steady_clock::time_point next_look_{};
  program_config cfg_;
  std::unique_ptr<caf::actor_system> sys_;
  backend_actor store_;
  vacuum_actor vacuum_;
  members pools_;
  members elections_;
};

} // namespace leasehold::app
