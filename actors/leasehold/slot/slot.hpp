// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/protocol/run_end.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/slot.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace leasehold::internal {

/// What all slots of a pool share.
struct slot_options {
  lease_actor lease;
  worker_factory work;
  slot_timing timing;
  pool_observer_ptr observer;
  random_source_ptr random;

  bool obeys_wishes = true;

  /// Of a pool, for the history.
  std::string pool = {};
  std::optional<fleet::schedule> schedule = {};
};

/// Fills in the defaults and caps all durations at max_duration.
std::shared_ptr<const slot_options> share(slot_options options);

/// The report of a run that failed without a token to report.
run_report failed_run(ec code, std::string detail, ec also = ec::none);

using slot_impl
  = typed_actor<caf::result<void>(work_result), caf::result<void>(slot_stop),
                // From POOL.
                caf::result<void>(slot_go), caf::result<void>(slot_wake),
                // From POOL or RUNNER.
                caf::result<void>(slot_order),
                // From its worker.
                caf::result<void>(slot_yields),
                // From RUNNER.
                caf::result<run_report>(run_once),
                // To itself: a grace is over.
                caf::result<void>(wake)>;

/// What a SLOT tells its POOL.
using slot_keeper
  = typed_actor<caf::result<void>(slot_wants), caf::result<void>(slot_is),
                caf::result<void>(slot_sleeps)>;

/// Who reads the wishes for a SLOT, between its grant and its work.
using slot_judge = typed_actor<caf::result<void>(slot_asks)>;

/// One work ID of a pool: acquire, start the worker, watch it and the HOLD,
/// store the final state, release, pause, again. For a RUNNER, without a pool,
/// all of that once.
///
///     idle -go-> acquiring -granted-> running -worker down-> stopping -+
///      ^  ^          |                                                 |
///      |  '---held---'                                                 |
///      '--------------- pause or permit <------------------------------'
///
/// Ends retired, dead or stopped, and normally; it never ends while its worker
/// lives, unless a worker function ignores its stop flag past the grace of a
/// shutdown.
class slot : public slot_impl::base {
public:
  slot(caf::actor_config& cfg, std::string work_id, std::uint32_t index,
       slot_keeper pool, slot_judge judge,
       std::shared_ptr<const slot_options> options);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using time_point = caf::actor_clock::time_point;

  /// What a RUNNER waits for.
  struct single_run {
    run_work call;
    caf::typed_response_promise<run_report> promise;
  };

  /// From the grant to the end of the release.
  struct run {
    grant held;
    std::shared_ptr<work_control> control;
    caf::actor worker;
    std::optional<work_result> result;
    /// No work was started.
    bool unused = false;
    /// What a wish or a share demands of this run; no code = nothing.
    slot_order order;
    /// Its permit went back to the POOL while the lease was kept.
    bool yielded = false;
    /// Why the HOLD ended before the worker did.
    ec lost = ec::none;
    ec lost_also = ec::none;
    std::string lost_detail;
    /// When the next, harsher, step against the worker is due.
    std::optional<time_point> escalate_at;
    /// The number of steps taken so far.
    int escalations = 0;
    run_plan plan;
    exit_mode recorded = exit_mode::none;
    /// A human-readable reason for the result.
    std::string detail;
    time_point cleanup_end;
    /// When to retry the cleanup.
    std::optional<time_point> clean_up_at;
    int attempts = 0;
  };

  void stop(stop_mode how);

  void acquire();

  /// Nothing was granted, or the grant was given back.
  void on_refusal(const caf::error& why);

  void on_grant(grant& won);

  void obey(slot_order& order);

  /// Releases a grant whose work has not started.
  void give_back(ec why, std::string detail);

  void begin();

  void on_hold_down(const caf::error& reason);

  void on_worker_down(const caf::error& reason);

  /// The worker is asked to stop; gives it `grace`.
  void ask_worker(const caf::error& reason, duration grace);

  /// Never postpones an escalation: a stop must not extend the deadline of a
  /// loss.
  void escalate_in(duration pause);

  void escalate();

  void conclude();

  /// Does what is left to do of the plan.
  void clean_up();

  /// After an answer of the store: whether there will be another attempt.
  bool tries_again(ec got);

  /// And releases, if that succeeds.
  void store_final_state();

  release_request to_release() const;

  /// What the history is to say of the run that has ended.
  run_note note() const;

  void release();

  /// `is_final`: another attempt would be in vain.
  void on_release(ec got, std::string detail, bool is_final = false);

  void settle(ec result);

  /// Pauses until the unit is due again: after `time`, or else by its schedule.
  void rest(std::optional<duration> time);

  void sleep(slot_phase phase, duration pause, ec cause = ec::none);

  void end(slot_phase how);

  /// Answers the RUNNER, and ends.
  void report(run_report result);

  /// Changes the phase and notifies the POOL.
  void enter(slot_phase phase, bool permit);

  bool is_paused() const;

  std::string work_id_;
  std::uint32_t index_;
  slot_keeper pool_;
  /// Null if wishes do not apply.
  slot_judge judge_;
  /// The terms of its permit.
  slot_go go_;
  /// Why the acquire in flight was cancelled, if a wish or a share is the
  /// cause.
  std::unique_ptr<slot_order> recall_;
  std::shared_ptr<const slot_options> options_;
  watches watches_;
  std::unique_ptr<run> run_;
  /// Null in a pool.
  std::unique_ptr<single_run> single_;
  /// Names the acquire in flight, to cancel it.
  std::uint64_t ticket_ = 0;
  slot_phase phase_ = slot_phase::idle;
  /// The most urgent stop request so far.
  std::optional<stop_mode> stop_;
};

} // namespace leasehold::internal
