// SPDX-License-Identifier: Apache-2.0
//
// Leases for programs that know nothing of actors: plain calls that block.
//
//   blocking::client leases{"sqlite:///var/tmp/leases.db",
//     {.holder_id = "a", .schema = backend::schema_policy::apply}};
//   auto got = leases.run("nightly", [](blocking::work_context& job) {
//     ...
//     return blocking::succeeded();
//   });
//
// This header includes none of CAF, so it compiles fast. Programs that use CAF
// themselves take the actors instead; both may share a store, and a process.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/backend/store.hpp"
#include "leasehold/blocking/result.hpp"
#include "leasehold/clock.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/failure_policy.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/requests.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/random.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/run_history.hpp"
#include "leasehold/token.hpp"
#include "leasehold/work_result.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace leasehold {

namespace internal {
class work_context;
} // namespace internal

} // namespace leasehold

namespace leasehold::blocking {

// -- work ---------------------------------------------------------------------

using leasehold::work_result;
using leasehold::work_results::completed;
using leasehold::work_results::failed;
using leasehold::work_results::failed_for_good;
using leasehold::work_results::retired;
using leasehold::work_results::succeeded;

/// The work was asked to stop and did; the state is partial.
work_result stopped(std::optional<std::string> state = std::nullopt);

/// What a work function sees. Belongs to the call of the function: used by the
/// thread that runs it, not kept.
class work_context {
public:
  /// Internal.
  explicit work_context(leasehold::internal::work_context& real) : real_(real) {
    // nop
  }

  work_context(const work_context&) = delete;
  work_context& operator=(const work_context&) = delete;

  const leasehold::token& token() const noexcept;

  /// The previous holder's checkpoint and exit mode.
  const prior& found() const noexcept;

  /// Its due time, and in a pool its attempt.
  const run_info& info() const noexcept;

  /// True once a stop was asked for or the lease is lost. Look at it between
  /// steps; after a loss nothing that is written with this token will be
  /// accepted. Reads the clock, so it is correct right after a process pause.
  bool stop_requested() const noexcept;

  /// Triggered by a stop or a loss, for whatever waits on a std::stop_token.
  /// Its callbacks run on a thread of the client: they must return quickly, and
  /// not call the client or this context.
  std::stop_token stop_token() const noexcept;

  /// handover, pause or stop; `none` before a stop, and after a mere loss.
  release_reason stop_reason() const noexcept;

  /// Time left in the lease window; zero once the lease is lost.
  duration window_left() const noexcept;

  /// Blocks for `pause`, less if work must stop. Returns whether the whole
  /// pause passed.
  bool wait_for(duration pause);

  /// Stores progress and extends the lease, both or neither; returns when it is
  /// stored, also after an outage. Absent or empty state clears what is stored.
  /// Errors: fenced, lease_expired, lease_window_exhausted (return from the
  /// function), state_too_large, and store errors.
  result<void> checkpoint(std::optional<std::string> state);

private:
  leasehold::internal::work_context& real_;
};

/// Runs until it returns; must look at `stop_requested` often enough to return
/// soon after a stop, since a thread cannot be ended.
using work_function = std::function<work_result(work_context&)>;

// -- options ------------------------------------------------------------------

/// The options of a client.
struct client_options {
  /// Who we are. Should differ between processes, but nothing depends on it:
  /// the fencing token decides, not the name.
  std::string holder_id;

  /// How long a crash may go unnoticed. At least 1 ms, at most 100 years.
  duration ttl = std::chrono::seconds{30};

  /// Interval between renewals. Zero or less means ttl / 2. A value of ttl or
  /// more is accepted and means that the window closes before the first one.
  duration renew{0};

  /// Taken off the lease window to allow for clocks that run at different
  /// rates. Absent means ttl / 100 + 10 ms. Cut to ttl / 4, also if given.
  std::optional<duration> margin{};

  /// Timeout for one answer of the store. Must be positive. Absent means 5 s,
  /// and on Kubernetes 12 s. Should be well below ttl, which is not checked: a
  /// store that is silent for longer than the window costs the lease.
  std::optional<duration> store_timeout{};

  /// What a client that is built from a URL or a source does about the tables
  /// when it is built. Anything but `off` asks the store then.
  backend::schema_policy schema = backend::schema_policy::off;

  /// Sessions on the store for ordinary operations; with more than one there
  /// are two more, for renewals and for sweeps. 0 means one for stores with a
  /// single writer, two for others. Ignored by `memory:`, which has one.
  std::size_t sessions = 0;

  /// Larger checkpoints are refused with state_too_large.
  std::size_t max_state_bytes = default_max_state_bytes;

  /// Early warning and retries of renewals; see event_kind.
  std::optional<duration> warn_below{};
  retry_policy retry{};

  /// May be null. Called on threads of the client; see event_reader.
  event_stream_ptr observer{};

  /// Of sweeps. May be null.
  event_stream_ptr sweep_observer{};

  /// What windows are judged by; tests bring their own. Must outlive the client
  /// and all leases that it granted.
  const window_clock* clock = &leasehold::internal::system_window_clock();

  /// Null means the system's random source.
  random_source_ptr random{};

  /// Where this holder can be reached, for example a URL. Published with each
  /// lease while it is held: see find_holder. At most 512 bytes.
  std::string contact{};

  /// Abort the process if a work function still runs when its lost window has
  /// ended, after the event `overrun`.
  bool abort_on_overrun = false;
};

struct acquire_options {
  /// Wait until the lease is free instead of failing with lease_held. Waiters
  /// of one client for one work ID are served in order. Once it has found the
  /// lease held, the wait outlasts an outage that is shorter than the ttl.
  bool wait = false;

  /// The poll interval while waiting. With zero or less it grows from 50 ms to
  /// 2 s behind each holder. A poll also comes when the lease expires.
  duration poll{0};

  /// Fail with deadline_exceeded after this time, with or without `wait`. Zero
  /// or less = only the store timeout applies.
  duration timeout{0};

  /// Keep the lease alive from the grant on. Otherwise it lapses after its ttl
  /// unless it is renewed by hand, or kept later; see held_lease::keep.
  bool managed = true;

  /// Ends the wait at once with `cancelled`, and makes
  /// held_lease::stop_requested true. It does not end the lease, but a later
  /// release as abandoned counts as stopped, not as failed.
  std::stop_token stop{};

  /// Called once when the lease is lost: fenced, or lease_window_exhausted.
  /// Not called for a lease that ended otherwise (release, forget,
  /// stop_renewal, destructors), and never again once the destructor of the
  /// held_lease has returned, which waits for it. Runs on a thread of the
  /// client: it must return quickly, not throw, and not call the client or the
  /// lease; held_lease::wait_lost is for those who want to do more.
  std::function<void(const failure&)> on_lost{};
  /// Makes the work ID a semaphore with this many places, up to 1000, and takes
  /// one of them: the lease "NAME#1", "NAME#2" or so on. Waiters of all
  /// processes are served in order. 0 = a plain lease.
  std::uint32_t places = 0;
};

struct run_options {
  /// As in acquire_options.
  bool wait = false;
  duration poll{0};
  duration timeout{0};

  /// Ends the wait for the lease at once; asks work that runs to stop. After
  /// `succeeded()` the run then fails with `cancelled`; see `completed`.
  std::stop_token stop{};

  /// How long the call waits for the final checkpoint and the release together.
  /// The client then goes on with them. Zero or less means 5 s.
  duration cleanup = std::chrono::seconds{5};

  /// How long work may continue after a stop or a limit, plus 1.5 s of
  /// escalation. After a limit, its lease then lapses. After a stop it keeps
  /// its lease, and `leasehold check` says that the stop is overdue.
  duration grace = std::chrono::seconds{10};

  /// Fail with not_due if the last success, in any process, began less than
  /// this long ago. With `wait`, that includes the run that is waited for.
  duration at_most_every{0};
  /// As in acquire_options.
  std::uint32_t places = 0;
  /// A run that lasts longer is stopped, and fails with work_failed and
  /// deadline_exceeded. Zero or less means no limit.
  duration time_limit{0};
  /// What a run does with the checkpoint of a success, or of another due time.
  /// With true it starts without one, and a success clears the state. With
  /// false it continues. If unset, such a run fails with invalid_argument.
  std::optional<bool> afresh{};
  /// A run that stores no checkpoint for so long is stopped, and fails with
  /// work_failed. Zero or less means no limit.
  duration progress_within{0};
  /// The date or time that the run is for, as `leasehold run --due` takes it:
  /// "2027-03-01" or "2027-03-01T02:00:00Z". The call fails with not_due if a
  /// run for it has succeeded, unless `again` is set. It cannot be combined
  /// with `places`.
  std::string due{};
  bool again = false;
  /// The unit is late if no success follows a run within this time. Zero or
  /// less means twice `at_most_every`, or never without that.
  duration late_after{0};
  /// A run that would be refused for its checkpoint clears it instead.
  bool discard = false;
  /// Succeed once in each period: "hour", "day" (the date on this machine), or
  /// a cron expression with its zone, such as "CRON_TZ=UTC 0 2 * * mon". Sets
  /// `due`, and waits for another holder, though not for the end of a pause.
  /// `afresh` defaults to true, and `late_after` to 1.1 periods.
  std::string every{};
  /// Succeed one time, and fail with not_due ever after, unless `again` is set.
  /// Waits and defaults `afresh` as `every` does. `once` and `every` exclude
  /// each other, `due`, `at_most_every` and `places`.
  bool once = false;
  /// With `every`: `once` runs the time of the call, after an earlier run that
  /// was just cut short. `all` first runs each time that was missed, until one
  /// fails. So one call may start the work several times, and fails if any run
  /// has. `skip` is only for pools.
  leasehold::fleet::missed_mode missed = leasehold::fleet::missed_mode::once;
};

/// A run that succeeded, or that did not start because its work is retired.
struct run_outcome {
  /// What was recorded for the successor: finished or retired.
  exit_mode exit = exit_mode::none;

  /// The fencing token of the run.
  std::int64_t number = 0;
};

/// As run_options, and:
struct elect_options {
  bool wait = false;
  /// Zero or less means 2 s.
  duration poll{0};
  /// Of the acquire alone: the pauses below come on top.
  duration timeout{0};
  /// Also ends the pauses below.
  std::stop_token stop{};
  duration cleanup = std::chrono::seconds{5};
  duration grace = std::chrono::seconds{10};

  /// Before it returns that somebody else leads; up to 20 % longer. Zero or
  /// less means 1 s.
  duration idle = std::chrono::seconds{1};

  /// Before it returns anything else but fenced. Zero or less means none.
  duration backoff = std::chrono::seconds{1};

  /// Callbacks, all on the thread that called `elect`, all optional. After
  /// on_elected at most one of the other two follows.

  /// Before the function is called.
  std::function<void(const token&, const prior&)> on_elected{};

  /// The function has returned, and the lease was fenced or its window ran out.
  std::function<void(const token&, const failure&)> on_lost{};

  /// The function has not failed, and the lease was released: as finished,
  /// retired, or after a stop as abandoned.
  std::function<void(const token&, exit_mode)> on_relinquished{};

  /// As in run_options.
  duration progress_within{0};
};

/// Zero or less means the default, except for `grace`.
struct pool_options {
  /// After a lease was found held by somebody else; up to 20 % longer.
  duration idle = std::chrono::seconds{1};

  /// After a success of the unit, in any process; up to 20 % longer. The
  /// default is 1 s; see also `afresh`.
  duration rerun{0};

  /// After a failure of the unit, in any process; and after a store error.
  duration backoff = std::chrono::seconds{1};

  /// How long a stop waits for the final checkpoint and the release together.
  duration cleanup = std::chrono::seconds{5};

  /// As in run_options.
  duration grace = std::chrono::seconds{10};

  /// How many leases the pool holds at once; 0 = all it gets.
  std::uint32_t max_held = 0;

  /// Takes no more work and asks what runs to stop; its state is stored and
  /// its leases are released, then run_pool returns.
  std::stop_token stop{};

  /// Called on threads of the client. May be null. Why a unit's runs are
  /// refused then goes to standard error.
  event_stream_ptr observer{};

  /// Shares, weight and schedule.
  leasehold::fleet::options fleet{};
  failure_policy failures{};
  /// How long a stop lets running work go on before it asks the work to stop.
  /// If unset, that is `grace` for a scheduled run without a checkpoint, which
  /// would begin again, and zero for any other.
  std::optional<duration> finish{};
  /// What a run does with the checkpoint of a success, or of another due time.
  /// With true it starts without one, and a success clears the state. With
  /// false it continues. Having due times implies true. Otherwise a pool
  /// with a `rerun` or `only_triggered` refuses such a run, and any other pool
  /// continues.
  std::optional<bool> afresh{};
  /// As in run_options.
  duration progress_within{0};
};

/// How many units retired or died. A pool also succeeds if it was stopped, or
/// if only some units died; the event slot_dead tells which, and why.
struct pool_outcome {
  std::uint32_t retired = 0;
  std::uint32_t dead = 0;
};

// -- leases -------------------------------------------------------------------

/// A lease that was granted. All members but moves and the destructor may be
/// called from any thread at any time, also after the client is gone; calls
/// then fail with `cancelled`.
///
/// The destructor releases nothing: how a holder's time ended is for the holder
/// to say. It stops renewal, without waiting for the store; the lease lapses
/// after its ttl, and the successor reads `expired`. A scoped_lease releases.
///
/// Calls that ask the store end within the client's store_timeout and 2 s.
class held_lease {
public:
  /// Empty: its token is empty, it is not held, and calls fail with
  /// invalid_argument. So is one that was moved from.
  held_lease() noexcept;

  held_lease(held_lease&&) noexcept;

  /// Ends what it had before as the destructor does.
  held_lease& operator=(held_lease&&) noexcept;

  ~held_lease();

  const leasehold::token& token() const noexcept;

  /// The previous holder's checkpoint and exit mode.
  const prior& found() const noexcept;

  /// Whether the holder may go on working at this very moment: false once it is
  /// lost, and from the call of `release` or `forget` on. Reads the clock, so
  /// it is correct right after a process pause. Never blocks.
  bool held() const noexcept;

  /// Time left in the lease window; zero once `held` is false.
  duration window_left() const noexcept;

  /// Whether it is no longer held, or the stop token that it was acquired with
  /// was triggered.
  bool stop_requested() const noexcept;

  /// Triggered when `stop_requested` turns true, and once nothing watches the
  /// lease: after `stop_renewal`, or the end of the client. Its callbacks have
  /// the rules of on_lost.
  std::stop_token stop_token() const noexcept;

  /// Why the lease was lost: fenced or lease_window_exhausted. Code `none`
  /// while it is not.
  failure why_lost() const;

  /// Blocks for `pause`, less if stop_requested turns true. Returns whether the
  /// whole pause passed.
  bool wait_for(duration pause) const;

  /// Blocks until the lease is lost and returns why; or until it ends otherwise
  /// or `stop` is triggered, then with code `none`.
  failure wait_lost(std::stop_token stop = {}) const;

  /// The stored state as it is now, and the predecessor's exit. Does not extend
  /// the lease. Errors: fenced and store errors.
  result<prior> read() const;

  /// Stores progress and extends the lease, both or neither. Absent or empty
  /// state clears what is stored. Errors: fenced, lease_expired,
  /// lease_window_exhausted (this process gave the lease up and does not revive
  /// it), state_too_large, and store errors.
  result<void> checkpoint(std::optional<std::string> state);

  /// Extends the lease. Errors: fenced, lease_expired, lease_window_exhausted,
  /// and store errors. Never revives a lease.
  result<void> renew();

  /// Starts managed renewal of a lease that was acquired without; harmless if
  /// it is managed. Errors: fenced, lease_expired or lease_window_exhausted if
  /// it is no longer held.
  result<void> keep();

  /// Ends managed renewal without waiting for one in flight, which has no
  /// effect any more. Loses nothing: the lease stays until it lapses or is
  /// released, and from then on only the store judges calls with it. Harmless
  /// if repeated, or after a loss.
  void stop_renewal();

  /// Ends managed renewal, then declares this holder's exit mode: finished,
  /// abandoned or retired; any other mode fails with invalid_exit_mode and does
  /// nothing. It reports an outage at once, and the client goes on trying until
  /// the window ends; repeat the call to learn the result. Other errors:
  /// fenced, lease_expired, and store errors. If the last checkpoint_in was not
  /// committed, it releases as abandoned, and a success fails with work_failed.
  result<void> release(exit_mode mode);

  /// Ends managed renewal, then deletes the lease's record with its state.
  /// Errors: fenced and store errors.
  result<void> forget();

private:
  friend class client;

  class impl;

  explicit held_lease(std::unique_ptr<impl> ptr) noexcept;

  std::unique_ptr<impl> impl_;
};

/// A lease that is released at the end of its scope, if it is still held: as
/// finished, or as abandoned if an exception leaves the scope or a stop was
/// asked for. Call `release` yourself for another mode, or to see the result.
/// During an outage the client goes on with the destructor's release.
///
///     scoped_lease lease{leases.acquire("nightly").value()};
class scoped_lease : public held_lease {
public:
  explicit scoped_lease(held_lease lease) noexcept;

  scoped_lease(scoped_lease&& other) noexcept;

  /// Releases what it had before, as the destructor does.
  scoped_lease& operator=(scoped_lease&& other) noexcept;

  ~scoped_lease();

private:
  void end() noexcept;

  /// How many exceptions were in flight when its scope began.
  int exceptions_;
};

// -- client -------------------------------------------------------------------

/// Opens another session of a store. Called before the constructor of a client
/// returns. Must not return null.
using store_factory = std::function<backend::store_ptr()>;

/// One holder on one store. All members but moves and the destructor may be
/// called from any thread, by many at once.
///
/// Waits end at once when their stop token is triggered; what was still on its
/// way to the store is undone in the background. With the store down or silent
/// every call fails, within store_timeout and 2 s for one that asks the store
/// once. Only a caller can make a call last longer: by `wait` without a
/// timeout, by a function that does not return, by a pool. The checkpoints of a
/// work function wait for the store while the window lasts.
///
/// Calls must not be made from observers and on_lost callbacks.
///
/// The destructor stops all renewal; leases that were not released lapse, and
/// calls that are still running fail with `cancelled`. It waits for the store
/// call that is being made, if any, and for releases that have begun: until
/// their windows end, its thread handles INT or TERM, or a minute has passed.
/// After a second it says so on standard error. `exit` waits for releases in
/// the same way, unless an on_lost callback calls it.
class client {
public:
  /// Opens what a URL names (see backend::store_source) and ends each of its
  /// own calls within store_timeout, and except on Kubernetes within 3 s.
  /// Programs that use this constructor, or the next, link leasehold::sql or a
  /// single store.
  ///
  /// Asks no store unless options.schema says so. All constructors throw
  /// `error` if an option is wrong: config_invalid and holder_invalid,
  /// ttl_invalid, nil_backend; or what `prepare_schema` failed with.
  explicit client(std::string_view url, client_options options);

  /// As above, with a store opened as the caller likes.
  explicit client(const backend::store_source& source, client_options options);

  /// For any other store. Ignores options.schema; sessions = 0 means one.
  explicit client(const store_factory& open, client_options options);

  client(client&&) noexcept;
  client& operator=(client&&) noexcept;
  ~client();

  /// Errors: lease_held, deadline_exceeded, cancelled, invalid_argument,
  /// unavailable, unknown_outcome (a retry recovers the grant), store_failed.
  /// If the lease came too late for the caller it is given back.
  result<held_lease> acquire(std::string_view work_id,
                             acquire_options options = {});

  /// The record behind a token, whoever has it. Does not look at expiry.
  /// Errors: fenced if the token is not the stored one, and store errors.
  result<prior> read(const token& tok);

  /// Acquires, calls `work` on this thread, stores the state that it returned
  /// and releases: as finished if it succeeded, retired if it said so, else
  /// abandoned. A lease that was lost is neither written nor released.
  ///
  /// If `work` throws, nothing is stored, the lease is released as abandoned,
  /// and the exception goes on to the caller.
  ///
  /// Errors: worker_work_fn_required; those of acquire; what the work reported;
  /// fenced and lease_window_exhausted if the lease was lost; the error of the
  /// final checkpoint or release if the work itself succeeded; not_due; paused
  /// (`wait` also waits for a resume); handover.
  result<run_outcome> run(std::string_view work_id, const work_function& work,
                          run_options options = {});

  /// Leads `name` once, if it is free: calls `work` on this thread as `run`
  /// does. Returns late on purpose, so that a loop of calls does not flood the
  /// store; see idle and backoff. Errors: leader_fn_required; else as `run`. An
  /// exception that leaves a callback is treated as if it left `work`.
  result<run_outcome> elect(std::string_view name, const work_function& work,
                            elect_options options = {});

  /// Runs each of the units again and again, here or wherever else such a pool
  /// runs, until all of them are retired or dead, or options.stop is triggered.
  /// Calls copies of `work` on threads of the client, several at a time, and
  /// returns when all of them have returned. An exception that leaves `work`
  /// is a failure of that run, and the pool goes on.
  ///
  /// Work that was retired earlier, or by another pool, is not called.
  ///
  /// Errors: pool_empty_work_ids, pool_empty_work_id, pool_duplicate_work_id,
  /// pool_work_fn_required; pool_all_slots_dead.
  result<pool_outcome> run_pool(std::vector<std::string> work_ids,
                                work_function work, pool_options options = {});

  /// Deletes the rows of work that was retired, and with `include_expired` also
  /// of work whose holder vanished, that were last updated longer ago than
  /// `retention`; returns how many. Errors: retention_required unless it is
  /// above zero, and store errors. Takes up to 1 min.
  result<std::uint64_t> sweep(duration retention, bool include_expired = false);

  /// Who holds a lease, and its contact.
  result<fleet::holder_info> find_holder(std::string_view work_id);

  /// Only the holder's ID; absent while nobody holds the lease.
  result<std::optional<std::string>> holder_of(std::string_view work_id);

  /// Who leads the election `name`, which is the holder of that lease.
  result<fleet::holder_info> leader(std::string_view name) {
    return find_holder(name);
  }

  /// Calls `changed` on this thread, now and after each change of the holder,
  /// until `stop` is triggered. A grant shorter than a second may be missed.
  result<void>
  watch_holder(std::string_view work_id,
               const std::function<void(const fleet::holder_info&)>& changed,
               std::stop_token stop);

  /// See fleet/control.hpp for these.
  result<fleet::view> read_view();
  result<std::vector<run_record>> read_history(std::string_view work_id);
  result<fleet::pause_report> pause(const fleet::pause_request& request,
                                    std::stop_token stop = {});
  result<fleet::resume_report> resume(const fleet::resume_request& request);
  result<fleet::handover_report>
  hand_over(const fleet::handover_request& request, std::stop_token stop = {});

  result<fleet::trigger_report> trigger(const fleet::trigger_request& request,
                                        std::stop_token stop = {});

  result<fleet::reset_report> reset(const fleet::reset_request& request);

private:
  friend class held_lease;
  friend class open_call;
  friend struct open_run;

  class impl;

  std::shared_ptr<impl> impl_;
};

// -- inline: only those who open a store by URL link a store ------------------

namespace internal {

inline backend::store_source open_url(std::string_view url,
                                      const client_options& options) {
  auto got = backend::store_source::parse(
    url, leasehold::internal::options_for(url, options.store_timeout,
                                          options.max_state_bytes));
  if (auto* bad = std::get_if<backend::failure>(&got))
    throw error{leasehold::internal::to_failure(*bad)};
  return std::get<backend::store_source>(std::move(got));
}

inline store_factory factory_of(leasehold::internal::prepared_store got) {
  if (!got.why.ok())
    throw error{leasehold::internal::to_failure(got.why)};
  return std::move(got.open);
}

inline client_options complete(const backend::store_source& source,
                               client_options options) {
  if (options.sessions == 0 || source.single_writer())
    options.sessions = source.default_sessions();
  return options;
}

} // namespace internal

inline client::client(std::string_view url, client_options options)
  : client(internal::open_url(url, options), options) {
  // nop
}

inline client::client(const backend::store_source& source,
                      client_options options)
  : client(internal::factory_of(
             leasehold::internal::prepare_store(source, options.schema)),
           internal::complete(source, options)) {
  // nop
}

} // namespace leasehold::blocking
