// SPDX-License-Identifier: Apache-2.0
//
// What the programs behind `run` and `each` have in common: their signals,
// their supervisor's options, and their actors.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/run/run_settings.hpp"

#include <functional>
#include <optional>
#include <vector>

namespace leasehold::app {

/// Divides the signals into those that we handle and those that our parent left
/// ignored, as nohup does. The latter stay ignored, for the command too.
struct signal_sets {
  signal_sets();

  /// With TTOU blocked we may use the terminal from the background.
  std::vector<int> handled{SIGTTOU};
  std::vector<int> ignored;
};

process::supervisor_options supervisor_options_for(const run_settings& settings,
                                                   logger& log);

lease_options lease_options_for(const run_settings& settings);

/// Spawns an actor that passes each `Call` on to `target`, a RUNNER or LEADER,
/// and gives its result to `on_end`. It turns a `stop_mode` into a `Stop`, so
/// that a stop cannot overtake the call.
template <class Call, class Stop>
caf::actor spawn_caller(caf::actor_system& sys, const auto& target,
                        const std::function<void(const caf::error&)>& on_end) {
  return sys.spawn([=](caf::event_based_actor* self) -> caf::behavior {
    return {[=](const Call& x) {
              // No timeout: work may take days.
              post(self, x)
                .request(target, caf::infinite)
                .then([on_end](const run_result&) { on_end({}); },
                      [on_end](const caf::error& why) { on_end(why); });
            },
            [=](stop_mode how) {
              post(self, Stop{0, how}).send(target);
            }};
  });
}

/// An actor system with a BACKEND and a LEASE. Destroy it only when every
/// release has had time to complete, since it kills its actors.
class command_actors {
public:
  /// `source` outlives it.
  command_actors(const backend::store_source& source, lease_options options);

  ~command_actors();

  caf::actor_system& system() {
    return *sys_;
  }

  const backend_actor& store() const {
    return store_;
  }

  const lease_actor& lease() const {
    return lease_;
  }

  /// Has `actor` killed at the end, before those that came earlier.
  template <class Handle>
  Handle own(Handle actor) {
    owned_.push_back(caf::actor_cast<caf::actor>(actor));
    return actor;
  }

  /// Calls `then`, in any thread, when the LEASE has no release left to make.
  void after_releases(const std::function<void()>& then) const;

private:
  internal::config_base<caf::id_block::leasehold, caf::id_block::leasehold_app>
    cfg_;
  std::optional<caf::actor_system> sys_;
  std::vector<caf::actor> owned_;
  backend_actor store_;
  lease_actor lease_;
};

} // namespace leasehold::app
