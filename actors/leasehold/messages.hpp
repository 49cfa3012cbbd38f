// SPDX-License-Identifier: Apache-2.0
//
// The protocol of leasehold's actors: each interface with its messages. Errors
// are ec codes; error.hpp says what to do about each.
//
// All messages may cross the network but grant, lock_grant and keep. These
// carry windows, which depend on the clock of their process: a LEASE or LOCK
// refuses to acquire for another one.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/fleet/requests.hpp"
#include "leasehold/lease_terms.hpp"
#include "leasehold/lease_window.hpp"
#include "leasehold/lock_view.hpp"
#include "leasehold/protocol/actor_time.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/token.hpp"
#include "leasehold/work_result.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold {

// -- BACKEND, ROUTER ----------------------------------------------------------

/// Operations for a store. After `not_after` they are not started and fail with
/// deadline_exceeded. An acquisition that succeeds too late is undone and fails
/// the same way.
struct store_request {
  std::vector<backend::operation> ops;
  actor_time not_after = 0;
};

/// One outcome per operation, in order.
struct store_reply {
  std::vector<backend::outcome> outcomes;
};

struct list_request {
  backend::list_query query;
  actor_time not_after = 0;
};

struct sweep_request {
  backend::sweep_query query;
  actor_time not_after = 0;
};

/// These leases were released; an empty list means that any may have been. Only
/// a hint: a wrong one costs one store request.
struct freed {
  std::vector<std::string> work_ids;
};

/// An actor that waits for leases.
using freed_sink = actor_with<caf::result<void>(freed)>;

/// Subscribes `whom`, for its lifetime, to the store's release notifications.
struct watch_freed {
  freed_sink whom;
};

/// Serializes access to a store. What the store answers is inside the reply; a
/// request fails only if the actor is gone or the caller's own timeout passes.
using backend_actor
  = actor_with<caf::result<store_reply>(store_request),
               caf::result<backend::listing>(list_request),
               caf::result<backend::sweep_result>(sweep_request),
               // never fails; has no effect on stores without notifications
               caf::result<void>(watch_freed)>;

// -- HOLD ---------------------------------------------------------------------

/// Asks a HOLD for its token.
struct get_token {};

/// One held lease as an actor: monitor it. It quits with fenced,
/// lease_expired or lease_window_exhausted when the lease is lost, with its
/// LEASE's reason when that ends, and normally after stop or release.
using hold_actor = actor_with<caf::result<token>(get_token)>;

// -- LEASE --------------------------------------------------------------------

struct acquire_request {
  std::string work_id;

  /// Wait until the lease is free instead of failing with lease_held. Waiters
  /// of one LEASE for one work ID are served in order. One that another process
  /// has overtaken joins the line of the work ID, and so gets its turn.
  bool wait = false;

  /// The poll interval while waiting. Zero or less means 2 s. If the lease
  /// expires sooner, the next poll is at its expiry.
  duration poll{0};

  /// Each poll may be delayed by up to this much, so that thousands of callers
  /// can share one statement.
  duration spread{0};

  /// Fail with deadline_exceeded after this time. Zero = only the store timeout
  /// applies. A grant that arrives later is released at once, as is one for a
  /// caller that has ended. Give `request` no timeout of CAF's: the LEASE
  /// cannot see that, and would keep a later grant.
  duration timeout{0};

  /// Start managed renewal together with the grant. Otherwise the lease lapses
  /// after its ttl, and its HOLD ends, unless it is renewed or kept by hand.
  bool managed = true;

  /// Chosen by the caller to name this call in cancel_acquire; 0 = not named.
  std::uint64_t ticket = 0;

  /// The ttl, from 1 ms to 100 years, and the renewal interval, ttl / 2 if zero
  /// or less. With a ttl of zero or less, both come from the LEASE's options.
  duration ttl{0};
  duration renew{0};

  /// A free lease that is not due fails with not_due, even with `wait`; see
  /// due_in.
  backend::due_rule due{};

  /// If the store cannot apply `due`, acquire without it instead of failing.
  bool due_is_optional = false;
  /// Makes the work ID a semaphore with this many places, up to 1000, and takes
  /// one of them: the lease "NAME#1", "NAME#2" or so on. Waiters of all
  /// processes are served in order. Places exclude the readers and the plain
  /// holder of the name. A place is held like a lock: it has no
  /// checkpoint and no history, and takes no `due`. 0 = a plain lease.
  std::uint32_t places = 0;

  /// Set by leasehold's own actors, whose waits outlast a short outage.
  internal::acquire_repeats repeats{};

  /// Retired work fails with not_due and retire, and its record stays as it is.
  /// Some stores grant it all the same: see operation::skips_retired.
  bool skips_retired = false;

  /// Set by leasehold's own runs, locks and blocking calls.
  internal::wait_style style{};

  /// If false, the lease serves as a lock: it stores no checkpoint, and however
  /// it ends, the next holder finds what this one found.
  bool is_run = true;

  /// Set by a LEASE for the place that it takes: how many there are.
  std::uint32_t of_places = 0;

  /// The caller holds this name already. It then passes the line, and fails
  /// with lease_held and already_locked instead of waiting for itself.
  bool is_nested = false;
};

namespace internal {

/// Asks for the grant of a reader. `due`, `places` and `managed` are ignored.
struct reader_request {
  acquire_request call;
};

} // namespace internal

/// Fails every pending acquire that has this ticket with `cancelled`. A grant
/// in flight is released at once. Unknown tickets are ignored.
struct cancel_acquire {
  std::uint64_t ticket = 0;

  /// Let an attempt in flight finish: if it succeeds, the caller gets the
  /// grant. One whose large state has not come yet is released first.
  bool after_attempt = false;
};

/// What a holder gets.
struct grant {
  token tok;
  prior found;
  hold_actor hold;
  lease_window_ptr window;

  /// Why an optional due rule was not applied, or `none`.
  ec due_ignored = ec::none;
};

/// Starts managed renewal for a token that this LEASE granted unmanaged.
struct keep_request {
  token tok;
};

/// Ends managed renewal and the HOLD, normally and without waiting for a
/// renewal in flight. The lease itself stays until it lapses or is released.
/// Repeating it, or stopping what was lost, is harmless.
struct stop_request {
  token tok;
};

/// Reads the stored state of a unit, and how its last holder ended.
struct read_request {
  token tok;

  /// See checkpoint_request.
  internal::repeats_ptr repeats{};
};

/// Makes `note` the note of a run, to report its progress for example. If the
/// store is down, it is sent again later.
struct note_request {
  note_request() = default;

  note_request(token lease, run_note text)
    : tok(std::move(lease)), note(std::move(text)) {
    // nop
  }

  token tok;
  run_note note;

  /// The ledger, set by leasehold's own runs: see operation::standing.
  std::string standing;
};

/// Stores progress and extends the lease, both or neither.
struct checkpoint_request {
  token tok;
  /// Absent or empty clears the stored state.
  std::optional<std::string> state;

  /// Set by `checkpoint` and the other calls of a run, which outlast a short
  /// outage. A request without it reports an outage at once.
  internal::repeats_ptr repeats{};
};

struct renew_request {
  token tok;

  /// See checkpoint_request.
  internal::repeats_ptr repeats{};
};

/// Ends managed renewal, then declares this holder's exit mode. After it has
/// reported an outage, the LEASE goes on trying until the window ends.
struct release_request {
  token tok;
  exit_mode exit = exit_mode::none;

  /// With any reason, the run does not count as a success.
  release_reason reason = release_reason::none;

  /// For the history.
  run_note note = {};

  /// See checkpoint_request.
  internal::repeats_ptr repeats{};

  /// See note_request.
  std::string standing = {};

  /// If the run counts as a success, the same write clears the state.
  bool clears_state = false;
};

/// Deletes the lease's record.
struct forget_request {
  token tok;

  /// See checkpoint_request.
  internal::repeats_ptr repeats{};
};

/// The operation took effect.
struct confirmation {
  /// Expiry by the store's clock, microseconds since the Unix epoch; 0 after a
  /// note_request.
  std::int64_t expires_us = 0;
};

/// The API of one holder. Ends on an exit message, unless that has the reason
/// `normal`. Its HOLDs then quit with the same reason, and unreleased leases
/// lapse. Unless it is killed, it first completes the releases that have begun,
/// for a minute at most.
///
/// It also ends once there is no handle to it and none of its leases is in use.
/// A lease is in use while anybody could learn of its loss: from its window, a
/// handle to its HOLD, a monitor on that (even by an actor that has quit), or
/// the LEASE's observer. A token alone does not count.
using lease_actor = actor_with<
  // lease_held, deadline_exceeded, cancelled, invalid_argument, unavailable,
  // unknown_outcome (a retry recovers the grant), store_failed, not_due
  caf::result<grant>(acquire_request),
  // never fails
  caf::result<void>(cancel_acquire),
  // fenced, lease_expired or lease_window_exhausted if it is lost already
  caf::result<confirmation>(keep_request),
  // never fails
  caf::result<void>(stop_request),
  // fenced and the store's errors
  caf::result<prior>(read_request),
  // the store's errors
  caf::result<confirmation>(note_request),
  // fenced, lease_expired, lease_window_exhausted (this process gave the lease
  // up and does not revive it), state_too_large, and the store's errors
  caf::result<confirmation>(checkpoint_request),
  // fenced, lease_expired, lease_window_exhausted, and the store's errors
  caf::result<confirmation>(renew_request),
  // invalid_exit_mode, fenced, lease_expired, and the store's errors
  caf::result<confirmation>(release_request),
  // fenced and the store's errors
  caf::result<confirmation>(forget_request)>;

// -- RENEWAL ------------------------------------------------------------------

namespace internal {

/// Starts to watch the window of a lease and, if it is managed, to keep it
/// alive.
struct keep {
  token tok;
  hold_actor hold;
  lease_window_ptr window;
  lease_terms_ptr terms;
  bool managed = true;
  /// It is the share that places have of their name. Their own leases report
  /// what happens to it.
  bool is_for_places = false;
};

/// LEASE to RENEWAL: stops both for one lease. A renewal in flight is ignored.
struct drop_hold {
  caf::actor_id hold = 0;

  /// If set, the lease is lost and its HOLD ends with this reason.
  ec cause = ec::none;
  ec also = ec::none;
  std::string detail{};
};

/// LEASE to RENEWAL: renew a lease while its large state waits to be read or
/// written, even if it is unmanaged, stopped or not yet granted to its caller.
struct state_wait {
  /// The ID of the lease's HOLD, or an unused ID if there is none yet.
  caf::actor_id hold = 0;
  /// Has no HOLD, and is not managed. Absent when the wait is over.
  std::optional<keep> what{};
};

} // namespace internal

// -- WORKER, SLOT, RUNNER, LEADER, POOL ---------------------------------------

/// How urgently to stop. A more urgent request overrides an earlier one.
enum class stop_mode : std::uint8_t {
  /// Start nothing new and let running work finish.
  drain,
  /// Ask running work to stop, and end it after its grace period.
  stop,
  /// End running work at once.
  now,
};

std::string to_string(stop_mode x);

bool from_string(std::string_view name, stop_mode& x);

bool from_integer(std::uint8_t raw, stop_mode& x);

namespace internal {

/// Asks a SLOT to end.
struct slot_stop {
  stop_mode how = stop_mode::stop;
};

} // namespace internal

/// Where a worker reports to. A worker may also just quit: normally for
/// success, with `retire` or another error as exit reason otherwise.
using slot_actor = actor_with<caf::result<void>(work_result),
                              caf::result<void>(internal::slot_stop)>;

/// Acquires a unit of work, runs it once, stores its state and releases it.
struct run_work {
  std::string work_id;

  /// As in acquire_request, but without a `poll` the first polls come sooner.
  bool wait = false;
  duration poll{0};
  duration timeout{0};

  /// Chosen by the caller to name this call in stop_runs; 0 = not named.
  std::uint64_t ticket = 0;

  /// Fail with not_due if the last success, in any process, began less than
  /// this long ago. With `wait`, that includes the run that is waited for.
  duration at_most_every{0};
  /// As in acquire_request.
  std::uint32_t places = 0;
  /// The time that this run is for, in microseconds since the Unix epoch; cut
  /// to a second. Fails with not_due if a run for it has succeeded. See
  /// also `runner_options::afresh`. Needs `obeys_wishes`.
  std::int64_t due_us = 0;
  /// Succeed once in each period: "hour", "day" (the date on this machine), or
  /// a cron expression with its zone, such as "CRON_TZ=UTC 0 2 * * mon". Sets
  /// `due_us`, and waits for another holder, though not for the end of a pause.
  /// `afresh` defaults to true, and `late_after` to 1.1 periods.
  std::string every{};
  /// Succeed one time, and fail with not_due ever after. Waits and defaults
  /// `afresh` as `every` does. Work that retires counts as finished, so that
  /// sweeps keep its record. `once` and `every` exclude each other, `due_us`,
  /// `at_most_every` and `places`.
  bool once = false;
  /// With `every`: `once` runs the time of the call, after an earlier run that
  /// was just cut short. `all` first runs each time that was missed, until one
  /// fails. So one call may start the work several times, and fails if any run
  /// has. `skip` is only for pools.
  fleet::missed_mode missed = fleet::missed_mode::once;
};

/// Stops the runs with this ticket, or all runs if it is 0. Each run is
/// answered when it has ended, with `cancelled` in place of `succeeded()`.
struct stop_runs {
  std::uint64_t ticket = 0;
  stop_mode how = stop_mode::stop;
};

/// A run that succeeded, or that did not start because its work is retired.
struct run_result {
  /// What was recorded for the successor: finished or retired.
  exit_mode exit = exit_mode::none;

  /// The fencing token of the run.
  std::int64_t number = 0;
};

/// Runs work once per call; any number of calls at a time. An exit message
/// stops the runs, and ends it after their releases.
using runner_actor = actor_with<
  // what acquire_request answers; or else what the work reported; fenced and
  // lease_window_exhausted if the lease was lost; the error of the final
  // checkpoint or release if the work itself succeeded; paused if a pause
  // kept it from starting (`wait` also waits for a resume); paused or handover
  // if a wish stopped it
  caf::result<run_result>(run_work),
  // never fails
  caf::result<void>(stop_runs)>;

/// Takes part in the election of `name` once: leads, if the lease is free,
/// until the work has ended.
struct elect {
  std::string name;

  /// As in acquire_request.
  bool wait = false;
  duration poll{0};
  duration timeout{0};

  /// Chosen by the caller to name this call in resign; 0 = not named.
  std::uint64_t ticket = 0;
};

/// Ends the elections with this ticket, all if it is 0, and all pauses.
struct resign {
  std::uint64_t ticket = 0;
  stop_mode how = stop_mode::stop;
};

/// Leads once per call. Delays its reply so that a loop of calls does not flood
/// the store: by `idle` if another holder leads, otherwise by `backoff`, except
/// after fenced.
using leader_actor = actor_with<
  // as run_work
  caf::result<run_result>(elect),
  // never fails
  caf::result<void>(resign)>;

/// Runs the pool. Answered when it was stopped, or when all slots have ended
/// unless it `outlives_units`.
struct run_pool {};

struct pool_result {
  std::uint32_t retired = 0;
  std::uint32_t dead = 0;
};

/// Takes no more work and ends what runs, as `how` says. State is stored and
/// leases are released; run_pool is answered when all of that is done.
struct stop_pool {
  stop_mode how = stop_mode::stop;
};

/// Makes these the units of a pool. The list may be empty, and may name a unit
/// twice. An empty pool keeps running, since units may be added later.
///
/// Units that are missing stop as `how` says. New ones start at once, also in a
/// pool that has ended because its other units have; a run_pool then joins that
/// run. Before the first run_pool and after a stop_pool, they wait for
/// run_pool. A unit that is being removed restarts when its removal is
/// complete. All other units are not affected.
struct replace_work_ids {
  std::vector<std::string> work_ids;
  stop_mode how = stop_mode::stop;
  /// The due time for which fleet::options::read_list has asked, if this list
  /// is the answer.
  std::int64_t due_us = 0;
};

/// The units that a replace_work_ids has removed have ended.
struct replaced_work_ids {
  std::uint32_t added = 0;
  std::uint32_t removed = 0;
};

struct get_active_slots {};

/// The work IDs whose work is executing.
struct active_slots {
  std::vector<std::string> work_ids;
};

/// A set of work IDs, each with a SLOT. An exit message stops it as stop_pool
/// does, and ends it after its releases and its membership.
using pool_actor = actor_with<
  // pool_all_slots_dead; pool_running if it runs already; cancelled if its
  // LEASE ended
  caf::result<pool_result>(run_pool),
  // never fails; harmless if it does not run
  caf::result<void>(stop_pool), caf::result<active_slots>(get_active_slots)>;

/// A further interface of a POOL: see work_list_of.
using work_list_actor = actor_with<
  // pool_empty_work_id, cancelled: then nothing changes
  caf::result<replaced_work_ids>(replace_work_ids)>;

struct assignment;

// -- FLEET --------------------------------------------------------------------

namespace fleet {

/// Sends `whom` a holder_info now and after each change, for its lifetime,
/// which this does not extend. A grant shorter than `poll` may go unnoticed.
/// While the store is unreachable, a lease counts as free from its expiry on.
struct watch_holder {
  std::string work_id{};
  caf::actor whom{};

  /// Zero or less means 1 s.
  duration poll{0};
};

} // namespace fleet

/// Reads and directs the fleet on one store; fleet/control.hpp has the details.
/// All calls may fail with invalid_argument and the store's errors.
using fleet_actor
  = actor_with<caf::result<fleet::view>(fleet::get_view),
               caf::result<fleet::holder_info>(fleet::find_holder),
               caf::result<void>(fleet::watch_holder),
               caf::result<fleet::pause_report>(fleet::pause_request),
               caf::result<fleet::resume_report>(fleet::resume_request),
               caf::result<fleet::handover_report>(fleet::handover_request)>;

/// Starts units and clears their failures; see fleet/control.hpp.
using trigger_actor
  = actor_with<caf::result<fleet::trigger_report>(fleet::trigger_request),
               caf::result<fleet::reset_report>(fleet::reset_request)>;

// -- REGION -------------------------------------------------------------------

/// Gives up the shards of this process, and ends the REGION. Unless `how` is
/// `now`, each entity first answers the request that it is handling, and
/// handles go on routing to other processes.
struct stop_entities {
  stop_mode how = stop_mode::stop;
};

/// A time on the clock of the store.
using entity_time = std::chrono::sys_time<duration>;

/// The request that wakes an entity: see set_entity_alarm. The alarm is done
/// when the entity has answered without an error.
struct entity_alarm {
  /// The time that it was due, in microseconds since the Unix epoch.
  std::int64_t due_us = 0;

  /// 1, plus the times that its handler has failed.
  std::uint32_t attempt = 1;
};

/// The leases of the shards and entities are released.
struct entities_stopped {};

/// The entities of one type, as one process sees them: see entities.hpp. An
/// exit message stops it, and so does the loss of its last handle once all
/// requests are answered. It ends with `cancelled` if it serves under a LEASE
/// that ends.
using region_actor = actor_with<
  // never fails
  caf::result<entities_stopped>(stop_entities)>;

// -- VACUUM -------------------------------------------------------------------

/// Sweeps now, in addition to the schedule.
struct sweep_now {};

/// How many rows a sweep deleted.
struct swept {
  std::uint64_t deleted = 0;
};

/// Periodically deletes the records of retired work.
using vacuum_actor = actor_with<
  // the store's errors
  caf::result<swept>(sweep_now)>;

// -- LOCK ---------------------------------------------------------------------

/// Takes the lock, and keeps it until it is released or the sender has ended.
struct lock_request {
  /// How long to wait while somebody else has it: zero or less = not at all.
  /// Absent = as the options of the LOCK say.
  std::optional<duration> wait{};

  /// Chosen by the caller to name this call in cancel_lock; 0 = not named.
  std::uint64_t ticket = 0;

  /// As in acquire_request.
  bool is_nested = false;
};

/// The reply. While `hold` lives the lock is held: after a loss it ends with
/// fenced or lease_window_exhausted, after a release normally.
struct lock_grant {
  hold_actor hold;
  lock_view_ptr view;
};

/// Releases the lock, or gives up waiting for it: that lock_request then fails
/// with `released`. The error for a lost lock matches `lost`.
struct unlock_request {};

/// Nothing is held, and no record is left.
struct unlocked {};

/// Fails the waiting lock_request with `cancelled`, if it has this ticket or
/// the ticket is 0.
struct cancel_lock {
  std::uint64_t ticket = 0;
};

/// Releases, and refuses whatever comes later: lock_requests, also one that is
/// waiting, fail with `closed`.
struct close_lock {
  /// Whether the LOCK ends then, too.
  bool end = false;

  /// Whether a held lock stays held until it is unlocked.
  bool keep = false;
};

/// A lock on a name: see spawn_lock.
using lock_actor = actor_with<
  // locked, deadline_exceeded, already_locked (nothing changed), busy,
  // released, cancelled, closed, and the store's
  caf::result<lock_grant>(lock_request),
  // the store's, deadline_exceeded after the release timeout: the lock is no
  // longer held, but its record may stay until it expires; ask again to try
  // again
  caf::result<unlocked>(unlock_request),
  // never fails
  caf::result<void>(cancel_lock),
  // as unlock_request
  caf::result<unlocked>(close_lock)>;

} // namespace leasehold

// What CAF needs to know about the types above.
#include "leasehold/errors.hpp"
#include "leasehold/protocol/inspectors.hpp"
#include "leasehold/protocol/type_ids.hpp"
