// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/observer.hpp"

namespace leasehold {

/// The options of a VACUUM.
struct vacuum_options {
  backend_actor store;

  /// Only records last updated longer ago than this are deleted. Must be
  /// positive; independent of any ttl.
  duration retention{0};

  /// Also rows whose holder vanished without declaring anything. Finished and
  /// abandoned rows, and held ones, are never deleted.
  bool include_expired = false;

  /// Pause between sweeps; the first one comes after the first pause. Zero or
  /// less: only on sweep_now.
  duration every{0};

  /// Timeout for one sweep.
  duration timeout = std::chrono::minutes{1};

  /// May be null.
  vacuum_observer_ptr observer;
};

/// nil_backend, then retention_required, both matching config_invalid; or no
/// error.
caf::error check(const vacuum_options& options);

/// Spawns a VACUUM; end it by exit message. See `check` for the errors. Any
/// number of processes may sweep the same store.
spawned<vacuum_actor> spawn_vacuum(caf::actor_system& sys,
                                   vacuum_options options);

} // namespace leasehold
