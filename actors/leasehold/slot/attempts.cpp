// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT counts the failures of its unit. A `unit_standing` holds the count
// and the times for which runs are scheduled. The SLOT gets it at the start of
// a run, and writes the updated one into the run's history entry (a `run_note`)
// at the end.
#include "leasehold/backend/due.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/state_trail.hpp"
#include "leasehold/worker/entity_link.hpp"
#include "leasehold/worker/start.hpp"

namespace leasehold::internal {

bool slot::has_singleton_ended() const {
  return run_->control && run_->control->link && run_->control->link->has_ended;
}

void slot::end_attempt() {
  auto& x = *run_;
  auto& facts = x.facts;
  // The down message that reports a lost lease may still be on its way, so
  // `facts.lost` below also asks the lease's `window` object, which knows of a
  // loss at once.
  facts.is_dropped
    = is_gone(caf::actor_cast<caf::strong_actor_ptr>(x.held.hold));
  facts.lost = x.lost != ec::none ? x.lost : x.held.window->why_lost();
  if (auto* last = shared_by<last_checkpoint>(x.held.hold))
    facts.unstored = last->failure;
  facts.is_in_history = x.is_in_history;
  facts.lost_also = x.lost_also;
  facts.is_overdue
    = x.is_stopped_by_limit && x.passed_limit == ec::deadline_exceeded;
  facts.is_stalled = x.is_stopped_by_limit && x.passed_limit == ec::work_failed;
  facts.is_hurried = state_.stop == stop_mode::now;
  facts.veto = state_.veto;
  auto own = spec();
  facts.owner = x.control->link ? run_owner::host : own->owner;
  facts.has_schedule = own->has_schedule();
  facts.is_afresh = own->state.is_afresh();
  facts.never_retires = own->runs<when::once>();
  facts.was_retired = x.held.found.exit == exit_mode::retired;
  // The worker of a singleton may outlive a HOST that has failed.
  if (x.control->link && !has_singleton_ended())
    facts.may_have_remains = true;
  auto verdict = verdict_on(facts);
  if (place_) {
    place_->lapses = verdict.may_go_on;
    place_.reset();
  }
  auto& result = *x.result;
  if (verdict.is_overdue)
    explain_overdue(result);
  else if (verdict.lacks_result)
    result.detail = "its worker ended without a result; call finish(self, job, "
                    "...) on each path, also in the handlers of errors";
  else if (verdict.is_uncommitted && facts.uncommitted == ec::work_failed)
    result.detail = uncommitted_text;
  else if (verdict.is_uncommitted)
    result.detail = "the store did not say whether its last checkpoint_in was "
                    "committed: "
                    + std::string{explain(facts.uncommitted)};
  else if (verdict.work == ec::cancelled && facts.work == ec::none)
    result.detail = "its lease was stopped before it gave a result";
  else if (verdict.result == ec::cancelled && facts.work == ec::none)
    result.detail = "it was stopped, and did not say that it is complete";
  else if (verdict.result == facts.unstored && verdict.work != facts.work)
    result.detail = "its last checkpoint was not stored: "
                    + std::string{explain(facts.unstored)};
  auto has_failed = verdict.tally == run_tally::failed
                    || verdict.tally == run_tally::unstarted;
  if (!has_failed || single_ || !options_->failures)
    return conclude();
  if (verdict.stores_state) {
    x.count = count_failure(state_digest(result.state));
    x.count_without_state = count_failure(0);
    return conclude();
  }
  // Read the state to see whether the failed run has made progress: the work
  // may have stored it in a transaction of its own.
  auto repeats = x.repeats = make_repeats();
  auto is_awaited
    = [this, repeats] { return run_ && run_->repeats == repeats; };
  post(this, read_request{x.held.tok, repeats})
    .request(options_->lease, caf::infinite)
    .then(
      [this, is_awaited](const prior& now) {
        if (!is_awaited())
          return;
        run_->count = count_failure(state_digest(now.state));
        conclude();
      },
      [this, is_awaited](const caf::error&) {
        if (is_awaited())
          conclude();
      });
  limit_count_wait();
}

void slot::limit_count_wait() {
  if (state_.stop && run_ && run_->repeats && !run_->ended_at)
    set_alarm(slot_alarm::count, answer_limit() / 5);
}

slot::failure_count slot::count_failure(std::uint32_t state) const {
  auto& x = *run_;
  auto& result = *x.result;
  auto standing = to_standing(x.start.standing.value_or(unit_standing{}));
  standing.is_open = true;
  standing.state = state_digest(x.held.found.state);
  if (x.start.due_us != 0)
    standing.due.tried = to_time(x.start.due_us);
  auto length = std::chrono::floor<duration>(clock().now() - x.began);
  auto failed = to_entry({.holder_id = x.held.tok.holder_id(),
                          .ending = run_ending::failed,
                          .seen_us = length.count(),
                          .note = with_start(result.note, x.start)});
  auto& note = failed.note;
  note.attempt = standing.counts.attempts + 1;
  count_run(standing, failed);
  // If the stored state is unknown, the next grant shows whether this run has
  // made progress.
  if (state != 0)
    note_progress(standing, state);
  // If a singleton threw after it had served a request, reset its failure
  // count. Otherwise bad requests would lengthen its backoff for all callers.
  if (result.code == ec::work_threw && has_singleton_ended()
      && x.control->link->has_served)
    clear_failures(standing.counts);
  auto own = spec();
  standing.counts.pause
    = backoff_after(standing.counts.failures, own->pauses().backoff, x.policy);
  if (note.detail.empty())
    note.detail = result.detail.empty() ? std::string{explain(result.code)}
                                        : result.detail;
  add_child_failures(*x.control, note.detail);
  failure_count out;
  auto policy = x.policy;
  auto is_permanent = verdict_on(x.facts).is_permanent;
  if (is_permanent && !own->has_schedule()) {
    // After a permanent failure, each pool of the fleet tries the unit once and
    // then ends its SLOT. Only the first pool reports that it gives up.
    out.gives_up = !standing.counts.has_given_up;
    standing.counts.has_given_up = true;
  } else if (is_permanent) {
    policy.attempts = 1;
    standing.counts.crashed_attempts.clear();
    out.gives_up = judge_failure(standing, failed, policy);
  } else if (state != 0 && !includes_crashes(standing.counts)) {
    // Decide here whether to give the unit up. If the state is unknown or the
    // count includes crashes, the pool's planner decides instead. It reads the
    // state, and the history, which tells lost leases from crashes.
    out.gives_up = judge_failure(standing, failed, policy);
  }
  note.standing = to_public(standing);
  out.note = std::move(note);
  return out;
}

void slot::keep_failure(const token& tok, const failure_count& count) {
  has_given_up_ = has_given_up_ || count.gives_up;
  if (count.gives_up)
    options_->observer->on_event(
      {.kind = event_kind::slot_gave_up,
       .tok = tok,
       .result = {.code = ec::work_failed, .detail = count.note.detail},
       .note = &count.note});
  failed_ = std::make_unique<unit_standing>(*count.note.standing);
  auto own = spec();
  if (failed_->is_quarantined)
    failed_->pause = max_duration;
  else if (count.gives_up && !own->has_schedule())
    failed_->pause = std::max(own->pauses().rerun, own->pauses().backoff);
}

} // namespace leasehold::internal
