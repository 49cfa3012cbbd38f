// SPDX-License-Identifier: Apache-2.0
//
// How the calls of a run ask their LEASE to outlast an outage of the store.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/errors.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

namespace leasehold::internal {

/// The longest that a stop, a close or an exit waits for a release.
inline constexpr duration longest_release_wait = std::chrono::minutes{1};

/// A call that carries one of these is repeated while the store is away, for as
/// long as its window lasts. The caller shares it with the LEASE, so it never
/// leaves the process. Thread-safe.
class call_repeats {
public:
  /// Nothing is sent again, and the calls fail with their last error. A caller
  /// that stops waiting for a checkpoint must set this.
  std::atomic<bool> is_given_up{false};

  /// Somebody cannot go on, or exit, before the answer.
  std::atomic<bool> is_awaited{false};

  /// Its checkpoint is the last state of a run, and a release will follow.
  std::atomic<bool> ends_run{false};

  /// No error if no attempt has failed yet.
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

/// Which failures of the store an acquire outlasts, for one ttl at most.
enum class acquire_repeats : std::uint8_t {
  never,
  /// Those after which the lease may be its own, and would lapse unused.
  in_doubt,
  /// Also any outage that begins after it has found the lease held.
  once_waiting,
  always,
};

} // namespace leasehold::internal
