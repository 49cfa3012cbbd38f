// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/messages.hpp"

#include <string>
#include <vector>

namespace leasehold {

/// The options of a VACUUM.
struct vacuum_options {
  backend_actor store;

  /// Only records last updated longer ago than this are deleted. Must be
  /// positive; independent of any ttl.
  duration retention{0};

  /// Also rows whose holder vanished without declaring anything. Held ones are
  /// never deleted, and finished and abandoned ones only by `all_under`.
  bool include_expired = false;

  /// Pause between sweeps; the first one comes after the first pause. Zero or
  /// less: only on sweep_now.
  duration every{0};

  /// Timeout for each call to the store.
  duration timeout = std::chrono::minutes{1};

  /// May be null.
  event_stream_ptr observer;

  /// Under these prefixes of work IDs, old records are deleted with their
  /// checkpoints, whatever their exit. A unit of a pool stays until its removal
  /// is recorded.
  std::vector<std::string> all_under{};

  /// Deletes nothing, and reports how many records would be deleted.
  bool dry_run = false;
};

/// nil_backend, then retention_required, then invalid_argument for a prefix;
/// all match config_invalid. Or no error.
caf::error check(const vacuum_options& options);

/// Spawns a VACUUM; end it by exit message. See `check` for the errors. Any
/// number of processes may sweep the same store.
spawned<vacuum_actor> spawn_vacuum(caf::actor_system& sys,
                                   vacuum_options options);

} // namespace leasehold
