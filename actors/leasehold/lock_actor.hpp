// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/random.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold {

/// The options of a LOCK.
struct lock_settings {
  /// How long a crash may go unnoticed. At least 10 ms, at most 100 years. Does
  /// not limit how long the lock is held while renewals succeed. Absent means
  /// the ttl of the LEASE.
  std::optional<duration> expiration{};

  /// Interval between renewals, below the expiration. Zero means a third of it.
  duration renew{0};

  /// How long a lock_request waits. Zero means without limit.
  duration acquire_timeout{0};

  /// A lock_request does not wait at all: `locked` if somebody else has it.
  bool no_wait = false;

  /// Timeout for the store when the lock is released. Must be positive.
  duration release_timeout = std::chrono::seconds{5};

  /// The poll interval while waiting; must be positive. Expiry, and a release
  /// in this process, are noticed at once.
  duration poll = std::chrono::milliseconds{250};

  /// Null means the system's random source.
  random_source_ptr random;

  /// The interval grows from 50 ms to `poll` behind each holder.
  bool polls_sooner_at_first = false;

  /// The lock is released when the actor that has asked for it ends. Blocking
  /// calls turn this off, since their actor serves only for one call.
  bool ends_with_caller = true;
};

/// config_invalid, or no error.
caf::error check(std::string_view name, const lock_settings& settings);

/// Spawns a LOCK on `name` over `lease`; takes nothing yet. All LOCKs of one
/// name contend, also those of one LEASE, which serves them in order. Fails
/// with config_invalid.
///
/// Ends on an exit message. A held lock is then no longer renewed. Its record
/// stays until it expires, or the actor that has asked for it ends.
spawned<lock_actor> spawn_lock(caf::actor_system& sys, lease_actor lease,
                               std::string name, lock_settings settings = {});

/// As spawn_lock, for a LOCK that is one reader of `name`. Any number of
/// readers hold it together, but none beside another kind of holder. The
/// readers of one LEASE keep the expiration of the first of them, and are lost
/// together.
spawned<lock_actor> spawn_shared_lock(caf::actor_system& sys, lease_actor lease,
                                      std::string name,
                                      lock_settings settings = {});

} // namespace leasehold
