// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/standing.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/slot/foreign_work.hpp"
#include "leasehold/slot/semaphore_place.hpp"
#include "leasehold/slot/unit_state.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace leasehold::internal {

/// What a SLOT needs of the timetable of its pool.
struct slot_pace {
  /// Due times or triggers take the place of `rerun`.
  bool has_schedule = false;
  duration rerun;
  duration backoff;
  duration late_after;
};

/// The options that all slots of a pool share.
struct slot_options {
  lease_actor lease;
  worker_factory work;
  slot_timing timing;
  pool_observer_ptr observer;
  random_source_ptr random;

  bool obeys_wishes = true;

  /// Of a pool, for the history.
  std::string pool = {};
  /// Read this, `late_after` and the pauses of `timing` through `pace`.
  bool has_schedule = false;
  bool needs_place = false;
  /// Null if failures are not counted.
  std::function<failure_policy()> failures = {};
  /// Its RUNNER repeats a waiting acquire after an outage, and says so.
  bool reports_outages = false;
  /// See run_policy.
  bool waits_for_release = true;
  bool afresh = false;
  duration late_after{0};
  std::optional<foreign_work> foreign = {};
  bool skips_retired = false;
  duration progress_within{0};
  std::function<fleet::timetable()> current_timetable = {};

  slot_pace pace() const {
    if (!current_timetable)
      return {has_schedule, timing.rerun, timing.backoff, late_after};
    auto x = current_timetable();
    return {x.schedule || x.only_triggered, x.rerun, x.backoff, x.late_after};
  }
};

/// Fills in the defaults and caps all durations at max_duration.
std::shared_ptr<const slot_options> share(slot_options options);

using slot_impl = typed_actor<
  // From its worker.
  caf::result<void>(work_result), caf::result<void>(slot_yields),
  // From POOL.
  caf::result<void>(slot_go),
  // From RUNNER.
  caf::result<run_report>(run_once),
  // From either.
  caf::result<void>(slot_stop), caf::result<void>(slot_recall),
  caf::result<void>(slot_start), caf::result<void>(slot_give_back),
  caf::result<void>(slot_interrupt),
  // From close_run.
  caf::result<void>(run_report),
  // To itself: a time of `run` has come.
  caf::result<void>(wake)>;

/// The POOL of a SLOT.
using slot_keeper
  = typed_actor<caf::result<void>(slot_is), caf::result<void>(slot_sleeps)>;

/// The actor that reads the wishes for a SLOT, between its grant and its work.
using slot_admission = typed_actor<caf::result<void>(slot_asks)>;

/// Whether a unit is new or its last run has succeeded.
inline bool follows_success(const prior& found) {
  return found.exit != exit_mode::abandoned && found.exit != exit_mode::expired
         && found.reason == release_reason::none;
}

/// Answers slot_asks.
void answer_grant(const slot_impl& whom, slot_start start, fleet::veto why);

/// Runs one unit: turns messages into the events of unit_state.hpp, and carries
/// out the effects. It ends normally, and never while its worker lives, unless
/// a worker function ignores its stop token past the grace of a shutdown.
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

  /// The call of a RUNNER.
  struct single_run {
    run_work call;
    caf::typed_response_promise<run_report> promise;
    /// The detail of a slot_recall.
    std::string recall;
  };

  struct failure_count {
    /// Of the failed run, with the standing of its unit.
    run_note note;
    /// This failure has given the unit up.
    bool gives_up = false;
  };

  /// From the grant to the end of the release.
  struct run {
    grant held;
    std::shared_ptr<work_control> control;
    /// Set until the worker and all its children have ended.
    caf::actor worker;
    bool awaits_children = false;
    caf::error exit_reason;
    std::optional<work_result> result;
    /// The detail of a slot_interrupt.
    std::string interruption;
    /// Why the HOLD ended before the worker did.
    ec lost = ec::none;
    ec lost_also = ec::none;
    std::string lost_detail;
    /// When the grace period ends, and when to insist.
    time_point grace_end = time_point::max();
    std::optional<time_point> escalate_at;
    /// From the end of the work on.
    run_facts facts;
    /// The same with the answers of the store. `close_run` writes them before
    /// it reports.
    std::shared_ptr<run_facts> answered;
    /// If it has failed: when its final state is stored, and when it is not.
    std::optional<failure_count> count;
    std::optional<failure_count> count_without_state;
    /// A human-readable reason for the result.
    std::string detail;
    /// Of the call to the LEASE that ends the run.
    repeats_ptr repeats;
    /// When its final checkpoint or release was sent.
    std::optional<time_point> ended_at;
    /// When to ask again whether its work may start, and until when.
    time_point ask_at = time_point::max();
    time_point ask_until;
    /// See limit_count.
    time_point count_by = time_point::max();
    /// As they were at its start.
    failure_policy policy;
    run_note start;
    time_point began;
    /// Its time limit, and the end of its time to finish after a stop.
    time_point overdue_at = time_point::max();
    time_point stop_at = time_point::max();
    /// deadline_exceeded if it was stopped for its time limit, and work_failed
    /// if for lack of progress.
    ec overdue = ec::none;
    /// Its last progress that is known, and when to look for the next.
    time_point progress_at;
    std::uint32_t progress_digest = 0;
    time_point look_at = time_point::max();
  };

  // -- events: slot.cpp -------------------------------------------------------

  /// Moves the unit and carries out the effect. The other arguments are what
  /// effects pass on to the observer, the POOL or the RUNNER.
  void step(const unit_events::any& event, const run_report& cause = {},
            std::optional<duration> due_in = {});

  void perform(unit_effect effect, const run_report& cause,
               std::optional<duration> due_in);

  /// Whether a message is about the current grant.
  bool is_current(std::int64_t number) const;

  void on_refusal(const caf::error& why);

  void on_grant(grant& won);

  void on_stop(stop_mode how);
  void on_wake();

  /// The work has retired with `tok`, and does not start.
  void on_retired(const token& tok);

  /// Lets the lease of work that does not end lapse.
  void abandon_worker();
  void on_start();
  void on_give_back(const slot_give_back& why);

  void on_hold_down(const caf::error& reason);

  void on_worker_down(const caf::error& reason);

  /// The worker and all its children have ended.
  void on_work_over();

  bool has_result() const;

  /// Returns whether the work is ending already, and then limits the wait.
  bool hurry_if_ending();

  void on_grace_over();

  /// The release is over, or there is none.
  void settle();

  // -- effects: slot.cpp ------------------------------------------------------

  void acquire();

  void check_wishes();

  void start_worker();

  /// The worker is asked to stop; gives it `grace`.
  void ask_worker(const caf::error& reason, duration grace);

  /// Never postpones an escalation: a stop must not extend the deadline of a
  /// loss.
  void escalate_in(duration pause);

  /// Sets a timer for the next of its limits.
  void watch_limits();

  /// Sets a timer, unless an earlier one is set.
  void wake_at(time_point when);

  /// How long a stop waits for a call that is in flight.
  duration answer_limit() const;

  /// Pauses until the unit is due again: after `time`, or else by its schedule.
  void rest(std::optional<duration> time);

  void sleep(duration pause, ec cause = ec::none);

  // -- the time limit and the watch on progress: limits.cpp -------------------

  /// For work that has just started.
  void set_limits();

  /// Stops work that has gone too long without a checkpoint. `has_read` its
  /// state just now.
  void look_for_progress(bool has_read = false);

  /// Stops the work; `why` as in run::overdue.
  void on_overdue(ec why);

  /// Says in `result` which limit the run has passed.
  void mark_overdue(work_result& result) const;

  // -- the count of failures: attempts.cpp ------------------------------------

  /// Clears a state that does not belong to this run, and notes the start.
  void begin_attempt(slot_start start);

  /// Tells the store, if a crash or a spent state must be told from this run.
  void note_start(run_note start, bool follows_spent_state);

  /// Gives the grant back if the request fails.
  template <class Answer, class Request, class F>
  void ask_before_start(Request request, F then);

  /// Finds out whether failed work has made progress, and concludes.
  void end_attempt();

  /// Whether the work is a singleton, of which nothing runs any more.
  bool has_singleton_ended() const;

  /// `state` is the digest of what the store has, or 0 if that is not known.
  failure_count count_failure(std::uint32_t state) const;

  /// A stop does not wait out an outage only to count a failure.
  void limit_count();

  // -- the final checkpoint and the release: release.cpp ----------------------

  /// Stops renewal, and carries out the verdict on the run.
  void conclude();

  /// The history note for the run that has ended.
  run_note note() const;

  /// Adds what the history keeps of the call of a single run.
  run_note with_call(run_note result) const;

  void release();

  /// Stops waiting for the release after `cleanup`, if anybody waits for this
  /// SLOT.
  void watch_release();

  /// `detail` is the last error of the store, if there was one.
  void on_release(const run_facts& answered, std::string detail);

  std::string work_id_;
  std::uint32_t index_;
  unit_state state_;
  bool has_logged_stray_ = false;
  /// Goes to the POOL with the next report.
  run_tally tally_ = run_tally::none;
  /// Null under a RUNNER.
  slot_keeper pool_;
  /// Null if wishes do not apply.
  slot_admission admission_;
  /// The due rule of its last permit.
  backend::due_rule due_;
  std::shared_ptr<const slot_options> options_;
  watches watches_;
  std::unique_ptr<run> run_;
  /// Null in a pool.
  std::unique_ptr<single_run> single_;
  /// Names the acquire in flight, to cancel it.
  std::uint64_t ticket_ = 0;
  time_point cancel_at_ = time_point::max();
  /// From the permit to the end of the work, in a pool with a semaphore.
  std::shared_ptr<semaphore_place> place_;
  /// After its last run, if that has failed.
  std::unique_ptr<unit_standing> failed_;
  /// See wake_at.
  time_point timer_at_ = time_point::max();
};

} // namespace leasehold::internal
