// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/daemon/context.hpp"
#include "leasehold/daemon/fleet_watch.hpp"
#include "leasehold/daemon/listed_work.hpp"
#include "leasehold/daemon/live_settings.hpp"
#include "leasehold/daemon/part.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/metrics/status.hpp"

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

/// What a reload has changed.
struct changes {
  std::size_t added = 0;
  std::size_t removed = 0;
  std::size_t revived = 0;
};

/// The longest that a stop lets a run of this pool go on.
duration longest_finish(const config::pool& x);

/// All actors of `leasehold pool`: pools, elections, and what they share. Ends
/// them in the right order. Belongs to one thread.
class running_pools {
public:
  /// @param settings As they were at start; outlives the object.
  running_pools(const config::file& settings, pool_context context);

  ~running_pools();

  void start();

  /// Stops all pools and elections after a signal.
  void stop(bool now);

  /// Stops the pools, which stay members when their work is done.
  void leave();

  /// Nobody waits for releases any more, so no later log line may say so.
  void end_waits();

  /// Applies a reloaded configuration.
  changes apply(const config::file& fresh);

  /// Drops the parts that have left, and starts or stops the stand-in.
  void apply_updates();

  /// Whether anything runs or is awaited that keeps the process from ending.
  bool has_work() const;

  /// Whether all has ended after `stop` or `leave`.
  bool is_over() const;

  bool failed() const;

  caf::actor_system& system() {
    return *sys_;
  }

  const backend_actor& store() const {
    return store_;
  }

private:
  using program_config = internal::config_base<caf::id_block::leasehold,
                                               caf::id_block::leasehold_app>;

  struct member {
    std::string name;
    live_settings_ptr settings;
    part_ptr actor;
    /// Whether the pool has run any unit. Null for an election.
    std::shared_ptr<std::atomic<bool>> has_run{};
  };

  using members = std::vector<member>;

  static member* find(members& all, const std::string& name);

  /// The pools and elections, without those in `leaving_`.
  std::vector<part*> parts() const;

  /// Stops a part that is no longer wanted. The process waits for its end.
  void dismiss(part_ptr x);

  void start_stand_in();

  void begin_sweeps(const config::sweep_options& x);

  lease_actor add_lease(const config::pool& x, event_stream_ptr observer);

  void add_pool(const config::pool& x);

  void add_election(const config::pool& x);

  /// The units in `dead` are retried if they are still in `fresh`.
  void change_work(member& known, const std::vector<std::string>& old,
                   const std::vector<std::string>& fresh,
                   const std::vector<std::string>& dead, changes& done,
                   std::int64_t due_us = 0);

  std::vector<std::string> units_in(const std::string& pool,
                                    shown_phase phase) const;

  /// Drops a pool that has found all its units retired, so that a reload reads
  /// their records again.
  void drop_if_done(const std::string& pool);

  void take_list(const config::pool& settings, unit_listing list);

  /// Removes and reports the units that belong to another pool or election.
  void drop_foreign(const std::string& pool,
                    std::vector<std::string>& work_ids);

  /// Has the pools that `fresh` lacks record the removal of their units.
  void empty_dropped_pools(const config::file& fresh);

  template <class F>
  void remove_others(members& all, const std::vector<config::pool>& wanted,
                     changes& done, F forget);

  const config::file& settings_;
  pool_context context_;
  /// How many `on-failure` commands run or wait.
  std::atomic<std::size_t> alerts_{0};
  listed_work lists_{context_,
                     std::bind_front(&running_pools::take_list, this)};
  /// Units that a command lists but another pool has, by pool.
  std::map<std::string, std::vector<std::string>> foreign_;
  fleet_watch fleet_{context_, settings_.store};
  std::mutex waits_mtx_;
  bool awaits_releases_ = true;
  program_config cfg_;
  std::unique_ptr<caf::actor_system> sys_;
  backend_actor store_;
  vacuum_actor vacuum_;
  caf::actor fleet_reader_;
  members pools_;
  members elections_;
  /// An empty, nameless pool that publishes the problems of this process while
  /// it has no other pool.
  part_ptr stand_in_;
  std::vector<part_ptr> leaving_;
  /// A part that has left had failed.
  bool has_failed_ = false;
};

} // namespace leasehold::app
