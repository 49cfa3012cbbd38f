// SPDX-License-Identifier: Apache-2.0
//
// The state machine of a child worker. README.md has its diagram.
#pragma once

#include <cstdint>
#include <optional>

namespace leasehold::app {

enum class worker_phase : std::uint8_t {
  running,
  /// The child has ended. Its final state is compared with the stored one.
  checking,
  /// Like `checking`, for a child that was cut off: stopped because its window,
  /// the time in which its lease may be relied on, was about to close.
  checking_cut_off,
  /// After a cut-off, the worker waits until either the window closes or a
  /// renewal is confirmed.
  awaiting_renewal,
  /// The lease survived the cut-off, so the final state is stored.
  saving,
  /// The worker has declared the lease lost, and waits for the down message
  /// that confirms this.
  giving_up,
  done,
};

/// The most severe reason to end that the worker has received so far: a stop
/// request, or the end of its lease.
enum class worker_interrupt : std::uint8_t { none, stop, lease_end };

struct worker_state {
  worker_phase phase = worker_phase::running;
  worker_interrupt interrupt = worker_interrupt::none;

  bool has_child() const {
    return phase == worker_phase::running;
  }

  friend bool operator==(const worker_state&, const worker_state&) = default;
};

enum class worker_event : std::uint8_t {
  // Events from other actors: the slot's requests, and the end of the lease.
  stop_requested,
  kill_requested,
  lease_ended,
  // Events of the child process.
  start_failed,
  exited,
  cut_off,
  // The results of effects.
  checked,
  renewed,
  not_renewed,
  saved,
};

enum class worker_effect : std::uint8_t {
  none,
  stop_child,
  kill_child,
  /// Makes the supervisor check the lease now, and stop the child if it is
  /// lost.
  enforce_window,
  /// `check` and `check_as_lost` lead to the event `checked`. `check_as_lost`
  /// also records the run as lost, whatever the child's result was.
  check,
  check_as_lost,
  /// These two check, now or after a pause, whether the lease has been renewed.
  /// They lead to the event `renewed` or `not_renewed`.
  poll_window,
  poll_window_later,
  /// Stores the child's final state, if any, and leads to the event `saved`.
  save,
  /// Declares the lease lost, and leads to the event `lease_ended`.
  give_up,
  /// Sends the result to the slot actor and quits.
  finish,
};

struct worker_step {
  worker_state state;
  worker_effect effect = worker_effect::none;
};

/// Absent if `event` is illegal in `state`.
std::optional<worker_step> next(worker_state state, worker_event event);

} // namespace leasehold::app
