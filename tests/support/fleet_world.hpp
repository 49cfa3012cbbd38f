// SPDX-License-Identifier: Apache-2.0
//
// A test fixture that extends `pool_world` with several processes and an
// operator.
#pragma once

#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/runner.hpp"

#include "support/observer.hpp"
#include "support/pool_world.hpp"
#include "support/printing.hpp"

namespace leasehold::test {

struct recording_fleet_observer : observer {
  std::vector<ec> warnings;
  std::string wishes;
  int interrupts = 0;
  int elsewhere = 0;

  void hear(const event_view& x) override {
    if (x.kind == event_kind::fleet_elsewhere) {
      ++elsewhere;
    } else if (x.kind == event_kind::fleet_warning) {
      warnings.push_back(x.result.code);
    } else if (x.kind == event_kind::fleet_wish) {
      wishes += x.in_force ? '+' : '-';
      wishes += to_string(x.wish->kind);
    } else if (x.kind == event_kind::fleet_interrupt) {
      ++interrupts;
    }
  }
};

struct fleet_world : pool_world {
  std::shared_ptr<recording_fleet_observer> heard
    = std::make_shared<recording_fleet_observer>();

  /// The options for the next pool.
  pool_options next = options_for_pool({"w"});

  std::map<std::string, pool_actor> pools;
  std::map<std::string, lease_actor> leases;

  /// The operator's session with the store, and the function with which the
  /// operator's commands wait in virtual time.
  scripted_store admin{data.share(), script};
  fleet::waiter waiting = [this](duration time) {
    advance(time);
    return true;
  };

  fleet_world() {
    next.fleet.observer = heard;
    next.timing.finish = duration::zero();
    on_stop = [](puppet* me) { me->end(succeeded("so far")); };
  }

  void use_units(int count, fleet::share_mode share) {
    next.fleet.share = share;
    next.work_ids.clear();
    for (int i = 0; i < count; ++i)
      next.work_ids.push_back("unit-" + std::to_string(i));
  }

  void join(const std::string& holder) {
    auto options = next;
    options.lease = leases[holder] = node(holder);
    options.random = options_for(holder).random;
    run_it(pools[holder] = make(options));
  }

  void leave(const std::string& holder) {
    post_anon(pools.extract(holder).mapped(), stop_pool{});
    run();
  }

  runner_actor runner_of(const std::string& holder) {
    runner_options options;
    options.lease = node(holder);
    options.work = puppets();
    return track(*spawn_runner(sys, options));
  }

  /// How many units each pool runs, by holder: "14 13 13".
  std::string shares() {
    std::string result;
    for (auto& [holder, pool] : pools)
      result
        += (result.empty() ? "" : " ") + std::to_string(active(pool).size());
    return result;
  }

  /// Makes the store refuse the operations that `is_hit` selects.
  void refuse(ec code, ec also,
              std::function<bool(const backend::operation&)> is_hit) {
    script->filter = [=](const backend::operation& op) {
      backend::outcome got;
      if (is_hit(op)) {
        got.code = code;
        got.also = also;
      }
      return got;
    };
  }

  /// Returns a unit as the status page would show it.
  fleet::unit_report report_of(const std::string& work_id) {
    auto got = data.list(fleet::overview_query());
    for (auto& x : fleet::to_overview(got, fleet::to_view(got)).units)
      if (x.work_id == work_id)
        return x;
    return {};
  }

  /// Ends a process without letting it reach the store.
  void crash(const std::string& holder) {
    refuse(ec::unavailable, ec::none, [](auto&) { return true; });
    caf::anon_send_exit(leases.extract(holder).mapped(),
                        caf::exit_reason::kill);
    caf::anon_send_exit(pools.extract(holder).mapped(), caf::exit_reason::kill);
    run();
    script->filter = nullptr;
  }

  std::size_t reserved_rows() {
    return data.list(fleet::view_query()).rows.size();
  }
};

} // namespace leasehold::test
