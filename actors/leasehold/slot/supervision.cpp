// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT starts its worker, notices its end, and makes it end.
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"

#include <typeinfo>
#include <utility>

namespace leasehold::internal {

using namespace std::chrono_literals;

void slot::start_worker() {
  auto& held = run_->held;
  watches_.add(this, held.hold,
               [this](const caf::error& reason) { on_hold_down(reason); });
  options_->observer->on_event(
    {.kind = event_kind::slot_acquired, .tok = held.tok, .found = held.found});
  assignment job{held.tok,     held.found,      held.hold,
                 held.window,  options_->lease, slot_actor{slot_impl{this}},
                 run_->control};
  run_->began = clock().now();
  auto& start = run_->start;
  job.info = {start.due_us, std::max(start.attempt, 1u),
              start.standing && start.standing->is_triggered};
  job.info.date = std::move(run_->date);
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
  auto& control = *run_->control;
  control.spec = spec();
  control.progress_within
    = control.spec->limits.progress_within.value_or(duration::zero());
  run_->worker = start_work(options_->work, system(), std::move(job),
                            options_->timing.grace, run_->result);
  if (!run_->worker)
    return await_children();
  watches_.add(this, run_->worker,
               [this](const caf::error& reason) { on_worker_down(reason); });
  set_limits();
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
      && reason == caf::exit_reason::kill) {
    family.may_have_remains = true;
    run_->result
      = work_result{ec::work_threw, "the worker had to be killed", {}};
  }
  await_children();
}

void slot::await_children() {
  auto& family = run_->control->family();
  if (!family.has_children())
    return on_work_over();
  run_->awaits_children = true;
  family.after_children([self = slot_impl{this}] { post_anon(self, wake{}); });
  // The worker has ended, so the alarm now only decides when to log that the
  // release waits for its children. Children that are draining (handling their
  // last messages after a success) first have their grace period.
  if (!family.is_draining())
    set_alarm(slot_alarm::grace, slot_timing{}.grace);
  else if (options_->timing.grace < max_duration)
    set_alarm(slot_alarm::grace, options_->timing.grace + 2 * kill_slack);
  watch_stop(options_->timing.grace);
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
  if (run_->worker
      && (has_result() || run_->control->family().has_had_children())
      && options_->timing.grace < max_duration)
    set_alarm(slot_alarm::escalation, options_->timing.grace + kill_slack);
  return true;
}

void slot::on_work_over() {
  // From now on, a loss shows in the lease's window. A down message would be an
  // event that the next phase cannot have.
  watches_.remove(this, run_->held.hold.address());
  if (place_)
    watches_.remove(this, place_->held.hold.address());
  run_->facts
    = end_work(*run_->control, run_->worker, run_->exit_reason, run_->result);
  run_->worker = nullptr;
  run_->awaits_children = false;
  step(unit_events::worker_down{});
}

void slot::end_grace() {
  if (run_->awaits_children && !run_->control->family().is_draining())
    log_line("the release of " + printable(work_id_)
             + " waits for a child of its worker; make that child return "
               "when its stop token fires");
  else
    run_->control->end_grace(
      fail(ec::cancelled, "it did not stop within its grace period"));
}

void slot::escalate() {
  auto lost = is_loss(run_->lost) ? run_->lost : ec::none;
  auto gives_up = run_->lost != ec::none || run_->passed_limit != ec::none;
  step(unit_events::grace_over{gives_up},
       {run_->held.tok, lost == ec::none ? ec::cancelled : lost, ec::none,
        "the work did not stop within its grace period and was left running",
        exit_mode::none, lost});
}

void slot::ask_worker(const caf::error& reason, duration grace) {
  // Do not fire the stop token while the worker's children handle their last
  // messages after a success, or they might skip those messages.
  if (!run_->control->family().is_draining())
    run_->control->request_stop();
  send_exit(run_->worker, reason);
  if (grace >= max_duration)
    return;
  // Even with a grace period of zero, give the worker a moment to handle the
  // exit message.
  set_alarm(slot_alarm::grace, grace > 0s ? grace : kill_slack);
  set_alarm(slot_alarm::escalation, grace + kill_slack);
}

} // namespace leasehold::internal
