// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/slot/foreign_work.hpp"
#include "leasehold/slot/semaphore_place.hpp"
#include "leasehold/slot/unit_state.hpp"
#include "leasehold/spec/resolve.hpp"
#include "leasehold/unit/begin_run.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace leasehold::internal {

/// The options that all slots of a pool share.
struct slot_options {
  lease_actor lease;
  worker_factory work;
  slot_timing timing;
  event_stream_ptr observer;
  random_source_ptr random;

  bool obeys_wishes = true;

  /// The name of the pool, for the history. Empty under a RUNNER.
  std::string pool = {};
  /// The options of a pool's runs; absent under a RUNNER.
  std::optional<run_request> request = {};

  bool needs_place = false;
  /// Null if failures are not counted.
  std::function<failure_policy()> failures = {};
  /// The RUNNER itself retries a waiting acquire after an outage and reports
  /// that, so the LEASE must not retry it.
  bool reports_outages = false;
  /// See run_policy::waits_for_release.
  bool waits_for_release = true;
  std::optional<foreign_work> foreign = {};
  std::function<fleet::timetable()> current_timetable = {};

  /// See member_settings::borrows_schedule.
  std::shared_ptr<std::atomic<bool>> borrows_schedule = {};
  /// The grace period as the user has stated it, if `timing.grace` adds the
  /// time to kill a command.
  std::optional<duration> stated_grace = {};

  /// What `request` amounts to, before any change of the timetable.
  run_spec_ptr first_spec = {};

  /// The description of a pool's next run, by its present timetable.
  run_spec_ptr spec() const;
};

/// Fills in the defaults and `first_spec`, and caps all durations at
/// max_duration.
std::shared_ptr<const slot_options> with_defaults(slot_options options);

using slot_impl = actor_with<
  // From the worker.
  caf::result<void>(work_result),
  // From POOL.
  caf::result<void>(slot_go),
  // From RUNNER.
  caf::result<run_report>(run_once),
  // From POOL or RUNNER.
  caf::result<void>(slot_stop), caf::result<void>(slot_recall),
  caf::result<void>(slot_start), caf::result<void>(slot_give_back),
  caf::result<void>(slot_interrupt),
  // From close_run.
  caf::result<void>(run_report),
  // From the SLOT itself: an alarm is due, or the last child has ended.
  caf::result<void>(wake)>;

/// The interface through which a SLOT reports to its POOL.
using slot_keeper
  = actor_with<caf::result<void>(slot_is), caf::result<void>(slot_sleeps)>;

/// The actor that a SLOT asks, after a grant, whether a pause or a handover
/// keeps the work from starting.
using slot_admission = actor_with<caf::result<void>(slot_asks)>;

/// Answers slot_asks.
void answer_grant(const slot_impl& whom, slot_start start,
                  const fallible<>& verdict);

/// Added to the grace period, so that a worker that stops on time is not
/// killed.
inline constexpr duration kill_slack = std::chrono::milliseconds{500};

/// The deadlines of a SLOT. Each lasts only for the phase in which it was set.
enum class slot_alarm : std::uint8_t {
  /// A stop no longer waits for the acquire in flight.
  acquire,
  /// After an outage, the SLOT asks again whether the work may start.
  wishes,
  time_limit,
  progress,
  /// A stop no longer waits for the run to end by itself.
  finish,
  grace,
  escalation,
  /// Children, or work behind the C interface, have outlasted the grace period.
  stuck,
  /// A stop no longer waits for the read that shows the work's last commit.
  commit,
  /// A stop no longer waits for the read that the count of failures needs.
  count,
  release,
};

/// Runs one unit: turns messages into the events of unit_state.hpp, and carries
/// out the effects. Unless it fails, a SLOT ends normally, and only after its
/// worker. The exception is a stuck worker whose lease is lost or given up.
class slot : public slot_impl::base {
public:
  slot(caf::actor_config& cfg, std::string work_id, std::uint32_t index,
       slot_keeper pool, slot_admission admission,
       std::shared_ptr<const slot_options> options);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using time_point = caf::actor_clock::time_point;

  /// The call that this SLOT serves if it belongs to a RUNNER.
  struct single_run {
    run_spec_ptr spec;
    wait_style style{};
    caf::typed_response_promise<run_report> promise;
    /// The text of the slot_recall that has cancelled the acquire, if any.
    std::string recall;
  };

  struct failure_count {
    /// The history note of the failed run, with the unit's new failure count.
    run_note note;
    /// With this failure, the pool gives the unit up.
    bool gives_up = false;
  };

  /// The state of one run, from the grant to the end of the release.
  struct run {
    grant held;
    std::shared_ptr<work_control> control;
    /// Set until the worker and all its children have ended.
    caf::actor worker;
    bool awaits_children = false;
    /// The work has been reported as stuck.
    bool is_stuck = false;
    /// Set while the SLOT reads whether the work's last transaction was
    /// committed. It controls the retries of that read.
    repeats_ptr commit_read;
    caf::error exit_reason;
    std::optional<work_result> result;
    /// The text of the slot_interrupt that has stopped the work, if any.
    std::string interruption;
    /// Why the lease was lost while the work ran, or `none`.
    ec lost = ec::none;
    ec lost_also = ec::none;
    std::string lost_detail;
    /// The facts about the end of the run. Set once the work has ended.
    run_facts facts;
    /// A copy of `facts` with the answers of the store. `close_run` writes it
    /// before it sends its report.
    std::shared_ptr<run_facts> answered;
    /// The unit's failure count after this run has failed, in two versions: one
    /// for when its final state gets stored, and one for when it does not.
    std::optional<failure_count> count;
    std::optional<failure_count> count_without_state;
    /// A human-readable reason for the result.
    std::string detail;
    /// Controls the retries of the calls to the LEASE that end the run.
    repeats_ptr repeats;
    /// When the SLOT began the run's final checkpoint and release.
    std::optional<time_point> ended_at;
    /// When to stop asking, during an outage, whether the work may start.
    time_point ask_until;
    /// These three fields are set at the start of the run: the failure policy
    /// in force, the run's history note, and the time at which the work began.
    failure_policy policy;
    run_note start;
    time_point began;
    /// The ledger to store with a success; empty if the stored one stays.
    std::string ledger;
    /// See run_info::date.
    std::string date;
    /// The first limit that the run has passed: `deadline_exceeded` for its
    /// time limit, and `work_failed` for lack of progress.
    ec passed_limit = ec::none;
    /// False if the work was ending already when it passed that limit.
    bool is_stopped_by_limit = false;
    /// See run_facts::is_in_history.
    bool is_in_history = false;
    /// The time and the state digest of the last known checkpoint.
    time_point progress_at;
    std::uint32_t progress_digest = 0;
    /// Keeps the SLOT alive for its alarms, even if its owner has ended.
    slot_impl self;
  };

  // -- handling the events of unit_state.hpp: slot.cpp ------------------------

  /// Applies an event to the unit's state and carries out the effect. Effects
  /// pass `cause` and `due_in` on to the observer, the POOL or the RUNNER.
  void step(const unit_events::any& event, const run_report& cause = {},
            std::optional<duration> due_in = {});

  void perform(unit_effect effect, const run_report& cause,
               std::optional<duration> due_in);

  /// The description of the present or the next run. That of a pool changes
  /// with its timetable.
  run_spec_ptr spec() const {
    return single_ ? single_->spec : options_->spec();
  }

  /// Whether `number` is the fencing token of the current grant.
  bool is_current(std::int64_t number) const;

  void on_refusal(const caf::error& why);

  void on_grant(grant& won);

  void on_stop(stop_mode how);

  /// Sets an alarm, unless it is set for an earlier time: a stop must not
  /// extend the deadline that a loss has set.
  void set_alarm(slot_alarm which, caf::timespan after);

  void on_wake();

  void on_alarm(slot_alarm which);

  /// Handles a unit that an earlier run, with the token `tok`, has retired. The
  /// work does not start.
  void on_retired(const token& tok);

  void on_start();
  void on_give_back(const slot_give_back& why);

  // -- carrying out the effects of unit_state.hpp: slot.cpp -------------------

  void acquire();

  void check_wishes();

  /// How long a stop waits for a call that is in flight.
  duration answer_limit() const;

  void back_off(const run_report& cause);

  /// Hands the unit back to the POOL until it must run again. That is after
  /// `time`, or after `idle` if `time` is absent. If the run was for a
  /// scheduled time (`due_.at_us`), the POOL decides instead.
  void rest(std::optional<duration> time);

  void sleep(duration pause, ec cause = ec::none, std::string refusal = {});

  // -- the worker: supervision.cpp --------------------------------------------

  void start_worker();

  void on_hold_down(const caf::error& reason);

  void on_worker_down(const caf::error& reason);

  /// Called when the worker has ended, or its factory has failed.
  void await_children();

  /// Called when the worker and all its children have ended.
  void on_work_over();

  bool has_result() const;

  /// Returns whether the work is ending already. If it has a result or has had
  /// children, this also sets a deadline for its end, unless the grace period
  /// is endless.
  bool hurry_if_ending();

  /// Asks the worker to stop, and gives it the time `grace` for that.
  void ask_worker(const caf::error& reason, duration grace);

  void end_grace();

  /// Takes the next step against a worker that outlasts its grace period.
  void escalate();

  // -- a worker that nothing ends: stuck.cpp ----------------------------------

  /// Sets the time at which work counts as stuck without an escalation.
  void watch_stop(duration grace);

  /// Calls `watch_stop` for work behind the C interface.
  void watch_foreign_stop();

  /// Writes to the history that the work has outlasted its grace period.
  void note_overdue_stop();

  /// Tells the observer or the log that the work is stuck, and what follows.
  void report_stuck(const char* consequence);

  /// Keeps the lease of a worker that does not end. `cause` is the answer for a
  /// RUNNER whose stop cannot wait.
  void await_worker(const run_report& cause);

  /// Lets the POOL or the RUNNER end, and completes the run alone.
  void leave_owner(const run_report& cause);

  /// Writes to the history why the lease will lapse.
  void send_last_note(const run_note& failure);

  /// Gives up on a worker that does not end, and lets its lease lapse.
  void abandon_worker();

  // -- the work's own transactions: last_commit.cpp ---------------------------

  /// Finds out whether the last `checkpoint_in` of the ended work was
  /// committed, and then calls `end_attempt`.
  void check_last_commit();

  /// `got` is the value for run_facts::uncommitted.
  void on_last_commit(ec got);

  /// After a stop, limits the wait in `check_last_commit`.
  void limit_commit_wait();

  // -- the time limit and the watch on progress: limits.cpp -------------------

  /// Starts the time limit and the check for progress when the work starts.
  void set_limits();

  /// Stops work that has gone too long without a checkpoint. `has_read` is true
  /// if the stored state has just been read and compared.
  void check_progress(bool has_read = false);

  /// Stops work that has passed its time limit (`why` is `deadline_exceeded`)
  /// or has made no progress (`work_failed`).
  void on_overdue(ec why);

  /// Says in `result` which limit the run has passed.
  void explain_overdue(work_result& result) const;

  // -- the start of a run: beginning.cpp --------------------------------------

  /// Carries out what `begin_run` decides: refuses the run, or clears the
  /// stored state. Then calls `note_start`.
  void begin_attempt(const slot_start& start);

  /// Writes the start of a run to the unit's history if a later holder needs
  /// that, and starts the work.
  void clear_state(run_beginning how);
  void note_start(run_beginning how);

  /// Sends a request to the LEASE, and calls `then` after its answer. If the
  /// request fails, the grant is given back instead.
  template <class Request, class F>
  void ask_before_start(Request request, F then);

  // -- the count of failures: attempts.cpp ------------------------------------

  /// Collects the facts of the ended work, counts a failure, and calls
  /// `conclude`. A failure counts differently if the run has made progress.
  void end_attempt();

  /// Whether the work is a singleton whose worker and children have all ended.
  bool has_singleton_ended() const;

  /// Counts the failure of this run. `state` is the digest of the stored state,
  /// or 0 if that is not known.
  failure_count count_failure(std::uint32_t state) const;

  /// Remembers a failure for the backoff, and reports if the pool gives up.
  void keep_failure(const token& tok, const failure_count& count);

  /// After a stop, limits the wait for the read in `end_attempt`, so that the
  /// stop does not wait out an outage only to count a failure.
  void limit_count_wait();

  // -- the final checkpoint and the release: release.cpp ----------------------

  /// Stops renewal, and carries out the verdict on the run.
  void conclude();

  /// The history note for the run that has ended.
  run_note note() const;

  /// Adds what was known at the start, such as the due time, to a history note.
  run_note with_run_details(run_note result) const;

  void release();

  /// Limits the wait for the release to `cleanup` at most. With
  /// `waits_for_release`, there is no limit until the SLOT is asked to stop.
  void watch_release();

  /// `detail` is the last error of the store, if there was one.
  void on_release(const run_facts& answered, std::string detail);

  /// Reports the result and ends the run. Called when the release is over, or
  /// if there is no release.
  void settle();

  std::string work_id_;
  std::uint32_t index_;
  unit_state state_;
  bool has_logged_stray_ = false;
  /// How the last run counts. It goes to the POOL with the next report.
  run_tally tally_ = run_tally::none;
  /// This SLOT has reported that it gives its unit up.
  bool has_given_up_ = false;
  /// This SLOT has left its owner, and keeps the LEASE from ending.
  bool is_alone_ = false;
  /// Null under a RUNNER.
  slot_keeper pool_;
  /// Null if pauses and handovers do not apply.
  slot_admission admission_;
  /// The rule for when the unit is due, as the POOL sent it in the last
  /// slot_go.
  backend::due_rule due_;
  std::shared_ptr<const slot_options> options_;
  watches watches_;
  std::unique_ptr<run> run_;
  /// Null in a pool.
  std::unique_ptr<single_run> single_;
  /// The ticket of the acquire in flight, with which it can be cancelled.
  std::uint64_t ticket_ = 0;
  /// The unit's place in the pool's semaphore, from slot_go to the end of the
  /// work. Null without a semaphore.
  std::shared_ptr<semaphore_place> place_;
  /// The unit's failure count and backoff, if its last run here has failed.
  std::unique_ptr<unit_standing> failed_;
  alarms<slot_alarm> alarms_;
};

} // namespace leasehold::internal
