// SPDX-License-Identifier: Apache-2.0
//
// What leases, pools, leaders and vacuums tell their observers (ADR 56).
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/token.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold {

/// What has happened. Each kind names the fields of event_view that it sets,
/// besides `tok` and `work_id`.
enum class event_kind : std::uint8_t {
  // -- a lease: each operation is reported after it, success or not -----------

  /// One attempt; a waiting acquire reports each. `tok` is empty unless it was
  /// granted. `found`, `result`
  acquire,
  /// `result`, `state_bytes`
  checkpoint,
  /// `result`; `attempt`, from 1 in each cycle; `window_left` at the answer
  renew,
  /// `result`; `exit`, which is none if an unused lease has no record again
  release,
  /// `found`, `result`
  read_checkpoint,
  /// `result`
  forget,
  /// Directly follows the event of the `operation` that was fenced: Checkpoint,
  /// Renew, Release or Forget. `result.code`
  fenced,
  /// The window of a managed lease is about to close. `window_left`; `attempt`
  /// counts the failed renewals, and `result.detail` has the last error.
  window_low,
  /// A renewal was confirmed after window_low. `window_left`
  window_safe,
  /// A managed lease has ended against its holder's will. `result.code` is
  /// fenced or lease_window_exhausted, and `result.also` is lease_expired if
  /// the
  /// store said so. `span` is the time since the last confirmation; `attempt`
  /// and `result.detail` are as for window_low.
  lost,
  /// The window of a lost lease has ended, and its worker still runs: another
  /// holder may work beside it. `result.code`
  overrun,

  // -- a pool -----------------------------------------------------------------

  /// The work is about to start. `found`
  slot_acquired,
  /// The lease was taken away; the slot tries again at once. `result`
  slot_lost,
  /// A run has failed, and the slot pauses for `span`. `result`
  slot_backoff,
  /// The run has ended, and its `exit` is recorded.
  slot_released,
  /// The unit is done for good. With `skips_retired`, `tok` may be that of
  /// another holder.
  slot_retired,
  /// A permanent error has ended the slot. `result`
  slot_dead,
  /// Work has not ended in its grace period, `span`, and cannot be killed.
  slot_stuck,
  /// An entity has ended with an error, or a message to one has failed that was
  /// no request, so that its sender is not told. `result`
  entity_failed,
  /// A unit has used up its attempts, is quarantined, or has failed for good.
  /// One member reports it. `result`; `note`, with a `standing`
  slot_gave_up,

  // -- a leader ---------------------------------------------------------------

  /// The work is about to start. `found`. Exactly one of leader_lost,
  /// relinquished and term_failed follows, or none if the work is stopped.
  elected,
  /// The lease was fenced, or its window ran out. `result`
  leader_lost,
  /// The work has not failed, and its lease was released. `exit`. With
  /// `skips_retired`, this alone reports that the work had retired.
  relinquished,

  /// A sweep has reached the store. `result`, `span` (the retention),
  /// `include_expired`, `deleted`
  sweep,

  // -- a pool's place in the fleet --------------------------------------------

  /// Follows each poll, and each change of the wishes. `view`
  fleet_view,
  /// The number of `members` that share the units, or our `share`, has changed.
  fleet_share,
  /// A `wish` for any pool has come `in_force`, or has ended.
  fleet_wish,
  /// Another holder has a unit, which the pool therefore does not try.
  fleet_elsewhere,
  /// A run is asked to stop, for a handover or a pause. `result.detail`,
  /// `reason`
  fleet_interrupt,
  /// Another member has a different schedule (config_invalid), or the store
  /// lacks a feature, and the pool goes on without it. Comes once. `result`
  fleet_warning,
  /// The pool holds a unit back, or has changed until when. `in_force` says
  /// that the unit is quarantined.
  fleet_waiting,

  // -- a leader's failures ----------------------------------------------------

  /// The work or its release has failed, without a stop. `result`
  term_failed,
  /// The store has refused the election, or has not answered. `result`
  election_failed,
};

/// How an operation ended, as an observer sees it.
struct result_info {
  ec code = ec::none;
  ec also = ec::none;
  /// For people; never holds state bytes or credentials.
  std::string_view detail{};
  /// How long the one store call took, by the actor clock.
  duration took{0};
  /// acquire, if granted: how long nobody had held the lease, by the store's
  /// clock; absent if nobody ever had, or the store cannot tell.
  std::optional<duration> free_for{};
};

/// One event. It borrows its parts, so it allocates nothing and is valid only
/// during the call.
struct event_view {
  static inline const token no_token{};
  static inline const prior no_prior{};

  event_kind kind = event_kind::acquire;
  /// Empty if the event concerns no lease.
  const token& tok = no_token;
  std::string_view work_id = tok.work_id();
  const prior& found = no_prior;
  /// The outcome of an operation, or the cause of a loss or failure.
  result_info result{};
  exit_mode exit = exit_mode::none;
  std::uint64_t state_bytes = 0;
  int attempt = 0;
  duration window_left{0};
  duration span{0};
  std::string_view operation{};
  bool include_expired = false;
  std::uint64_t deleted = 0;
  const fleet::view* view = nullptr;
  std::uint32_t members = 0;
  std::uint32_t share = 0;
  const fleet::wish* wish = nullptr;
  bool in_force = false;
  release_reason reason = release_reason::none;
  const run_note* note = nullptr;
};

namespace internal {

/// Identifies one lease in a map. The token number alone does not, because
/// units may share it.
using lease_key = std::pair<std::int64_t, std::string>;

inline lease_key lease_key_of(const token& tok) {
  return {tok.number(), tok.work_id()};
}

} // namespace internal

/// A function that gets each event. It runs in the actor that reports the
/// event, so in several threads at once. It must return quickly, and must not
/// throw.
using event_reader = std::function<void(const event_view&)>;

/// An observer: passes each event to its readers, in their order.
class event_stream {
public:
  /// With `is_own`, all readers are the library's.
  explicit event_stream(std::vector<event_reader> readers, bool is_own = false)
    : readers_(std::move(readers)), is_own_(is_own) {
    // nop
  }

  void on_event(const event_view& x) const {
    for (auto& read : readers_)
      read(x);
  }

  bool has_readers() const noexcept {
    return !readers_.empty();
  }

  bool runs_user_code() const noexcept {
    return has_readers() && !is_own_;
  }

private:
  const std::vector<event_reader> readers_;
  const bool is_own_;
};

using event_stream_ptr = std::shared_ptr<event_stream>;

/// Makes what each option `observer` takes:
///
///     auto events = stream_events_to({count, print});
///     lease_options.observer = pool_options.observer = events;
///     pool_options.fleet.observer = events;
inline event_stream_ptr stream_events_to(std::vector<event_reader> readers) {
  return std::make_shared<event_stream>(std::move(readers));
}

} // namespace leasehold
