// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/errors.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/lease_terms.hpp"
#include "leasehold/peers.hpp"
#include "leasehold/random.hpp"
#include "leasehold/retry.hpp"

#include <functional>
#include <optional>
#include <string>

namespace leasehold {

/// What a LEASE is built from.
struct lease_options {
  /// Who we are. Should differ between processes, but nothing depends on it:
  /// the fencing number decides, not the name.
  std::string holder_id{};

  /// How long a crash may go unnoticed. At least 1 ms, at most 100 years.
  duration ttl = std::chrono::seconds{30};

  /// Interval between renewals. Zero or less means ttl / 2. A value of ttl or
  /// more is accepted and means that the window closes before the first one.
  duration renew{0};

  /// Taken off the lease window to allow for clocks that run at different
  /// rates. Absent means ttl / 100 + 10 ms, but never more than ttl / 4.
  std::optional<duration> margin{};

  /// Below what is left of a window an early warning goes to the observer.
  /// Absent means half of what a renewal in time leaves, (ttl - margin -
  /// renew) / 2; zero means none.
  std::optional<duration> warn_below{};

  retry_policy retry{};

  /// Longest wait for one answer of the store. Absent means 5 s, and on
  /// Kubernetes 12 s. Should be well below ttl. This and the interval are cut
  /// to 100 years, so that "for ever" is a value.
  std::optional<duration> store_timeout{};

  std::size_t max_state_bytes = default_max_state_bytes;

  /// May be null.
  event_stream_ptr observer{};

  /// What windows are judged by; tests bring their own. Must outlive every
  /// actor and window made with it.
  const window_clock* clock = &internal::system_window_clock();

  /// Null means the system's.
  random_source_ptr random{};

  /// Where this holder can be reached, for example a URL. Published with each
  /// lease while it is held: see find_holder. At most 512 bytes.
  std::string contact{};

  /// Abort the process if a handler of a worker still runs when its lost window
  /// has ended, after the event `overrun`.
  bool abort_on_overrun = false;

  /// The LEASE and its RENEWAL each get a thread, so that busy actors cannot
  /// delay them. Turn it off only where no actor ever blocks. In virtual time
  /// it has no effect.
  bool own_threads = true;

  /// The way to the entities and singletons of other processes; null in a
  /// program of one process. If they listen, `contact` is their address: set it
  /// only where others must use another.
  peers_ptr peers{};

  /// Gets one sentence when a stop, an exit or the end of a run has waited a
  /// second for releases. It must not block. If it is null, the waits of a stop
  /// or an exit are written to standard error.
  std::function<void(const std::string&)> on_release_wait{};
};

/// config_invalid with its own code (ttl_invalid, holder_invalid), or no error.
caf::error check(const lease_options& options);

namespace internal {

caf::error check_store_timeout(std::optional<duration> timeout);

/// Fills what was left open: interval, margin, retry corrections, a silent
/// observer, the system's randomness. spawn_lease fills the store's timeout.
lease_options filled_in(lease_options options);

/// The terms that `options` say for every lease. @pre They come from
/// `filled_in`.
lease_terms default_terms(const lease_options& options);

/// The terms of a lease with a ttl of its own, or ttl_invalid. `renew` zero or
/// less means ttl / 2; margin and warning are the defaults for that ttl.
caf::expected<lease_terms> own_terms(duration ttl, duration renew);

} // namespace internal

} // namespace leasehold
