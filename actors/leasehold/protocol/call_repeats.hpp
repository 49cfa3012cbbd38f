// SPDX-License-Identifier: Apache-2.0
//
// How the calls of a run ask their LEASE to retry them during an outage of the
// store.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/errors.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

namespace leasehold::internal {

/// The longest that leasehold waits for a pending release when it stops work or
/// closes a client, or when the process exits.
inline constexpr duration longest_release_wait = std::chrono::minutes{1};

/// Controls the retries of a call. A call that carries this object is repeated
/// during an outage of the store, for as long as the holder can be sure of its
/// lease. The caller shares the object with the LEASE, so it never leaves the
/// process. Thread-safe.
class call_repeats {
public:
  /// If set, nothing is sent again, and the calls fail with their last error. A
  /// caller that stops waiting for a checkpoint must set this.
  std::atomic<bool> is_given_up{false};

  /// Set while a caller is blocked until the release is over. The LEASE then
  /// reports the release if it takes long.
  std::atomic<bool> is_awaited{false};

  /// The checkpoint is the final state of a run, and a release will follow.
  std::atomic<bool> ends_run{false};

  /// Returns the error of the last failed attempt, or no error if there is
  /// none.
  caf::error last_error() const {
    std::lock_guard guard{mtx_};
    return last_error_;
  }

  void note_error(caf::error why) {
    std::lock_guard guard{mtx_};
    last_error_ = std::move(why);
  }

private:
  mutable std::mutex mtx_;
  caf::error last_error_;
};

using repeats_ptr = std::shared_ptr<call_repeats>;

repeats_ptr make_repeats();

/// After which failures of the store an acquire is retried, for one ttl at
/// most.
enum class acquire_repeats : std::uint8_t {
  never,
  /// After failures that leave open whether the lease was granted. Such a lease
  /// would otherwise lapse unused.
  in_doubt,
  /// Like `in_doubt`, and in any outage that begins after the acquire has found
  /// the lease held.
  once_waiting,
  always,
};

/// How an acquire waits for a lease that others want too.
enum class wait_style : std::uint8_t {
  /// It polls at its interval, and joins the line once it is overtaken.
  plain,
  /// It polls at its interval, and joins the line after a moment. If it does
  /// not wait, it is the first attempt of a waiter, and yields to the line.
  takes_turns,
  /// Like `takes_turns`, but it polls sooner behind a holder that is new to it.
  quick,
  /// A pool's unit, a candidate or an entity may never be needed. So it stands
  /// in line only behind readers, places, other waiters, and locks that have
  /// overtaken it.
  standby,
};

/// The style for a user's option `poll`, which is unset if it is zero or less.
inline wait_style style_for(bool waits, duration poll) {
  if (!waits)
    return wait_style::plain;
  return poll > duration::zero() ? wait_style::takes_turns : wait_style::quick;
}

} // namespace leasehold::internal
