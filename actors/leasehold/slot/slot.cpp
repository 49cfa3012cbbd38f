// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/slot.hpp"

#include "leasehold/protocol/invariant.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <typeinfo>
#include <utility>

namespace leasehold::internal {

namespace {

using std::chrono::duration_cast;
using namespace std::chrono_literals;

// Added to the grace period, so that a worker that stops on time is not killed.
constexpr duration kill_slack = 500ms;

// After an outage, a SLOT waits this long to ask again if its work may start.
constexpr duration wishes_retry = 500ms;

} // namespace

std::shared_ptr<const slot_options> share(slot_options options) {
  auto& timing = options.timing;
  auto fill = [](duration& x, duration fallback) {
    x = x <= duration::zero() ? fallback : std::min(x, max_duration);
  };
  fill(timing.idle, 1s);
  fill(timing.rerun, 1s);
  fill(timing.backoff, 1s);
  fill(timing.cleanup, 5s);
  timing.grace = std::clamp(timing.grace, duration::zero(), max_duration);
  timing.finish = std::clamp(timing.finish, duration::zero(), max_duration);
  if (!options.observer)
    options.observer = std::make_shared<pool_observer>();
  if (!options.random)
    options.random = system_random();
  return std::make_shared<slot_options>(std::move(options));
}

void answer_grant(const slot_impl& whom, slot_start start, fleet::veto why) {
  // Send anonymously: if an observer throws in the SLOT, CAF 1.1 would end the
  // sender too.
  if (why.code == ec::none)
    post_anon(whom, std::move(start));
  else
    post_anon(whom,
              slot_give_back{start.number, why.code, std::move(why.detail)});
}

slot::slot(caf::actor_config& cfg, std::string work_id, std::uint32_t index,
           slot_keeper pool, slot_admission admission,
           std::shared_ptr<const slot_options> options)
  : slot_impl::base(cfg), work_id_(std::move(work_id)), index_(index),
    pool_(std::move(pool)), admission_(std::move(admission)),
    options_(std::move(options)), watches_(this) {
  // nop
}

const char* slot::name() const {
  return "leasehold.slot";
}

slot::behavior_type slot::make_behavior() {
  return {
    [this](work_result& result) {
      auto is_own = run_ && current_sender() == run_->worker;
      if (is_own && !run_->result)
        run_->result = std::move(result);
      else if (!is_own && !std::exchange(has_logged_stray_, true))
        log_stray_result(work_id_, result);
    },
    [this](const slot_yields& x) {
      if (is_current(x.number))
        step(unit_events::yield{});
    },
    [this](slot_go& go) {
      place_ = std::move(go.place);
      due_ = go.due;
      step(unit_events::permit{go.wait});
    },
    [this](run_once& request) -> caf::result<run_report> {
      auto promise = make_response_promise<run_report>();
      single_ = std::make_unique<single_run>();
      single_->call = std::move(request.call);
      single_->promise = promise;
      state_.once = true;
      step(unit_events::permit{single_->call.wait});
      return promise;
    },
    [this](const slot_stop& x) { on_stop(x.how); },
    [this](slot_recall& x) {
      if (single_)
        single_->recall = std::move(x.detail);
      step(unit_events::recall{x.code});
    },
    [this](slot_start& x) {
      if (is_current(x.number) && state_.phase == unit_phase::checking)
        begin_attempt(std::move(x));
    },
    [this](const slot_give_back& x) {
      if (is_current(x.number))
        on_give_back(x);
    },
    [this](const slot_interrupt& x) {
      // Work that is already ending keeps its reason, so ignore the interrupt.
      if (is_current(x.number) && !hurry_if_ending())
        step(unit_events::interrupt{x.code}, failed_run(x.code, x.detail));
    },
    [this](run_report& x) { on_release(*run_->answered, std::move(x.detail)); },
    [this](const wake&) { on_wake(); },
  };
}

void slot::on_exit() {
  // `run_` is set only if this actor has failed during a run. Stop renewing, or
  // this process would keep the lease from the next SLOT forever.
  if (run_) {
    post_anon(options_->lease, stop_request{run_->held.tok});
    run_->control->request_stop();
    if (run_->worker)
      caf::anon_send_exit(run_->worker, caf::exit_reason::user_shutdown);
  }
  run_.reset();
  place_.reset();
  if (single_)
    single_->promise.deliver(fail(ec::work_threw, "the slot actor failed"));
  single_.reset();
  pool_ = nullptr;
  admission_ = nullptr;
  // A pending timer may keep this object alive for a whole grace period. Drop
  // the options, so that their handle does not keep the LEASE alive that long.
  options_.reset();
}

// -- handling the events of unit_state.hpp ------------------------------------

void slot::step(const unit_events::any& event, const run_report& cause,
                std::optional<duration> due_in) {
  auto before = state_;
  auto effect = advance(state_, event, work_id_);
  // Copy the state, because the effect may call `step` again.
  auto after = state_;
  auto tell_pool = [&] {
    if (pool_)
      post(this, slot_is{index_, after.phase, after.yielded,
                         std::exchange(tally_, {}), after.is_stuck()})
        .send(pool_);
  };
  // The POOL learns of the other phases from slot_asks and slot_sleeps.
  if (after.is_active() && after.phase != unit_phase::checking
      && (after.phase != before.phase || after.yielded != before.yielded
          || after.is_stuck() != before.is_stuck()))
    tell_pool();
  perform(effect, cause, due_in);
  if (after.has_ended()) {
    run_.reset();
    if (single_)
      std::exchange(single_, nullptr)->promise.deliver(cause);
    tell_pool();
    quit();
  }
}

bool slot::is_current(std::int64_t number) const {
  return run_ && run_->held.tok.number() == number;
}

void slot::on_refusal(const caf::error& why) {
  if (auto tok = retired_with(why, work_id_))
    return on_retired(*tok);
  place_.reset();
  auto code = code_of(why);
  auto cause = single_ && state_.is_recalled() && code == ec::cancelled
                 ? failed_run(state_.veto, single_->recall)
                 : failed_run(code, detail_of(why), also_of(why));
  step(unit_events::refused{code}, cause, due_in(why));
}

void slot::on_retired(const token& tok) {
  place_.reset();
  step(unit_events::refused{ec::retire},
       {tok, ec::none, ec::none, {}, exit_mode::retired});
}

void slot::on_grant(grant& won) {
  if (run_) {
    // A second grant during a run is illegal, so `step` below ends this SLOT.
    // Stop renewing the second lease here, since on_exit stops only the first.
    post(this, stop_request{won.tok}).send(options_->lease);
  } else {
    run_ = std::make_unique<run>();
    run_->held = std::move(won);
    run_->control = std::make_shared<work_control>(run_->held.window);
    run_->ask_until = clock().now() + run_->held.window->left();
  }
  step(unit_events::granted{});
}

void slot::on_stop(stop_mode how) {
  if (auto limit = options_->timing.finish;
      how == stop_mode::stop && limit > 0s
      && state_.phase == unit_phase::running) {
    run_->stop_at = std::min<time_point>(run_->stop_at, clock().now() + limit);
    watch_limits();
    how = stop_mode::drain;
  }
  step(unit_events::stop{how});
  limit_count_wait();
  watch_release();
}

void slot::on_wake() {
  auto now = clock().now();
  auto has_come = [now](time_point& when) {
    return now >= when && (when = time_point::max(), true);
  };
  if (run_ && run_->awaits_children && !run_->control->family().has_children())
    on_work_over();
  if (run_ && has_come(run_->overdue_at))
    on_overdue(ec::deadline_exceeded);
  if (run_ && has_come(run_->progress_check_at))
    check_progress();
  if (run_ && has_come(run_->stop_at))
    step(unit_events::stop{stop_mode::stop});
  if (run_ && has_come(run_->grace_end) && run_->worker) {
    if (run_->awaits_children && !run_->control->family().is_draining())
      log_line("the release of " + printable(work_id_)
               + " waits for a child of its worker; make that child return "
                 "when its stop token fires");
    else
      run_->control->end_grace(
        fail(ec::cancelled, "it did not stop within its grace period"));
  }
  if (run_ && has_come(run_->ask_at) && state_.phase == unit_phase::checking)
    check_wishes();
  if (run_ && has_come(run_->count_deadline) && !run_->ended_at)
    conclude();
  // Stop waiting for the acquire. The LEASE gives back a grant that comes
  // later.
  if (has_come(cancel_at_))
    post(this, cancel_acquire{ticket_, false}).send(options_->lease);
  if (has_come(timer_at_))
    watch_limits();
  if (run_ && run_->escalate_at && now >= *run_->escalate_at)
    on_grace_over();
  watch_release();
}

void slot::on_give_back(const slot_give_back& why) {
  // If an outage has kept the work from starting, a RUNNER's SLOT keeps the
  // lease and asks again. A pool's SLOT releases it, since the pool retries.
  auto when = clock().now() + wishes_retry;
  if (!single_ || !is_outage(why.code) || when >= run_->ask_until)
    return step(unit_events::give_back{why.code},
                failed_run(why.code, why.detail));
  wake_at(run_->ask_at = when);
}

void slot::on_start() {
  if (auto why = run_->held.window->why_lost(); why != ec::none)
    step(
      unit_events::give_back{why},
      failed_run(why, printable(work_id_) + " was lost before its work began"));
  else
    step(unit_events::start{});
}

void slot::on_hold_down(const caf::error& reason) {
  if (!run_)
    return;
  run_->control->request_stop();
  auto code = code_of(reason);
  if (code == ec::none)
    return; // Not a loss. `end_attempt` checks whether the HOLD has ended.
  // Any reason other than a loss means that the LEASE itself has ended.
  run_->lost = is_loss(code) ? code : ec::cancelled;
  run_->lost_also = also_of(reason);
  run_->lost_detail = detail_of(reason);
  step(unit_events::lost{});
}

void slot::on_worker_down(const caf::error& reason) {
  if (!run_)
    return;
  auto& family = run_->control->family();
  // Tell `family`, which tracks the children, that the worker has ended.
  // `start_work` arranges that too, but this down message may come first.
  if (run_->result && !did_not_fail(run_->result->code))
    family.end_children(reason);
  else
    family.on_worker_end(reason);
  run_->exit_reason = reason;
  if (!run_->result && state_.force >= escalation::killed
      && reason == caf::exit_reason::kill)
    run_->result
      = work_result{ec::work_threw, "the worker had to be killed", {}};
  if (!family.has_children())
    return on_work_over();
  run_->awaits_children = true;
  family.after_children([self = slot_impl{this}] { post_anon(self, wake{}); });
  // The worker has ended, so `grace_end` now only decides when to log that the
  // release waits for its children. Children that are draining (handling their
  // last messages after a success) have a time limit of their own.
  if (!family.is_draining())
    wake_at(run_->grace_end
            = std::min(run_->grace_end, clock().now() + slot_timing{}.grace));
}

bool slot::has_result() const {
  return run_->result || run_->awaits_children
         || run_->control->family().has_result();
}

bool slot::hurry_if_ending() {
  if (!has_result() && !run_->control->stop_requested())
    return false;
  // Work that has ended by itself has no deadline yet, and a handler of the
  // worker or a child may be stuck.
  if (run_->worker && run_->control->family().has_had_children()
      && options_->timing.grace < max_duration)
    escalate_in(options_->timing.grace + kill_slack);
  return true;
}

void slot::on_work_over() {
  run_->facts
    = end_work(*run_->control, run_->worker, run_->exit_reason, run_->result);
  run_->worker = nullptr;
  run_->awaits_children = false;
  run_->escalate_at.reset();
  step(unit_events::worker_down{});
}

void slot::on_grace_over() {
  run_->escalate_at.reset();
  auto lost = is_loss(run_->lost) ? run_->lost : ec::none;
  step(unit_events::grace_over{},
       {run_->held.tok, lost == ec::none ? ec::cancelled : lost, ec::none,
        "the work did not stop within its grace period and was left running",
        exit_mode::none, lost});
}

void slot::settle() {
  auto verdict = verdict_on(run_->facts);
  auto result = verdict.result;
  auto pace = options_->pace();
  if (run_->count && result != ec::fenced) {
    auto& [failure, gives_up] = *run_->count;
    if (gives_up)
      options_->observer->on_slot_gave_up(run_->held.tok, failure);
    failed_ = std::make_unique<unit_standing>(*failure.standing);
    if (failed_->is_quarantined)
      failed_->pause = max_duration;
    else if (gives_up && !pace.has_schedule)
      failed_->pause = std::max(pace.rerun, pace.backoff);
  }
  auto ended = std::exchange(run_, nullptr);
  auto& facts = ended->facts;
  if (facts.source == result_source::nobody) {
    // The work never began, so treat the grant as a refusal.
    return facts.work == ec::retire
             ? on_retired(ended->held.tok)
             : on_refusal(fail(facts.work, ended->result->detail));
  }
  // A successful run on a unit that was retired already does not count as a
  // success of this pool.
  if (verdict.tally != run_tally::succeeded
      || ended->held.found.exit != exit_mode::retired)
    tally_ = verdict.tally;
  if (tally_ == run_tally::failed && ended->result->note.is_unstarted)
    tally_ = run_tally::unstarted;
  auto obeyed = state_.veto != ec::none && verdict.recorded != exit_mode::none
                && ended->lost == ec::none && verdict.work != ec::retire
                && result != ec::work_permanent
                && verdict.tally != run_tally::succeeded;
  if (obeyed) {
    result = state_.veto;
    ended->detail = ended->interruption;
  }
  if (result == ec::fenced && !single_)
    options_->observer->on_slot_lost(ended->held.tok, result, ended->detail);
  auto lost = result == ec::fenced ? result : ended->lost;
  auto is_late = verdict.is_overdue && ended->overdue == ec::deadline_exceeded;
  step(unit_events::released{result, verdict.recorded, obeyed},
       {ended->held.tok, result,
        result == ended->lost             ? ended->lost_also
        : is_late                         ? ec::deadline_exceeded
        : result != lost && is_loss(lost) ? lost
                                          : ec::none,
        ended->detail, verdict.recorded, is_loss(lost) ? lost : ec::none},
       due_.at_us != 0 ? std::nullopt : std::optional{pace.rerun});
}

// -- carrying out the effects of unit_state.hpp -------------------------------

void slot::perform(unit_effect effect, const run_report& cause,
                   std::optional<duration> due_in) {
  auto& timing = options_->timing;
  auto& observer = *options_->observer;
  switch (effect) {
    case unit_effect::none:
      return;
    case unit_effect::illegal:
      // on_exit ends the run, and a POOL starts a new SLOT.
      return quit(ec::work_threw);
    case unit_effect::acquire:
      return acquire();
    case unit_effect::cancel_acquire:
    case unit_effect::cancel_acquire_soon:
      post(this, cancel_acquire{ticket_, true}).send(options_->lease);
      if (effect == unit_effect::cancel_acquire_soon)
        wake_at(cancel_at_
                = std::min(cancel_at_, clock().now() + answer_limit()));
      return;
    case unit_effect::check_wishes:
      return check_wishes();
    case unit_effect::return_grant: {
      auto why = cause.code == ec::none ? stopped_before_start() : cause;
      run_->result = {why.code, why.detail, {}, release_reason::unused};
      run_->facts = facts_in(*run_->result);
      run_->facts.source = result_source::nobody;
      run_->facts.declared = unused_exit(run_->held.found.exit);
      return conclude();
    }
    case unit_effect::start_worker:
      return start_worker();
    case unit_effect::interrupt_worker:
      run_->interruption = cause.detail;
      run_->control->request_stop(cause.code == ec::paused
                                    ? release_reason::pause
                                    : release_reason::handover);
      return ask_worker(stop_for(cause.code, cause.detail), timing.grace);
    case unit_effect::stop_worker:
    case unit_effect::stop_worker_now:
      if (!has_result())
        run_->control->request_stop(release_reason::stop);
      if (effect == unit_effect::stop_worker)
        return ask_worker(caf::exit_reason::user_shutdown, timing.grace);
      // Do not send a kill: a worker that owns child processes must have ended
      // them before the lease is released.
      return ask_worker(fail(ec::cancelled, "stopped at once"), 0s);
    case unit_effect::stop_overdue_worker:
      run_->overdue = cause.code;
      if (options_->foreign)
        options_->foreign->on_overdue();
      return ask_worker(stop_for(cause.code, cause.detail),
                        options_->foreign ? options_->foreign->overdue_grace
                                          : timing.grace);
    case unit_effect::shorten_grace:
      return escalate_in(
        std::clamp(duration_cast<duration>(run_->held.window->until_end()),
                   duration::zero(), timing.grace));
    case unit_effect::ask_worker_again:
      return ask_worker(
        fail(run_->lost == ec::none ? ec::cancelled : run_->lost,
             run_->lost_detail),
        0s);
    case unit_effect::kill_worker:
      // The worker's child processes may live on for a while, so the lease is
      // not released but lapses.
      return ask_worker(caf::exit_reason::kill, 0s);
    case unit_effect::abandon_worker:
      return abandon_worker();
    case unit_effect::release:
      return end_attempt();
    case unit_effect::hurry_release:
      if (run_->repeats)
        run_->repeats->is_given_up = true;
      return;
    case unit_effect::retry:
      return sleep(0s);
    case unit_effect::retry_if_free:
      return sleep(0s, ec::lease_held);
    case unit_effect::wait_while_held:
      return sleep(jittered(timing.idle, options_->random->fraction()),
                   ec::lease_held);
    case unit_effect::wait_until_due:
      return rest(due_in);
    case unit_effect::back_off: {
      auto is_counted = failed_ && !cause.tok.empty();
      auto pace = options_->pace();
      auto pause = is_counted ? failed_->pause : pace.backoff;
      // The backoff of a scheduled unit is long by default. After an outage of
      // the store, the run is still due, so retry sooner than that.
      if (!is_counted && is_outage(cause.code) && pace.has_schedule)
        pause = std::min(pause, slot_timing{}.backoff);
      if (!is_counted || (failed_->attempts != 0 && !failed_->is_quarantined))
        observer.on_slot_backoff(work_id_, cause.tok, cause.code, cause.detail,
                                 pause);
      // A zero backoff means that the pool has given up this scheduled run.
      if (pause == 0s)
        return sleep(pause, ec::not_due);
      // Without a token, it was the acquire that failed, and not the work.
      if (cause.tok.empty()
          && (cause.code == ec::store_failed || is_outage(cause.code)))
        return sleep(pause, cause.code);
      return sleep(pause, is_counted
                              || (cause.recorded == exit_mode::abandoned
                                  && !is_loss(cause.code))
                            ? ec::work_failed
                            : ec::none);
    }
    case unit_effect::announce_retired:
      return observer.on_slot_retired(cause.tok);
    case unit_effect::announce_dead:
      return observer.on_slot_dead(work_id_, cause.code, cause.detail);
  }
}

void slot::acquire() {
  // A SLOT that acquires again right after a takeover has given up its place in
  // the semaphore. The refusal sends it back to its POOL for a new one.
  if (options_->needs_place && !place_)
    return step(unit_events::refused{ec::handover});
  ticket_ = options_->random->next() | 1;
  acquire_request request;
  request.work_id = work_id_;
  request.wait = state_.waits;
  request.ticket = ticket_;
  request.skips_retired = options_->skips_retired;
  request.repeats = !single_ || !request.wait   ? acquire_repeats::in_doubt
                    : options_->reports_outages ? acquire_repeats::never
                                                : acquire_repeats::always;
  if (single_) {
    request.poll = single_->call.poll;
    request.places = single_->call.places;
    request.timeout = single_->call.timeout;
    request.due.since_begin
      = std::clamp(single_->call.at_most_every, duration::zero(), max_duration);
  } else {
    request.due = due_;
    request.due_is_optional
      = !options_->pace().has_schedule && due_ != backend::due_rule{};
    request.poll = options_->timing.idle;
    request.spread = request.poll / 5;
  }
  // No timeout: a LEASE answers each call, even when the LEASE ends, and a call
  // that waits for a lease may wait for days.
  post(this, std::move(request))
    .request(options_->lease, caf::infinite)
    .then([this](grant& won) { on_grant(won); },
          [this](const caf::error& err) { on_refusal(err); });
}

void slot::check_wishes() {
  auto& found = run_->held.found;
  // A store may ignore operation::skips_retired, so check the grant here too.
  if (options_->skips_retired && found.exit == exit_mode::retired)
    return step(unit_events::give_back{ec::retire}, failed_run(ec::retire, {}));
  if (!admission_)
    return begin_attempt({});
  auto needs_past
    = options_->failures
      && (!follows_success(found) || (options_->afresh && found.state)
          || (single_ && single_->call.due_us != 0));
  post(this, slot_asks{index_, run_->held.tok.number(), run_->held.due_ignored,
                       needs_past ? fleet::state_digest(found.state) : 0,
                       found.exit == exit_mode::none})
    .send(admission_);
}

void slot::start_worker() {
  auto& held = run_->held;
  watches_.add(this, held.hold,
               [this](const caf::error& reason) { on_hold_down(reason); });
  options_->observer->on_slot_acquired(held.tok, held.found);
  assignment job{held.tok,     held.found,      held.hold,
                 held.window,  options_->lease, slot_actor{slot_impl{this}},
                 run_->control};
  run_->began = clock().now();
  auto& start = run_->start;
  job.info = {start.due_us, std::max(start.attempt, 1u),
              start.standing && start.standing->is_triggered};
  if (place_) {
    job.info.place = place_->held.tok;
    place_->lapses = true;
    watches_.add(this, place_->held.hold, [this](const caf::error& why) {
      if (!is_loss(code_of(why)))
        return;
      // If the place in the semaphore is lost, end the work as if its own lease
      // were lost.
      run_->held.window->lose(ec::lease_window_exhausted);
      post(this, stop_request{run_->held.tok}).send(options_->lease);
    });
  }
  run_->control->progress_within = options_->progress_within;
  run_->worker = start_work(options_->work, system(), std::move(job),
                            options_->timing.grace, run_->result);
  if (!run_->worker)
    return on_work_over();
  watches_.add(this, run_->worker,
               [this](const caf::error& reason) { on_worker_down(reason); });
  set_limits();
}

void slot::ask_worker(const caf::error& reason, duration grace) {
  // Do not fire the stop token while the worker's children handle their last
  // messages after a success, or they might skip those messages.
  if (!run_->control->family().is_draining())
    run_->control->request_stop();
  send_exit(run_->worker, reason);
  // Set no timer for an endless grace period: it would keep this object alive
  // forever.
  if (grace >= max_duration)
    return;
  // Even with a grace period of zero, give the worker a moment to handle the
  // exit message.
  run_->grace_end = std::min(run_->grace_end,
                             clock().now() + (grace > 0s ? grace : kill_slack));
  wake_at(run_->grace_end);
  escalate_in(grace + kill_slack);
}

void slot::abandon_worker() {
  auto& observer = *options_->observer;
  observer.on_slot_stuck(run_->held.tok, options_->timing.grace);
  // Log the problem here if no observer of the user reports it.
  if (single_ || typeid(observer) == typeid(pool_observer))
    log_line("the work on " + printable(work_id_)
             + " has not stopped within its grace period, so its lease "
               "will lapse; make it end when it is asked to stop");
  // If a RUNNER's work was too slow, record a failure, or the history would
  // show a crash. In a pool, such a run does count as a crash.
  if (single_ && run_->overdue != ec::none && run_->lost == ec::none) {
    work_result failure;
    mark_overdue(failure);
    failure.note.ending = run_ending::failed;
    failure.note.detail = failure.detail;
    post_anon(options_->lease,
              note_request(run_->held.tok, with_call_details(failure.note)));
  }
  post(this, stop_request{run_->held.tok}).send(options_->lease);
}

void slot::escalate_in(duration pause) {
  auto when = clock().now() + pause;
  if (run_->escalate_at && *run_->escalate_at <= when)
    return;
  run_->escalate_at = when;
  post(this, wake{}).delay(pause).send(slot_impl{this});
}

void slot::watch_limits() {
  wake_at(run_ ? std::min({run_->overdue_at, run_->stop_at, run_->grace_end,
                           run_->ask_at, run_->count_deadline,
                           run_->progress_check_at})
               : cancel_at_);
}

duration slot::answer_limit() const {
  return std::min(options_->timing.cleanup, slot_timing{}.cleanup);
}

void slot::wake_at(time_point when) {
  if (when >= timer_at_)
    return;
  timer_at_ = when;
  post(this, wake{})
    .delay(
      std::max<duration>(std::chrono::ceil<duration>(when - clock().now()), 0s))
    .send(slot_impl{this});
}

void slot::rest(std::optional<duration> time) {
  // For a scheduled run, sleep for a second at most, because the POOL computes
  // the real pause. The POOL also handles a store whose clock has gone back.
  if (due_.at_us != 0)
    return time ? sleep(std::clamp<duration>(*time, 1ms, 1s))
                : sleep(0s, ec::not_due);
  auto pause = std::clamp<duration>(time.value_or(options_->timing.idle), 1ms,
                                    max_duration);
  // If the pool coordinates with other processes (`admission_`), randomize only
  // the last seconds of the sleep. All of them then wake at nearly the same
  // time, and each can take over from the one that gets the unit.
  auto base
    = admission_ ? std::min<duration>(options_->pace().rerun, 5s) : pause;
  sleep(pause - base + jittered(base, options_->random->fraction()));
}

void slot::sleep(duration pause, ec cause) {
  post(this, slot_sleeps{index_, pause, cause, std::exchange(tally_, {})})
    .send(pool_);
}

} // namespace leasehold::internal

namespace leasehold {

void yield_place(const assignment& job) {
  post_anon(caf::actor_cast<caf::actor>(job.slot),
            internal::slot_yields{job.tok.number()});
}

} // namespace leasehold
