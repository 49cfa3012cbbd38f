// SPDX-License-Identifier: Apache-2.0
//
// What a SLOT does with work that outlasts its grace period, and that nothing
// can end.
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/lease/lone_slots.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <utility>

namespace leasehold::internal {

void slot::watch_stop(duration grace) {
  // As long as the three steps of an escalation would take.
  if (grace < max_duration)
    set_alarm(slot_alarm::stuck, grace + 3 * kill_slack);
}

void slot::watch_foreign_stop() {
  if (options_->foreign)
    watch_stop(options_->foreign->overdue_grace);
}

void slot::note_overdue_stop() {
  if (run_->is_in_history)
    return;
  run_note running;
  running.is_stuck = true;
  post_anon(options_->lease,
            note_request(run_->held.tok, with_run_details(running)));
}

void slot::report_stuck(const char* consequence) {
  auto& observer = *options_->observer;
  observer.on_event({.kind = event_kind::slot_stuck,
                     .tok = run_->held.tok,
                     .span = options_->timing.grace});
  // Log the problem here if no observer of the user reports it.
  if (single_ || !observer.has_readers())
    log_line("the work on " + printable(work_id_)
             + " has not stopped within its grace period, so " + consequence
             + "; make it end when it is asked to stop");
}

void slot::await_worker(const run_report& cause) {
  if (!std::exchange(run_->is_stuck, true)) {
    report_stuck("it keeps its lease until it ends");
    note_overdue_stop();
  }
  if (state_.stop && !is_alone_ && !run_->control->family().is_awaited)
    leave_owner(cause);
}

void slot::leave_owner(const run_report& cause) {
  is_alone_ = true;
  note_stuck_work(system(), work_id_, run_->control, run_->worker);
  // The owner may end the LEASE as soon as it has its answer.
  add_lone_slot(options_->lease);
  if (single_)
    std::exchange(single_->promise, {}).deliver(cause);
  if (pool_)
    post(this, slot_is{index_, unit_phase::stopped, run_tally::none, true})
      .send(pool_);
  pool_ = nullptr;
  admission_ = nullptr;
}

void slot::send_last_note(const run_note& failure) {
  // This SLOT may end at once, and the LEASE must not follow it before the note
  // is stored.
  auto& lease = options_->lease;
  add_lone_slot(lease);
  ask_then<confirmation>(
    lease, note_request(run_->held.tok, with_run_details(failure)),
    [lease](const caf::expected<confirmation>&) { remove_lone_slot(lease); });
}

void slot::abandon_worker() {
  if (!options_->foreign)
    note_stuck_work(system(), work_id_, run_->control, run_->worker);
  report_stuck("its lease will lapse");
  // Record which limit the work has passed, or the history would show a crash.
  if (run_->lost == ec::none && !run_->is_in_history) {
    work_result failure;
    if (run_->passed_limit != ec::none) {
      run_->is_in_history = true;
      explain_overdue(failure);
      failure.note.ending = run_ending::failed;
      failure.note.detail = failure.detail;
    }
    add_child_failures(*run_->control, failure.note.detail);
    if (!failure.note.detail.empty())
      send_last_note(failure.note);
  }
  post(this, stop_request{run_->held.tok}).send(options_->lease);
}

} // namespace leasehold::internal
