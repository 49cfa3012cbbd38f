// SPDX-License-Identifier: Apache-2.0
//
// The state machine of an entity: its states, its events, and the effects that
// the HOST actor, which runs the entity, carries out. It uses no actors, clocks
// or stores. README.md has the diagram.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

namespace leasehold::internal {

enum class entity_phase : std::uint8_t {
  /// The entity has no lease. It may be pausing after a failure, or waiting for
  /// room under max_active.
  waiting,
  acquiring,
  /// The entity has the lease, and no worker yet. An alarm may be checked
  /// meanwhile.
  granted,
  idle,
  busy,
  /// The entity's worker was asked to stop.
  stopping,
  /// The worker is gone. The entity waits for the store's answers, which decide
  /// whether its record is released or deleted.
  closing,
  /// The final state is being stored and the lease released, or the record is
  /// being deleted.
  releasing,
  removed,
};

inline constexpr std::size_t entity_phase_count = 9;

std::string to_string(entity_phase x);

struct entity_state {
  entity_phase phase = entity_phase::waiting;

  /// A singleton is a worker made by `reachable`. It runs once, under the lease
  /// of a SLOT, which also decides when it ends.
  bool is_singleton = false;

  /// The entity's worker was given the first request of the queue, and owes the
  /// answer.
  bool has_call = false;

  /// The worker is about to end by itself, so it gets no further request.
  bool is_leaving = false;

  /// The worker has ended, but store_then may still answer its last request.
  bool is_down = false;

  /// How often the worker was told to stop: 1 is a request, and 2 is the kill.
  std::uint8_t stops = 0;

  bool has_worker() const {
    return phase >= entity_phase::idle && phase <= entity_phase::stopping;
  }

  bool operator==(const entity_state&) const = default;
};

/// What is first in the queue of an entity.
enum class queue_head : std::uint8_t {
  none,
  /// A request, or an alarm that is due.
  ready,
  /// The first item must wait until the entity's alarm is read or stored.
  blocked,
  unchecked_alarm,
  /// An alarm that is not due after all, because it was moved or cancelled.
  needless_alarm,
};

namespace entity_events {

/// The event that makes an entity check its circumstances. It follows any other
/// event and any change of these fields, and is repeated until `ends_turn` is
/// true for its effect.
struct recheck {
  queue_head head = queue_head::none;
  /// The time limit or the pause of the entity's phase is over.
  bool is_due = false;
  /// The entity's shard takes no more requests in this process. For a
  /// singleton, its SLOT must also have asked it to stop.
  bool must_leave = false;
  /// The HOST was stopped with stop_mode::now.
  bool is_hurried = false;
  /// The entity still holds its lease, and storing its alarm has not failed.
  bool is_held = false;
  /// The worker has called store_then, which will answer the current request
  /// once the state is stored.
  bool is_promised = false;
  /// Fewer than max_active entities have a lease, or ask for one.
  bool has_room = false;
  /// Few enough workers are being stopped for this one to be stopped too.
  bool may_stop = false;
  /// The lease may be released: the reads and writes that must come first are
  /// done, or need not be awaited any longer.
  bool may_release = false;
};

struct granted {};

struct refused {};

struct answered {};

/// The worker has sent its result, or has called `quit`.
struct leaving {};

/// The worker must stop: another entity needs its room under max_active, or the
/// SLOT of a singleton demands the stop.
struct dismissed {};

struct worker_down {};

/// The release is over, whether or not it succeeded.
struct released {};

using any = std::variant<recheck, granted, refused, answered, leaving,
                         dismissed, worker_down, released>;

} // namespace entity_events

enum class entity_effect : std::uint8_t {
  none,
  /// The event cannot happen in this state, which stays as it was.
  illegal,
  remove,
  await_room,
  /// Wait until fewer workers are being stopped.
  await_stop,
  cancel_acquire,
  dispatch,

  // After each of the following effects, the entity gets another `recheck`.

  acquire,
  check_alarm,
  drop_alarm,
  start_worker,
  /// Give the current request more time.
  extend,
  /// Fail the current request. Unless the entity is a singleton, also stop its
  /// worker.
  time_out,
  stop_worker,
  kill_worker,
  /// Leave the worker behind, and let the lease lapse.
  abandon_worker,
  /// Work out the result of the run, and read from the store what the release
  /// depends on.
  conclude,
  return_grant,
  release,
  /// Send the worker's last answer if it was held back for the release, release
  /// the alarm's record, and forget the run.
  rest,
};

inline bool ends_turn(entity_effect x) {
  return x <= entity_effect::dispatch;
}

struct entity_step {
  entity_state state;
  entity_effect effect = entity_effect::none;
};

/// Returns the state of an entity after `event`, and the effect to carry out.
/// All transitions are decided here.
entity_step next(const entity_state& state, const entity_events::any& event);

} // namespace leasehold::internal
