// SPDX-License-Identifier: Apache-2.0
//
// The end of a run of an entity: its worker, its record and its last answer.
#include "leasehold/entities/activation.hpp"
#include "leasehold/entities/delivery.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/worker/closer.hpp"
#include "leasehold/worker/start.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <utility>

namespace leasehold::internal {

activation::ending& activation::end() {
  if (!end_)
    end_ = std::make_unique<ending>();
  return *end_;
}

// -- the worker ---------------------------------------------------------------

void activation::on_result(work_result result) {
  step(entity_events::leaving{});
  if (!end().reported)
    end_->reported = std::move(result);
}

void activation::dismiss(const caf::error& reason) {
  if (step(entity_events::dismissed{}) == entity_effect::stop_worker)
    stop_worker(reason);
}

void activation::stop_worker(const caf::error& reason) {
  auto& host = shared_.host;
  due_ = host.now() + host.options.timeout / state_.stops;
  control_->request_stop();
  host.self->send_exit(worker_, reason);
}

void activation::on_worker_down(const caf::error& reason) {
  step(entity_events::worker_down{});
  end().exit_reason = reason;
}

void activation::forget_worker() {
  if (worker_)
    shared_.workers.erase(std::exchange(worker_, nullptr).id());
  gate_ = nullptr;
  // Change the relay_key that answers must match, so that a late answer of the
  // worker is not taken for an answer of the LEASE.
  next_key();
}

void activation::abandon_worker() {
  auto& host = shared_.host;
  note_stuck_work(host.self->system(), tok_.work_id(), control_, worker_);
  host.options.observer->on_event({.kind = event_kind::slot_stuck,
                                   .tok = tok_,
                                   .span = host.options.timeout});
  post(host.self, stop_request{tok_}).send(host.options.lease);
  window_->lose(ec::lease_window_exhausted);
  forget_worker();
  rest();
}

void activation::conclude(const entity_state& before) {
  auto& x = end();
  auto& link = *control_->link;
  auto lost = window_->why_lost();
  // An entity has no work to complete, so it counts as a success if the worker
  // exits because it was asked to stop.
  auto obeyed
    = before.stops > 0 && x.exit_reason == caf::exit_reason::user_shutdown;
  auto result = x.reported;
  auto facts = end_work(*control_, worker_,
                        obeyed ? caf::error{} : x.exit_reason, result);
  if (facts.source == result_source::work)
    x.reported = result;
  x.result = std::move(*result);
  facts.owner = run_owner::host;
  if (auto work = verdict_on(facts).work; work != x.result.code)
    x.result = {work, std::move(x.result.detail), {}};
  auto code = lost != ec::none ? lost : x.result.code;
  x.has_failed = code != ec::none && code != ec::retire;
  auto detail = lost != ec::none ? "" : x.result.detail;
  auto why = x.has_failed ? "it ended with " + render(code, ec::none, detail)
                          : "it ended";
  if (before.has_call && may_have_begun()) {
    link.has_served = true;
    fail_call(why, code);
  } else if (before.has_call) {
    queue_.put_back();
  }
  forget_worker();
  if (state_.is_singleton) {
    end_session();
    control_ = nullptr;
    return;
  }
  if (x.has_failed)
    report_failure(*shared_.host.options.observer, tok_.work_id(), code,
                   detail);
  // If the worker has ended by itself before it took any request, it would do
  // so again for each waiting request. So all of them fail now.
  if (!link.has_served && before.stops == 0 && lost == ec::none) {
    why += ", before it took a request";
    if (head() == queue_head::ready && queue_.front().marker)
      finish_call({queue_.pop(), {}, fail(ec::work_failed, why)});
    refuse_waiting(why, code);
  }
  inspect();
}

void activation::end_session() {
  if (!home.session)
    return;
  control_->link->has_ended = end().exit_reason != caf::exit_reason::kill;
  shared_.shards.end_session(home, end_->reported, end_->exit_reason);
}

// -- the release or deletion of the entity's record ---------------------------

void activation::return_grant() {
  job_.reset();
  auto& x = end();
  x.result.reason = release_reason::unused;
  x.result.exit = unused_exit(found_exit_);
  x.state = found_state_;
  inspect();
}

void activation::inspect() {
  using write = detail::entity_link::write;
  auto& host = shared_.host;
  auto& x = *end_;
  auto& link = *control_->link;
  // Give the reads below the same time limit as a release, since an outage of
  // the store would delay both alike.
  due_ = host.now() + longest_release_wait;
  if (host.is_hurried || !window_->held())
    return;
  if (x.result.state) {
    x.state = x.result.state->empty() ? 0 : 1;
    link.has_written = true;
  }
  auto was_retired = found_exit_ == exit_mode::retired;
  auto is_for_good = link.is_deleted || x.result.code == ec::retire
                     || x.result.exit == exit_mode::retired;
  auto seems_empty
    = x.state ? *x.state == 0
              : link.last_write == write::cleared
                  || (link.last_write == write::none && found_state_ == 0);
  // Read the state from the store if the entity seems to have none, or if it
  // was retired before this run and seems to have written nothing since. The
  // worker may have stored a state in an SQL transaction of its own.
  x.awaits_state = !x.state && !is_for_good
                   && (seems_empty || (was_retired && !is_written()));
  if (x.awaits_state)
    shared_.requests.ask<prior>(host.options.lease, next_key(),
                                read_request{tok_, shared_.repeats},
                                host.self->context());
  // Acquire the lease on the alarm's record now, if the end of this run may
  // change the alarm. For example, if a retired entity has been written to
  // again, its stale alarm must be deleted.
  if (has_new_alarm() || (was_retired && is_written() && has_short_name())
      || ((is_for_good || seems_empty || x.last_call) && may_have_alarm()))
    alarm().hold();
}

bool activation::has_short_name() const {
  return shared_.host.options.type.size() + id.size()
         <= fleet::max_alarm_name_bytes;
}

bool activation::may_have_alarm() const {
  return alarm_
         || (found_exit_ != exit_mode::none && found_exit_ != exit_mode::retired
             && has_short_name());
}

bool activation::may_release(bool is_due) const {
  if (!alarm_ || alarm_->is_settled())
    return is_due || !end_->awaits_state;
  // Even after the time limit, wait for a new alarm to be stored, since a final
  // state or an answer may depend on it.
  return is_due && !alarm_->plan().has_new_time() && !alarm_->is_awaited();
}

bool activation::is_written() const {
  return control_->link->last_write != detail::entity_link::write::none
         || end_->result.state || (alarm_ && alarm_->plan().was_set());
}

bool activation::is_record_needless() const {
  auto& x = *end_;
  // Keep the record if it may have a state, or to tell the next run of a
  // failure. A failure needs no record if the entity is new and has never taken
  // a request.
  if (x.state != 0u
      || (x.has_failed
          && (found_exit_ != exit_mode::none || control_->link->has_served)))
    return false;
  if (!alarm_)
    return !may_have_alarm();
  auto was_alarm = x.last_call && x.last_call->request.marker;
  return alarm_->is_settled()
         && !alarm_->plan().outlasts(was_alarm ? alarm_->checked_us() : 0);
}

void activation::release() {
  auto& host = shared_.host;
  auto& x = *end_;
  auto& result = x.result;
  auto lost = window_->why_lost();
  if (has_new_alarm() && !alarm_->is_settled() && result.state
      && result.code != ec::retire) {
    x.has_failed = true;
    result
      = failed("its final state was not stored, because its alarm was not");
    report_failure(*host.options.observer, tok_.work_id(), result.code,
                   result.detail);
  }
  if (alarm_)
    alarm_->seal();
  if (found_exit_ == exit_mode::retired && !is_written()
      && x.state == found_state_) {
    result.exit = exit_mode::retired;
    if (lost != ec::none)
      result.reason = release_reason::unused;
  } else if (lost != ec::none && result.reason != release_reason::unused) {
    result.exit = exit_mode::abandoned;
  }
  auto facts = facts_in(result);
  facts.lost = lost;
  facts.owner = run_owner::host;
  auto verdict = verdict_on(facts);
  post(host.self, stop_request{tok_}).send(host.options.lease);
  // The entity waits this long for its release. After that, the LEASE goes on
  // with the release alone.
  due_ = host.now() + slot_timing{}.cleanup;
  next_key();
  if (verdict.release == exit_mode::none)
    return on_released({tok_, verdict.result, ec::none, {}});
  x.forgets
    = control_->link->is_deleted
      || (verdict.release != exit_mode::retired && is_record_needless());
  if (x.forgets)
    return shared_.requests.ask<confirmation>(
      host.options.lease, key(), forget_request{tok_, shared_.repeats},
      host.self->context());
  if (result.note.detail.empty())
    result.note.detail = result.detail;
  add_child_failures(*control_, result.note.detail);
  close_run(
    host.options.lease, facts,
    {tok_, std::move(result.state), std::move(result.note), shared_.repeats},
    [to = host.self->address(), number = serial](
      run_report got, const run_facts&, const caf::error& of_state) {
      tell_host(to, entity_released{number, std::move(got), of_state});
    });
}

void activation::on_released(const run_report& got) {
  if (state_.phase != entity_phase::releasing
      || got.tok.number() != tok_.number())
    return;
  end_->recorded = got.recorded;
  end_->release_code = got.code;
  step(entity_events::released{});
  rest();
}

void activation::rest() {
  finish_last_call();
  if (control_->link->has_asked_alarm)
    control_->link->refuse(fail(ec::lease_expired, "the entity has ended"));
  if (auto keeper = std::exchange(alarm_, nullptr);
      keeper && !keeper->failure()) {
    keeper->let_go();
  } else if (keeper) {
    report_failure(*shared_.host.options.observer, tok_.work_id(),
                   code_of(keeper->failure()),
                   "its alarm could not be read or stored: "
                     + describe_error(keeper->failure()));
    // Drop the due alarms from the entity's queue; they are the items with a
    // `marker`. The scan that finds due alarms delivers them again after a
    // pause.
    queue_.remove_if(false, [](auto& each) { return each.marker != nullptr; });
  }
  due_ = {};
  quiet_at_ = host_time::max();
  end_.reset();
  tok_ = {};
  window_ = nullptr;
  control_ = nullptr;
}

void activation::finish_last_call() {
  auto& x = end();
  auto call = std::move(x.last_call).value_or(answered_call{});
  auto is_gone = x.recorded == exit_mode::retired
                 || (x.forgets && x.recorded != exit_mode::none);
  if (is_gone && alarm_)
    alarm_->cancel();
  if (!is_gone && (x.has_failed || x.release_code != ec::none)) {
    auto code = x.release_code != ec::none ? x.release_code : ec::work_failed;
    call.failure = perhaps_handled(
      name(), "it ended with " + render(code, ec::none, x.result.detail), code);
    // Turn a successful answer into the error: the caller must not rely on the
    // entity's deletion, or on the removal of an earlier alarm.
    if (!error_in(call.content))
      call.content = any_message(call.failure);
  }
  finish_call(std::move(call));
}

} // namespace leasehold::internal
