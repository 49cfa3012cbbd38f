// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/runner.hpp"

namespace leasehold {

/// The options of a LEADER.
struct leader_options {
  lease_actor lease;

  /// What the leader does. It gets a token, to fence what it writes elsewhere,
  /// and may store state for its successor like any other work.
  worker_factory work;

  /// The delay before replying that another holder leads; up to 20 % longer.
  /// Zero or less means 1 s.
  duration idle = std::chrono::seconds{1};

  /// The delay before any other reply except fenced. Zero or less means none.
  duration backoff = std::chrono::seconds{1};

  /// Timeout for the final checkpoint and the release together. Zero or less
  /// means 5 s.
  duration cleanup = std::chrono::seconds{5};

  /// How long work may take to stop when it is asked to. After a loss it is
  /// cut to what is left of the window.
  duration grace = std::chrono::seconds{10};

  /// May be null.
  event_stream_ptr observer;

  /// Null means the system's random source.
  random_source_ptr random;

  /// Whether pauses and handovers apply. That costs one read of the store
  /// before each run, and one a second.
  bool obeys_wishes = true;

  run_policy policy{};
  /// A run that stores no checkpoint for so long is stopped, and fails with
  /// work_failed. Zero or less means no limit.
  duration progress_within{0};
};

/// The first problem, in this order: leader_lease_required, leader_fn_required;
/// or no error. Both match config_invalid.
caf::error check(const leader_options& options);

/// Spawns a LEADER; nothing runs before `elect`. See `check` for the errors.
spawned<leader_actor> spawn_leader(caf::actor_system& sys,
                                   leader_options options);

} // namespace leasehold
