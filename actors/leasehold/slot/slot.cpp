// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/slot.hpp"

#include "leasehold/lease/lone_slots.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/slot/finishing.hpp"
#include "leasehold/spec/rerun.hpp"
#include "leasehold/unit/plan_call.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using std::chrono::duration_cast;
using namespace std::chrono_literals;

// After an outage, a SLOT waits this long to ask again if its work may start.
constexpr duration wishes_retry = 500ms;

/// The options of a pool cannot be refused, and name no time.
run_spec_ptr spec_of_pool(const run_request& request) {
  return std::make_shared<run_spec>(resolve(request, {}).value());
}

} // namespace

run_spec_ptr slot_options::spec() const {
  auto is_borrowed = borrows_schedule && *borrows_schedule;
  if (!request || (!current_timetable && !is_borrowed))
    return first_spec;
  auto current = *request;
  if (current_timetable) {
    auto times = current_timetable();
    current.pool = {times.schedule.has_value(), times.only_triggered,
                    times.rerun, times.backoff};
    current.late_after = times.late_after;
  }
  if (is_borrowed && current.pool)
    current.pool->has_schedule = true;
  return spec_of_pool(current);
}

std::shared_ptr<const slot_options> with_defaults(slot_options options) {
  auto& timing = options.timing;
  auto fill = [](duration& x, duration fallback) {
    x = x <= duration::zero() ? fallback : std::min(x, max_duration);
  };
  fill(timing.idle, 1s);
  timing.rerun = rerun_in_force(timing.rerun);
  fill(timing.backoff, 1s);
  fill(timing.cleanup, 5s);
  timing.grace = std::clamp(timing.grace, duration::zero(), max_duration);
  if (timing.finish)
    timing.finish = std::clamp(*timing.finish, duration::zero(), max_duration);
  if (auto& request = options.request; request && request->pool) {
    request->pool->backoff = timing.backoff;
    options.first_spec = spec_of_pool(*request);
  }
  if (!options.observer)
    options.observer = stream_events_to({});
  if (!options.random)
    options.random = system_random();
  return std::make_shared<slot_options>(std::move(options));
}

void answer_grant(const slot_impl& whom, slot_start start,
                  const fallible<>& verdict) {
  // Send anonymously: if an observer throws in the SLOT, CAF 1.1 would end the
  // sender too.
  if (verdict)
    post_anon(whom, std::move(start));
  else
    post_anon(whom, slot_give_back{start.number, verdict.error().code,
                                   verdict.error().detail});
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
      if (is_own && !run_->result) {
        run_->result = std::move(result);
      } else if (!is_own && !has_logged_stray_) {
        has_logged_stray_ = true;
        log_stray_result(work_id_, result);
      }
    },
    [this](slot_go& go) {
      place_ = std::move(go.place);
      due_ = go.due;
      step(unit_events::permit{go.wait});
    },
    [this](run_once& request) -> caf::result<run_report> {
      auto promise = make_response_promise<run_report>();
      single_ = std::make_unique<single_run>();
      single_->spec = std::move(request.spec);
      single_->style = request.style;
      single_->promise = promise;
      state_.once = true;
      step(unit_events::permit{single_->spec->wait.waits_at_all()});
      return promise;
    },
    [this](const slot_stop& x) { on_stop(x.how); },
    [this](slot_recall& x) {
      if (single_)
        single_->recall = std::move(x.detail);
      step(unit_events::recall{x.code});
    },
    [this](const slot_start& x) {
      if (is_current(x.number) && state_.phase == unit_phase::checking)
        begin_attempt(x);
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
  if (is_alone_)
    remove_lone_slot(options_->lease);
  if (single_ && !is_alone_)
    single_->promise.deliver(fail(ec::work_threw, "the slot actor failed"));
  single_.reset();
  pool_ = nullptr;
  admission_ = nullptr;
  // A handle may keep this object alive for long. Drop the options, so that
  // their handle does not keep the LEASE alive too.
  options_.reset();
}

// -- handling the events of unit_state.hpp ------------------------------------

void slot::step(const unit_events::any& event, const run_report& cause,
                std::optional<duration> due_in) {
  auto before = state_;
  auto effect = advance(state_, event, work_id_);
  // Copy the state, because the effect may call `step` again.
  auto after = state_;
  if (after.phase != before.phase)
    alarms_.clear();
  auto tell_pool = [&] {
    if (pool_)
      post(this, slot_is{index_, after.phase, std::exchange(tally_, {}),
                         after.is_stuck()})
        .send(pool_);
  };
  // The POOL learns of the other phases from slot_asks and slot_sleeps.
  if (after.is_active() && after.phase != unit_phase::checking
      && (after.phase != before.phase || after.is_stuck() != before.is_stuck()))
    tell_pool();
  perform(effect, cause, due_in);
  if (after.has_ended()) {
    run_.reset();
    if (auto call = std::exchange(single_, nullptr); call && !is_alone_)
      call->promise.deliver(cause);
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
                 : failed_run({code, also_of(why), detail_of(why)});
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
  const auto& timing = options_->timing;
  if (auto limit
      = timing.finish.value_or(options_->stated_grace.value_or(timing.grace));
      how == stop_mode::stop && limit > 0s
      && state_.phase == unit_phase::running
      && finish_rule{timing.finish, run_->control->spec.get(), run_->held.found}
           .lets_go_on(run_->held.tok)) {
    set_alarm(slot_alarm::finish, limit);
    how = stop_mode::drain;
  }
  step(unit_events::stop{how});
  limit_commit_wait();
  limit_count_wait();
  watch_release();
}

void slot::set_alarm(slot_alarm which, caf::timespan after) {
  alarms_.set_if_earlier(which, clock().now() + after);
  alarms_.arm(this, slot_impl{this});
  if (run_)
    run_->self = this;
}

void slot::on_wake() {
  if (run_ && run_->awaits_children && !run_->control->family().has_children())
    on_work_over();
  while (auto which = alarms_.pop_due(clock().now()))
    on_alarm(*which);
  alarms_.arm(this, slot_impl{this});
}

void slot::on_alarm(slot_alarm which) {
  switch (which) {
    case slot_alarm::acquire:
      // The LEASE gives back a grant that comes later.
      post(this, cancel_acquire{ticket_, false}).send(options_->lease);
      return;
    case slot_alarm::wishes:
      return check_wishes();
    case slot_alarm::time_limit:
      return on_overdue(ec::deadline_exceeded);
    case slot_alarm::progress:
      return check_progress();
    case slot_alarm::finish:
      return step(unit_events::stop{stop_mode::stop});
    case slot_alarm::grace:
      return end_grace();
    case slot_alarm::escalation:
      return escalate();
    case slot_alarm::stuck:
      return note_overdue_stop();
    case slot_alarm::commit:
      return on_last_commit(ec::deadline_exceeded);
    case slot_alarm::count:
      return conclude();
    case slot_alarm::release:
      return watch_release();
  }
}

void slot::on_give_back(const slot_give_back& why) {
  // If an outage has kept the work from starting, a RUNNER's SLOT keeps the
  // lease and asks again. A pool's SLOT releases it, since the pool retries.
  if (!single_ || !is_outage(why.code) || state_.phase != unit_phase::checking
      || clock().now() + wishes_retry >= run_->ask_until)
    return step(unit_events::give_back{why.code},
                failed_run(why.code, why.detail));
  set_alarm(slot_alarm::wishes, wishes_retry);
}

void slot::on_start() {
  if (auto why = run_->held.window->why_lost(); why != ec::none)
    step(
      unit_events::give_back{why},
      failed_run(why, printable(work_id_) + " was lost before its work began"));
  else
    step(unit_events::start{});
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
        set_alarm(slot_alarm::acquire, answer_limit());
      return;
    case unit_effect::check_wishes:
      return check_wishes();
    case unit_effect::return_grant: {
      auto why = cause.code == ec::none ? stopped_before_start() : cause;
      // An unused grant leaves no entry. But if the note of the start may be
      // stored, no later run would name the times that this one has passed.
      auto stays = run_->start.skipped != 0 || run_->start.discarded_us != 0;
      run_->result = {why.code,
                      why.detail,
                      {},
                      stays ? release_reason::stop : release_reason::unused};
      run_->facts = facts_in(*run_->result);
      run_->facts.source = result_source::nobody;
      run_->facts.declared
        = stays ? exit_mode::abandoned : unused_exit(run_->held.found.exit);
      return conclude();
    }
    case unit_effect::start_worker:
      return start_worker();
    case unit_effect::interrupt_worker:
      run_->interruption = cause.detail;
      run_->control->request_stop(cause.code == ec::paused
                                    ? release_reason::pause
                                    : release_reason::handover);
      watch_foreign_stop();
      return ask_worker(stop_for(cause.code, cause.detail), timing.grace);
    case unit_effect::stop_worker:
    case unit_effect::stop_worker_now:
      if (!has_result())
        run_->control->request_stop(release_reason::stop);
      watch_foreign_stop();
      if (effect == unit_effect::stop_worker)
        return ask_worker(caf::exit_reason::user_shutdown, timing.grace);
      // Do not send a kill: a worker that owns child processes must have ended
      // them before the lease is released.
      return ask_worker(fail(ec::cancelled, "stopped at once"), 0s);
    case unit_effect::stop_overdue_worker:
      run_->is_stopped_by_limit = true;
      if (options_->foreign)
        options_->foreign->on_overdue();
      return ask_worker(stop_for(cause.code, cause.detail),
                        options_->foreign ? options_->foreign->overdue_grace
                                          : timing.grace);
    case unit_effect::shorten_grace:
      return set_alarm(
        slot_alarm::escalation,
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
    case unit_effect::await_worker:
      return await_worker(cause);
    case unit_effect::abandon_worker:
      return abandon_worker();
    case unit_effect::release:
      return check_last_commit();
    case unit_effect::hurry_release:
      if (run_->repeats)
        run_->repeats->is_given_up = true;
      return;
    case unit_effect::retry:
      return sleep(0s);
    case unit_effect::retry_if_free:
      return sleep(0s, ec::lease_held);
    case unit_effect::wait_while_held:
      // Others wait for a unit that stands in the line of its name.
      return sleep(jittered(cause.also == ec::busy
                              ? std::min<duration>(timing.idle, 100ms)
                              : timing.idle,
                            options_->random->fraction()),
                   ec::lease_held);
    case unit_effect::wait_until_due:
      return rest(due_in);
    case unit_effect::back_off:
      return back_off(cause);
    case unit_effect::announce_retired:
      return observer.on_event(
        {.kind = event_kind::slot_retired, .tok = cause.tok});
    case unit_effect::announce_dead:
      return observer.on_event(
        {.kind = event_kind::slot_dead,
         .work_id = work_id_,
         .result = {.code = cause.code, .detail = cause.detail}});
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
  auto own = spec();
  request.skips_retired = own->skips_retired();
  request.is_nested = own->wait.is_nested;
  request.is_run = own->is<held_as::run>();
  request.repeats = !single_ || !request.wait   ? acquire_repeats::in_doubt
                    : options_->reports_outages ? acquire_repeats::never
                                                : acquire_repeats::always;
  if (single_) {
    request.poll = own->wait.poll;
    request.style = single_->style;
    request.places = own->places();
    request.timeout = own->wait.timeout;
    request.due = due_rule_of(*own);
  } else {
    request.due = due_;
    request.due_is_optional
      = !own->has_schedule() && due_ != backend::due_rule{};
    request.poll = options_->timing.idle;
    request.spread = request.poll / 5;
    request.style = wait_style::standby;
  }
  ask_for_grant(
    this, options_->lease, std::move(request), own->is<held_as::reader>(),
    [this](grant& won) { on_grant(won); },
    [this](const caf::error& err) { on_refusal(err); });
}

void slot::check_wishes() {
  auto& found = run_->held.found;
  // A store may ignore operation::skips_retired, so check the grant here too.
  auto own = spec();
  if (own->skips_retired() && found.exit == exit_mode::retired)
    return step(unit_events::give_back{ec::retire}, failed_run(ec::retire, {}));
  if (!admission_)
    return begin_attempt({});
  auto needs_past = options_->failures && depends_on_past(*own, found);
  post(this, slot_asks{index_, run_->held.tok.number(), run_->held.due_ignored,
                       needs_past ? state_digest(found.state) : 0,
                       found.exit == exit_mode::none})
    .send(admission_);
}

duration slot::answer_limit() const {
  return std::min(options_->timing.cleanup, slot_timing{}.cleanup);
}

void slot::back_off(const run_report& cause) {
  auto is_counted = failed_ && !cause.tok.empty();
  auto own = spec();
  auto pause = is_counted ? failed_->pause : own->pauses().backoff;
  // The backoff of a scheduled unit is long by default. After an outage of
  // the store, the run is still due, so retry sooner than that.
  if (!is_counted && is_outage(cause.code) && own->has_schedule())
    pause = std::min(pause, slot_timing{}.backoff);
  if (!is_counted || (failed_->attempts != 0 && !failed_->is_quarantined))
    options_->observer->on_event(
      {.kind = event_kind::slot_backoff,
       .tok = cause.tok,
       .work_id = work_id_,
       .result = {.code = cause.code, .detail = cause.detail},
       .span = pause});
  // A zero backoff means that the pool has given up this scheduled run.
  if (pause == 0s)
    return sleep(pause, ec::not_due);
  if (cause.tok.empty() && cause.code == ec::invalid_argument)
    return sleep(pause, cause.code, cause.detail);
  // Without a token, it was the acquire that failed, and not the work.
  if (cause.tok.empty()
      && (cause.code == ec::store_failed || is_outage(cause.code)))
    return sleep(pause, cause.code);
  sleep(pause,
        is_counted
            || (cause.recorded == exit_mode::abandoned && !is_loss(cause.code))
          ? ec::work_failed
          : ec::none);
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
    = admission_ ? std::min<duration>(spec()->pauses().rerun, 5s) : pause;
  sleep(pause - base + jittered(base, options_->random->fraction()));
}

void slot::sleep(duration pause, ec cause, std::string refusal) {
  post(this, slot_sleeps{index_, pause, cause, std::exchange(tally_, {}),
                         std::move(refusal)})
    .send(pool_);
}

} // namespace leasehold::internal
