// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/slot.hpp"

namespace leasehold {

/// The options of a RUNNER.
struct runner_options {
  lease_actor lease;

  worker_factory work;

  /// Timeout for the final checkpoint and the release together. Zero or less
  /// means 5 s.
  duration cleanup = std::chrono::seconds{5};

  /// How long work may take to stop when it is asked to. After a loss it is
  /// cut to what is left of the window.
  duration grace = std::chrono::seconds{10};

  /// Null means the system's random source.
  random_source_ptr random;

  /// Whether pauses and handovers apply. That costs one read of the store
  /// before each run, and one a second.
  bool obeys_wishes = true;
};

/// The first problem, in this order: worker_lease_required,
/// worker_work_fn_required; or no error. Both match config_invalid.
caf::error check(const runner_options& options);

/// Spawns a RUNNER; nothing runs before run_work. See `check` for the errors.
spawned<runner_actor> spawn_runner(caf::actor_system& sys,
                                   runner_options options);

} // namespace leasehold
