// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/daemon/context.hpp"
#include "leasehold/daemon/live_settings.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/messages.hpp"

#include <mutex>
#include <vector>

namespace leasehold::app {

/// Passes the views that the pools of a process read from the store (the
/// fleet's members and the operators' requests) to the monitor and the log of
/// that process. Thread-safe; outlives the actors.
class fleet_watch {
public:
  fleet_watch(const pool_context& context, const config::store_options& store)
    : context_(context), store_(store) {
    // nop
  }

  /// Returns the fleet options for a pool. The pool's fleet events go both to
  /// `watched` and to this object.
  fleet::options options_for(const live_settings_ptr& live,
                             const pool_watch& watched);

  /// Spawns an actor that polls the fleet while no pool does, so that elections
  /// also see operators' requests to pause, hand over or drain.
  caf::actor spawn_reader(caf::actor_system& sys, const backend_actor& store);

private:
  struct pool_reader;

  /// Takes a new view of the fleet. Logs each operator's request once, however
  /// many pools see it.
  void note(const fleet::view& all);

  bool is_fresh();

  const pool_context& context_;
  const config::store_options& store_;
  std::mutex mtx_;
  std::vector<fleet::wish> wishes_;
  std::int64_t seen_us_ = 0;
  steady_time seen_at_;
};

} // namespace leasehold::app
