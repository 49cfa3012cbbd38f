// SPDX-License-Identifier: Apache-2.0
//
// The life of a unit in a pool: its states, the events that move it, and what
// each step makes the actors do. This code uses no actors, clocks or stores.
// The README.md beside this file has the diagram.
#pragma once

#include "leasehold/protocol/private_messages.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

namespace leasehold {

enum class stop_mode : std::uint8_t;

} // namespace leasehold

namespace leasehold::internal {

enum class unit_phase : std::uint8_t {
  // The waiting phases follow. In them, the POOL changes the unit's phase.

  /// The unit pauses after a run, a refusal or a failure.
  resting,
  /// The unit may not run because of an operator's pause or handover, its
  /// schedule, or its failures.
  blocked,
  /// Another holder has the unit, and this pool does not poll it.
  parked,
  /// The unit is in the queue for a permit: the POOL's permission to acquire
  /// its lease.
  ready,

  // The active phases follow. In them, the unit has a permit, and its SLOT
  // changes its phase.

  /// The LEASE is trying to get the lease.
  acquiring,
  /// The lease is granted, and the SLOT checks for pauses and handovers.
  checking,
  /// The worker lives.
  running,
  /// The final state is being stored and the lease released.
  releasing,
  /// A grant whose work never began is being released.
  returning,

  // Final phases: the unit has ended, and so has its SLOT.

  /// The work is complete for good.
  retired,
  /// The work has failed for good.
  dead,
  /// The unit was stopped or removed, or has not been started.
  stopped,
};

/// The steps against a worker that outlasts its grace period.
enum class escalation : std::uint8_t { none, asked_again, killed, stuck };

struct unit_state {
  unit_phase phase = unit_phase::resting;

  /// The unit belongs to a RUNNER, and stops where a pool's unit would rest.
  bool once = false;

  /// The pool may acquire the unit even if it already holds its share of the
  /// fleet's units.
  bool urgent = false;

  /// The acquire waits in the LEASE instead of failing with lease_held.
  bool waits = false;

  /// The most urgent request to stop. The unit begins no further run.
  std::optional<stop_mode> stop = {};

  /// Why this acquire or run must end early, such as a pause or a handover;
  /// otherwise `none`.
  ec veto = ec::none;

  escalation force = escalation::none;

  bool is_waiting() const {
    return phase <= unit_phase::ready;
  }

  /// Whether the unit waits only for its lease to be free, or for a permit.
  bool is_wanted() const {
    return phase == unit_phase::parked || phase == unit_phase::ready;
  }

  bool is_active() const {
    return !is_waiting() && !has_ended();
  }

  /// Whether the acquire is being cancelled because of `veto`.
  bool is_recalled() const {
    return phase == unit_phase::acquiring && veto != ec::none && !stop;
  }

  bool has_grant() const {
    return is_active() && phase != unit_phase::acquiring;
  }

  /// Whether not even a kill has ended the worker.
  bool is_stuck() const {
    return force == escalation::stuck;
  }

  bool has_ended() const {
    return phase >= unit_phase::retired;
  }

  bool operator==(const unit_state&) const = default;
};

namespace unit_events {

// -- events that only the POOL applies to a unit ------------------------------

/// The unit's pause is over, or its lease may be free.
struct queue {
  bool urgent = false;
};

struct block {};

struct park {};

/// The unit is being removed from the pool.
struct withdraw {
  stop_mode how;
};

/// The SLOT has reported a new phase.
struct follow {
  unit_phase phase;
  bool is_stuck = false;
};

// -- events that the POOL applies first, and then passes on to the SLOT -------

struct permit {
  bool waits = false;
};

/// The run must end because of a pause or a handover, or because the pool holds
/// more than its share of the fleet's units.
struct interrupt {
  ec why;
};

// -- events that only the SLOT applies to a unit ------------------------------

/// The acquire must be cancelled because of a pause or a handover, or because
/// the pool is now limited to its share of the fleet's units.
struct recall {
  ec why;
};

struct granted {};

/// The acquire has failed, or its lease was released unused. If `why` is
/// `retire`, another run has retired the work.
struct refused {
  ec why;
};

/// The checks after the grant have passed, so the work may start.
struct start {};

/// A pause, a handover, an outage or a loss keeps the work from starting.
struct give_back {
  ec why;
};

struct stop {
  stop_mode how;
};

/// The lease is lost, or the LEASE actor has ended.
struct lost {};

/// The run has reached its time limit, or has made no progress.
struct overdue {};

struct grace_over {
  /// The run has passed a limit or lost its lease, so nothing is gained by
  /// waiting for a worker that does not end.
  bool gives_up = false;
};

struct worker_down {};

/// The release is over, whether or not it succeeded.
struct released {
  /// `none` for a success.
  ec result;
  /// The exit mode that the store has recorded, or `none` if there is none.
  exit_mode recorded;
  /// The run has ended because of unit_state::veto: it was released in time,
  /// and its work neither retired nor failed for good.
  bool obeyed = false;
};

using any
  = std::variant<queue, block, park, withdraw, follow, permit, interrupt,
                 recall, granted, refused, start, give_back, stop, lost,
                 overdue, grace_over, worker_down, released>;

} // namespace unit_events

/// What the SLOT must do after a transition. Apart from these effects, the SLOT
/// reports each new phase to its POOL, and quits when the unit has ended.
enum class unit_effect : std::uint8_t {
  none,
  /// The event cannot happen in this state, which stays as it was.
  illegal,

  acquire,
  /// Cancel the acquire after the attempt in flight. If that attempt is
  /// granted, the grant is returned.
  cancel_acquire,
  /// Like cancel_acquire, but wait for the attempt only for a limited time.
  cancel_acquire_soon,
  check_wishes,
  return_grant,

  start_worker,
  /// The next four effects send an exit message to the worker, and start its
  /// grace period.
  interrupt_worker,
  stop_worker,
  stop_worker_now,
  stop_overdue_worker,
  /// The lease is lost, so end the grace period no later than the time until
  /// which the holder could count on the lease.
  shorten_grace,
  ask_worker_again,
  kill_worker,
  /// Both report that the worker is stuck, but only `abandon_worker` stops
  /// renewing.
  await_worker,
  abandon_worker,

  release,
  /// Stop retrying the release if the store does not answer.
  hurry_release,

  /// The next five effects hand the unit back to the POOL, and tell it how long
  /// the unit must rest before its next acquire. For `retry`, that time is
  /// zero.
  retry,
  /// Like `retry`, but another holder probably has the unit.
  retry_if_free,
  wait_while_held,
  wait_until_due,
  back_off,

  announce_retired,
  announce_dead,
};

struct unit_step {
  unit_state state;
  unit_effect effect = unit_effect::none;
};

/// The transition function of a unit's state machine. An event that can come
/// too late, such as an interrupt after the worker's end, changes nothing then.
unit_step next(const unit_state& state, const unit_events::any& event);

/// As `next`, but changes `state` and reports an illegal step with `broken`.
/// The caller then ends the work of that unit.
unit_effect advance(unit_state& state, const unit_events::any& event,
                    const std::string& work_id);

} // namespace leasehold::internal
