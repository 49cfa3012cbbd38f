// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/slot.hpp"

#include "leasehold/protocol/invariant.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/slot/closer.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace leasehold::internal {

namespace {

using std::chrono::duration_cast;
using namespace std::chrono_literals;

// Added to the grace period, so that a worker that stops on time is not killed.
constexpr duration kill_slack = 500ms;

// Retries of the final checkpoint and the release: a server restart or failover
// must not cause finished work to run again.
constexpr retry_policy cleanup_pauses{100ms, 500ms, 0.2};

// A worker that outlasts its grace period gets another exit message, is then
// killed, and is finally abandoned.
constexpr int kill_step = 2;

constexpr const char* stopped_early = "it was stopped before it began";

// A LEASE that has ended will not come back.
bool has_ended(const caf::error& err) {
  return err == caf::sec::request_receiver_down;
}

// How a worker that sent no result ended, by its exit reason.
work_result result_of(const caf::error& reason) {
  if (!reason)
    return {};
  if (auto code = error_as<ec>(reason))
    return {*code, detail_of(reason), std::nullopt};
  if (reason == caf::sec::runtime_error)
    return {ec::work_threw, "the worker threw an exception", std::nullopt};
  return {ec::work_failed, "the worker ended: " + caf::to_string(reason),
          std::nullopt};
}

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
  if (!options.observer)
    options.observer = std::make_shared<pool_observer>();
  if (!options.random)
    options.random = system_random();
  return std::make_shared<slot_options>(std::move(options));
}

run_report failed_run(ec code, std::string detail, ec also) {
  return {token{}, code, also, std::move(detail)};
}

slot::slot(caf::actor_config& cfg, std::string work_id, std::uint32_t index,
           slot_keeper pool, slot_judge judge,
           std::shared_ptr<const slot_options> options)
  : slot_impl::base(cfg), work_id_(std::move(work_id)), index_(index),
    pool_(std::move(pool)), judge_(std::move(judge)),
    options_(std::move(options)), watches_(this) {
  // nop
}

const char* slot::name() const {
  return "leasehold.slot";
}

slot::behavior_type slot::make_behavior() {
  return {
    [this](work_result& result) {
      // Ignore late results of earlier workers.
      if (run_ && !run_->result && current_sender() == run_->worker)
        run_->result = std::move(result);
    },
    [this](const slot_stop& request) { stop(request.how); },
    [this](const slot_go& go) {
      if (is_paused()) {
        go_ = go;
        acquire();
      }
    },
    [this](const slot_wake&) {
      if (is_paused())
        post(this, slot_wants{index_}).send(pool_);
    },
    [this](slot_order& order) { obey(order); },
    [this](const slot_yields& x) {
      // Ignore late messages of earlier runs.
      if (run_ && run_->worker && run_->held.tok.number() == x.number) {
        run_->yielded = true;
        enter(slot_phase::running, false);
      }
    },
    [this](run_once& request) -> caf::result<run_report> {
      single_ = std::make_unique<single_run>();
      single_->call = std::move(request.call);
      single_->promise = make_response_promise<run_report>();
      auto promise = single_->promise;
      acquire();
      return promise;
    },
    [this](const wake&) {
      if (run_ && run_->escalate_at && clock().now() >= *run_->escalate_at)
        escalate();
      if (run_ && run_->clean_up_at && clock().now() >= *run_->clean_up_at)
        clean_up();
    },
  };
}

void slot::on_exit() {
  // Only if this actor failed in the middle of a run: let the lease lapse, or
  // our own process would keep it from our successor forever.
  if (run_) {
    post_anon(options_->lease, stop_request{run_->held.tok});
    run_->control->request_stop();
    if (run_->worker)
      caf::anon_send_exit(run_->worker, caf::exit_reason::user_shutdown);
  }
  run_.reset();
  if (single_)
    single_->promise.deliver(fail(ec::work_threw, "the slot actor failed"));
  single_.reset();
  pool_ = nullptr;
  judge_ = nullptr;
  // A timer may keep this object for a whole grace, but not its LEASE.
  options_.reset();
}

void slot::stop(stop_mode how) {
  stop_ = std::max(stop_.value_or(how), how);
  if (phase_ == slot_phase::stopping) {
    if (run_->clean_up_at && how == stop_mode::now)
      clean_up();
  } else if (phase_ == slot_phase::running) {
    if (how != stop_mode::drain && !run_->result)
      run_->control->request_stop(release_reason::stop);
    // Not a kill: a worker that owns more than itself, a child process say,
    // must have ended all of it before the lease is released.
    if (how == stop_mode::now)
      ask_worker(fail(ec::cancelled, "stopped at once"), duration::zero());
    else if (how == stop_mode::stop)
      ask_worker(caf::exit_reason::user_shutdown, options_->timing.grace);
  } else if (run_) {
    give_back(ec::cancelled, stopped_early);
  } else if (phase_ == slot_phase::acquiring) {
    // Wait for an attempt in flight, so that we can give back its grant.
    post(this, cancel_acquire{ticket_, true}).send(options_->lease);
    // But not forever: the LEASE gives back a later grant, if it is still
    // alive.
    post(this, cancel_acquire{ticket_, false})
      .delay(options_->timing.cleanup)
      .send(options_->lease);
  } else if (is_paused()) {
    end(slot_phase::stopped);
  }
}

void slot::acquire() {
  enter(slot_phase::acquiring, true);
  ticket_ = options_->random->next() | 1;
  acquire_request request;
  request.work_id = work_id_;
  request.ticket = ticket_;
  if (single_) {
    request.wait = single_->call.wait;
    request.poll = single_->call.poll;
    request.timeout = single_->call.timeout;
    request.due.since_begin
      = std::clamp(single_->call.at_most_every, duration::zero(), max_duration);
  } else {
    request.wait = go_.wait;
    request.due = go_.due;
    request.due_is_optional = go_.due.since_end > duration::zero();
    request.poll = options_->timing.idle;
    request.spread = request.poll / 5;
  }
  // No timeout: a LEASE answers each call, also when it ends, and one that
  // waits for a lease may wait for days.
  post(this, std::move(request))
    .request(options_->lease, caf::infinite)
    .then([this](grant& won) { on_grant(won); },
          [this](const caf::error& err) { on_refusal(err); });
}

void slot::on_refusal(const caf::error& why) {
  auto recall = std::exchange(recall_, nullptr);
  auto code = code_of(why);
  auto is_recalled = recall && code == ec::cancelled && !stop_;
  if (single_) {
    report(is_recalled ? failed_run(recall->code, recall->detail)
                       : failed_run(code, detail_of(why), also_of(why)));
  } else if (stop_) {
    end(slot_phase::stopped);
  } else if (is_recalled) {
    sleep(slot_phase::idle, 0s, ec::lease_held);
  } else if (code == ec::paused || code == ec::handover) {
    sleep(slot_phase::idle, 0s);
  } else if (code == ec::not_due) {
    rest(due_in(why));
  } else if (code == ec::lease_held) {
    sleep(slot_phase::idle,
          jittered(options_->timing.idle, options_->random->fraction()), code);
  } else {
    auto pause = options_->timing.backoff;
    options_->observer->on_slot_backoff(work_id_, token{}, code, detail_of(why),
                                        pause);
    sleep(slot_phase::backoff, pause);
  }
}

void slot::on_grant(grant& won) {
  if (run_) {
    broken("a slot has one run at a time", work_id_);
    post(this, stop_request{won.tok}).send(options_->lease);
    quit(ec::work_threw);
    return;
  }
  recall_.reset();
  run_ = std::make_unique<run>();
  run_->held = std::move(won);
  run_->control = std::make_shared<work_control>(run_->held.window);
  if (stop_)
    give_back(ec::cancelled, stopped_early);
  else if (judge_)
    post(this,
         slot_asks{index_, run_->held.tok.number(), run_->held.due_ignored})
      .send(judge_);
  else
    begin();
}

void slot::obey(slot_order& order) {
  if (order.number != (run_ ? run_->held.tok.number() : 0))
    return;
  if (phase_ == slot_phase::running) {
    if (run_->result || run_->control->stop_requested())
      return;
    run_->control->request_stop(order.code == ec::paused
                                  ? release_reason::pause
                                  : release_reason::handover);
    ask_worker(stop_for(order.code, order.detail), options_->timing.grace);
    run_->order = std::move(order);
    return;
  }
  if (phase_ != slot_phase::acquiring)
    return;
  if (!run_) {
    recall_ = std::make_unique<slot_order>(std::move(order));
    post(this, cancel_acquire{ticket_, true}).send(options_->lease);
  } else if (order.code != ec::none) {
    run_->order.code = order.code;
    give_back(order.code, std::move(order.detail));
  } else {
    begin();
  }
}

void slot::give_back(ec why, std::string detail) {
  run_->unused = true;
  run_->result
    = work_result{why, std::move(detail), {}, release_reason::unused};
  conclude();
}

void slot::begin() {
  auto& held = run_->held;
  if (auto why = held.window->why_lost(); why != ec::none) {
    give_back(why, printable(work_id_) + " was lost before its work began");
    return;
  }
  enter(slot_phase::running, true);
  // On the thread that ends the HOLD: this actor's turn may come much later.
  held.hold->attach_functor([control = run_->control](const caf::error& why) {
    if (why)
      control->request_stop();
  });
  watches_.add(this, held.hold,
               [this](const caf::error& reason) { on_hold_down(reason); });
  options_->observer->on_slot_acquired(held.tok, held.found);
  assignment job{held.tok,     held.found,      held.hold,
                 held.window,  options_->lease, slot_actor{slot_impl{this}},
                 run_->control};
  try {
    run_->worker = options_->work(system(), std::move(job));
    if (!run_->worker)
      run_->result = work_result{
        ec::work_threw, "the worker factory returned no actor", {}};
  } catch (const std::exception& x) {
    run_->result = work_result{ec::work_threw, x.what(), {}};
  } catch (...) {
    run_->result
      = work_result{ec::work_threw, "an exception of unknown type", {}};
  }
  if (!run_->worker) {
    conclude();
    return;
  }
  watches_.add(this, run_->worker,
               [this](const caf::error& reason) { on_worker_down(reason); });
}

void slot::on_hold_down(const caf::error& reason) {
  if (!run_)
    return;
  run_->control->request_stop();
  auto code = code_of(reason);
  if (code == ec::none)
    return; // We stopped it ourselves.
  // Anything but a lease code means that the LEASE itself ended.
  run_->lost = is_loss(code) ? code : ec::cancelled;
  run_->lost_also = also_of(reason);
  run_->lost_detail = detail_of(reason);
  if (run_->worker) {
    auto left = duration_cast<duration>(run_->held.window->until_end());
    escalate_in(std::clamp(left, duration::zero(), options_->timing.grace));
  }
}

void slot::on_worker_down(const caf::error& reason) {
  if (!run_)
    return;
  run_->worker = nullptr;
  run_->escalate_at.reset();
  if (!run_->result)
    run_->result
      = run_->escalations >= kill_step
          ? work_result{ec::work_threw, "the worker had to be killed", {}}
          : result_of(reason);
  conclude();
}

void slot::ask_worker(const caf::error& reason, duration grace) {
  run_->control->request_stop();
  send_exit(run_->worker, reason);
  escalate_in(grace + kill_slack);
}

void slot::escalate_in(duration pause) {
  auto when = clock().now() + pause;
  if (run_->escalate_at && *run_->escalate_at <= when)
    return;
  run_->escalate_at = when;
  post(this, wake{}).delay(pause).send(slot_impl{this});
}

void slot::escalate() {
  auto step = ++run_->escalations;
  run_->escalate_at.reset();
  if (step < kill_step) {
    auto why = run_->lost == ec::none ? ec::cancelled : run_->lost;
    ask_worker(fail(why, run_->lost_detail), duration::zero());
    return;
  }
  if (step == kill_step) {
    // What it owned may live on for a while, child processes say: its lease is
    // not released but lapses.
    ask_worker(caf::exit_reason::kill, duration::zero());
    return;
  }
  options_->observer->on_slot_stuck(run_->held.tok, options_->timing.grace);
  // A function that does not return cannot be helped. Nothing keeps its lease
  // alive from here on; in a shutdown nobody waits for it.
  post(this, stop_request{run_->held.tok}).send(options_->lease);
  if (stop_) {
    auto tok = run_->held.tok;
    auto lost = is_loss(run_->lost) ? run_->lost : ec::none;
    run_.reset();
    if (single_)
      report(
        {tok, lost == ec::none ? ec::cancelled : lost, ec::none,
         "the work did not stop within its grace period and was left running",
         exit_mode::none, lost});
    else
      end(slot_phase::stopped);
  }
}

void slot::conclude() {
  auto& x = *run_;
  if (x.worker) {
    x.lost = ec::lease_window_exhausted;
    x.lost_detail
      = broken("no lease is released while its worker lives", work_id_);
    send_exit(x.worker, caf::exit_reason::kill);
  }
  watches_.remove(this, x.held.hold.address());
  // The HOLD's down message may still be on its way; the window knows.
  if (x.lost == ec::none)
    x.lost = x.held.window->why_lost();
  x.plan = plan_end(
    {x.result->code, x.lost, x.result->state.has_value(), x.result->exit});
  // After a loss the worker only knows that it was stopped.
  x.detail = !x.lost_detail.empty() ? x.lost_detail
             : x.lost != ec::none   ? std::string{explain(x.lost)}
                                    : x.result->detail;
  if (x.unused && x.plan.release != exit_mode::none)
    x.plan.release = unused_exit(x.held.found.exit);
  // Work that retires is complete, whatever it was asked.
  if (x.result->reason == release_reason::none && x.result->code != ec::retire)
    x.result->reason = x.control->stop_reason();
  enter(slot_phase::stopping, true);
  // Never renew after the work has ended; and a renewal in flight is ignored.
  post(this, stop_request{x.held.tok}).send(options_->lease);
  x.cleanup_end = clock().now() + options_->timing.cleanup;
  clean_up();
}

void slot::clean_up() {
  run_->clean_up_at.reset();
  if (run_->plan.checkpoint)
    store_final_state();
  else
    release();
}

bool slot::tries_again(ec got) {
  // Reserve time for the release in case the checkpoint keeps failing.
  auto end = run_->cleanup_end;
  if (run_->plan.checkpoint)
    end -= options_->timing.cleanup / 5;
  auto pause = retry_wait(cleanup_pauses, ++run_->attempts,
                          options_->random->fraction());
  auto when = clock().now() + pause;
  if (!is_outage(got) || stop_ == stop_mode::now || when >= end)
    return false;
  run_->clean_up_at = when;
  post(this, wake{}).delay(pause).send(slot_impl{this});
  return true;
}

void slot::store_final_state() {
  auto both = spawn_closer(
    system(), options_->lease,
    checkpoint_request{run_->held.tok, run_->result->state}, to_release());
  post(this, wake{})
    .request(both, run_->cleanup_end - clock().now())
    .then(
      [this](run_report& got) {
        run_->plan = after_checkpoint(run_->plan, ec::none);
        on_release(got.code, std::move(got.detail));
      },
      [this, both](const caf::error& err) {
        send_exit(both, caf::exit_reason::user_shutdown);
        auto code = cleanup_code(err);
        if (!has_ended(err) && tries_again(code))
          return;
        run_->plan = after_checkpoint(run_->plan, code);
        run_->detail = render(err);
        release();
      });
}

release_request slot::to_release() const {
  return {run_->held.tok, run_->plan.release, run_->result->reason, note()};
}

run_note slot::note() const {
  auto result = run_->result->note;
  if (result.detail.empty() && run_->plan.result != ec::none)
    result.detail = run_->detail;
  if (!run_->order.detail.empty())
    result.reason = run_->order.detail;
  if (single_) {
    result.period = single_->call.at_most_every;
    return result;
  }
  result.pool = options_->pool;
  if (auto& times = options_->schedule; times && go_.due.at_us != 0) {
    result.due_us = go_.due.at_us;
    result.next_us = times->next(go_.due.at_us);
  } else {
    result.rerun = options_->timing.rerun;
  }
  return result;
}

void slot::release() {
  auto left = run_->cleanup_end - clock().now();
  if (run_->plan.release == exit_mode::none) {
    // Its lease is left to lapse, though this process lives.
    if (run_->plan.result == ec::work_threw && !run_->detail.empty()) {
      auto failure = note();
      failure.ending = run_ending::failed;
      post_anon(options_->lease, read_request{run_->held.tok, failure});
    }
    settle(run_->plan.result);
    return;
  }
  if (left <= time_point::duration::zero()) {
    settle(after_release(run_->plan, ec::deadline_exceeded));
    return;
  }
  post(this, to_release())
    .request(options_->lease, left)
    .then([this](const confirmation&) { on_release(ec::none, {}); },
          [this](const caf::error& err) {
            on_release(cleanup_code(err), render(err), has_ended(err));
          });
}

void slot::on_release(ec got, std::string detail, bool is_final) {
  if (got == ec::none) {
    run_->recorded = run_->plan.release;
    // A grant that the wishes turned down was never reported as acquired.
    if (run_->lost == ec::none
        && (!run_->unused || run_->order.code == ec::none))
      options_->observer->on_slot_released(run_->held.tok, run_->recorded);
  } else if (!is_final && tries_again(got)) {
    return;
  } else {
    run_->detail = std::move(detail);
  }
  settle(after_release(run_->plan, got));
}

void slot::settle(ec result) {
  auto ended = std::move(run_);
  auto& tok = ended->held.tok;
  if (ended->unused) {
    // As if there had been no grant: nobody worked with it.
    on_refusal(fail(ended->result->code, ended->result->detail));
    return;
  }
  auto obeyed = ended->order.code != ec::none
                && ended->recorded != exit_mode::none && ended->lost == ec::none
                && ended->plan.work != ec::retire
                && result != ec::work_permanent;
  if (obeyed) {
    result = ended->order.code;
    ended->detail = ended->order.detail;
  }
  if (single_) {
    auto lost = result == ec::fenced ? result : ended->lost;
    report({tok, result, result == ended->lost ? ended->lost_also : ec::none,
            ended->detail, ended->recorded, is_loss(lost) ? lost : ec::none});
    return;
  }
  auto& timing = options_->timing;
  auto& observer = *options_->observer;
  auto step = after_run(result, ended->recorded);
  if (step == next_step::again)
    observer.on_slot_lost(tok, result, ended->detail);
  if (step == next_step::retire) {
    observer.on_slot_retired(tok);
    end(slot_phase::retired);
  } else if (step == next_step::die) {
    observer.on_slot_dead(work_id_, result, ended->detail);
    end(slot_phase::dead);
  } else if (stop_) {
    end(slot_phase::stopped);
  } else if (obeyed || (step == next_step::again && ended->yielded)) {
    enter(slot_phase::idle, false);
    post(this, slot_wants{index_}).send(pool_);
  } else if (step == next_step::again) {
    acquire();
  } else if (step == next_step::rerun) {
    rest(go_.due.at_us != 0 ? std::nullopt : std::optional{timing.rerun});
  } else {
    observer.on_slot_backoff(work_id_, tok, result, ended->detail,
                             timing.backoff);
    auto has_failed
      = ended->recorded == exit_mode::abandoned && !is_loss(result);
    sleep(slot_phase::backoff, timing.backoff,
          has_failed ? ec::work_failed : ec::none);
  }
}

void slot::rest(std::optional<duration> time) {
  if (!time && go_.due.at_us != 0) {
    sleep(slot_phase::idle, 0s, ec::not_due);
    return;
  }
  auto pause = std::clamp<duration>(time.value_or(options_->timing.idle), 1ms,
                                    max_duration);
  // Members wake at nearly the same time, so that each can take over from the
  // one that gets the unit.
  auto base = judge_ ? std::min<duration>(options_->timing.rerun, 5s) : pause;
  sleep(slot_phase::idle,
        pause - base + jittered(base, options_->random->fraction()));
}

void slot::sleep(slot_phase phase, duration pause, ec cause) {
  enter(phase, false);
  post(this, slot_sleeps{index_, pause, cause}).send(pool_);
}

void slot::end(slot_phase how) {
  enter(how, false);
  quit();
}

void slot::report(run_report result) {
  std::exchange(single_, nullptr)->promise.deliver(std::move(result));
  end(slot_phase::stopped);
}

void slot::enter(slot_phase phase, bool permit) {
  phase_ = phase;
  if (pool_)
    post(this, slot_is{index_, phase, permit}).send(pool_);
}

bool slot::is_paused() const {
  return phase_ == slot_phase::idle || phase_ == slot_phase::backoff;
}

} // namespace leasehold::internal

namespace leasehold {

void yield_place(const assignment& job) {
  post_anon(caf::actor_cast<caf::actor>(job.slot),
            internal::slot_yields{job.tok.number()});
}

} // namespace leasehold
