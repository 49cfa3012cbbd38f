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
#include "leasehold/unit/old_state.hpp"
#include "leasehold/worker/entity_link.hpp"
#include "leasehold/worker/start.hpp"

namespace leasehold::internal {

template <class Request, class F>
void slot::ask_before_start(Request request, F then) {
  auto is_awaited = [this, number = run_->held.tok.number()] {
    return is_current(number) && state_.phase == unit_phase::checking;
  };
  post(this, std::move(request))
    .request(options_->lease, caf::infinite)
    .then(
      [is_awaited, then](const confirmation&) {
        if (is_awaited())
          then();
      },
      [this, is_awaited](const caf::error& err) {
        if (is_awaited())
          step(unit_events::give_back{code_of(err)},
               failed_run(code_of(err), detail_of(err)));
      });
}

run_terms slot::terms_in_force() const {
  auto terms = options_->terms;
  terms.is_lock = terms.is_lock || (single_ && single_->call.places != 0);
  if (terms.is_lock) {
    terms.afresh = false;
  } else if (!single_ && !terms.afresh) {
    // The units of a pool without times are services, which keep their state.
    if (auto pace = options_->pace(); !pace.has_schedule && !pace.has_rerun)
      terms.afresh = false;
  }
  return terms;
}

void slot::begin_attempt(slot_start start) {
  auto& x = *run_;
  auto& found = x.held.found;
  if (start.found) {
    start.found->state = std::move(found.state);
    found = std::move(*start.found);
  }
  auto terms = terms_in_force();
  // Only the history knows of a retirement if a dry run of an earlier version
  // has crashed since.
  if (terms.skips_retired() && found.exit == exit_mode::retired)
    return step(unit_events::give_back{ec::retire}, failed_run(ec::retire, {}));
  if (options_->failures)
    x.policy = options_->failures();
  auto due_us = start.note.due_us;
  state_case old{start.ledger ? start.ledger->origin : state_origin{},
                 time_if_set(due_us), time_if_set(start.round_us),
                 single_ ? single_->call.at_most_every : duration::zero(),
                 time_if_set(start.now_us)};
  old.origin.is_finished |= is_success(found.exit, found.reason);
  auto use = !found.state || start.discards_state ? state_use::clear
                                                  : use_of(kind_of(old), terms);
  if (use == state_use::refuse)
    return step(
      unit_events::give_back{ec::invalid_argument},
      failed_run(ec::invalid_argument, explain_refusal(work_id_, old, terms)));
  // A pool's run that resumes the checkpoint of a named time is for that time.
  if (!single_ && due_us == 0 && use == state_use::resume
      && terms.afresh != false && !options_->pace().has_schedule)
    due_us = start.note.due_us = to_us(old.origin.due);
  auto clears = use == state_use::clear && found.state;
  start.note.discarded_us = clears ? to_us(time_of(old.origin)) : 0;
  if (terms.is_dry_run || terms.is_lock) {
    // A dry run gets the due time and the state that a real run would get.
    x.start.due_us = due_us;
    if (clears || terms.is_lock)
      found.state.reset();
    return on_start();
  }
  std::string standing;
  // Without a due time, the history tells enough of a run that takes any
  // state, or that has found none and has no period.
  auto is_plain
    = due_us == 0 && !clears
      && (terms.afresh == false
          || (!found.state && old.at_most_every <= duration::zero()));
  if (start.ledger && (!is_plain || start.is_ledger_outdated)) {
    auto ledger = *start.ledger;
    auto is_own = use == state_use::resume && kind_of(old) == state_kind::own;
    auto from = is_own ? old.origin : state_origin{};
    auto due = time_if_set(due_us);
    from.due = due ? due : from.due;
    from.since = from.since ? from.since : old.now;
    // The ledger leaves a plain run to the history, by not covering its token.
    if (is_plain)
      ledger.begin(x.held.tok.number() - 1, {});
    else
      ledger.begin(x.held.tok.number(), from);
    standing = encode_ledger(ledger);
    ledger.succeed(due || terms.afresh == false ? due : from.due,
                   !terms.is_afresh());
    x.standing = is_plain ? "" : encode_ledger(std::move(ledger));
  }
  if (!clears)
    return note_start(std::move(start.note), std::move(standing));
  // Clear the old checkpoint before the start is written, because that says
  // that the stored checkpoint belongs to this run.
  ask_before_start(checkpoint_request{x.held.tok, {}, x.control->repeats()},
                   [this, note = std::move(start.note), standing] {
                     run_->held.found.state.reset();
                     note_start(note, standing);
                   });
}

void slot::note_start(run_note start, std::string ledger) {
  auto& x = *run_;
  auto& found = x.held.found;
  auto& note = x.start = std::move(start);
  note.is_afresh = options_->terms.is_afresh();
  auto pace = options_->pace();
  auto own = std::exchange(failed_, nullptr);
  if (!note.standing && own && !follows_success(found)) {
    auto known = to_standing(*own);
    set_tried_time(known, time_if_set(note.due_us));
    note.standing = to_public(known);
  }
  if (!single_) {
    note.pool = options_->pool;
    note.late_after = pace.late_after;
    note.rerun = pace.has_schedule ? duration{0} : pace.rerun;
  }
  auto standing = std::exchange(note.standing, {}).value_or(unit_standing{});
  // A LEADER counts no failures, but the digest shows when it has recovered.
  auto leads_after_failure = single_ && !options_->failures && found.state
                             && found.exit == exit_mode::abandoned
                             && found.reason == release_reason::none;
  if (standing != unit_standing{} || leads_after_failure
      || x.policy.attempts != 0 || x.policy.quarantine_after != 0) {
    note.attempt = single_ ? 0 : standing.attempts + 1;
    standing.is_open = true;
    standing.state = state_digest(found.state);
    note.standing = std::move(standing);
  } else if (ledger.empty()) {
    return on_start();
  }
  auto request = note_request(x.held.tok, note);
  request.standing = std::move(ledger);
  // If the entry were lost, a crash would not count as one of a limited number
  // of attempts, or the new checkpoint would seem to belong to an earlier run.
  // So in these cases the work waits until the store has it.
  if (x.policy.attempts != 0 || !request.standing.empty())
    return ask_before_start(std::move(request), [this] { on_start(); });
  post_anon(options_->lease, std::move(request));
  on_start();
}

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
  facts.terms = options_->terms;
  facts.terms.has_schedule = options_->pace().has_schedule;
  if (x.control->link)
    facts.terms.owner = run_owner::host;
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
    mark_overdue(result);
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
  auto pace = options_->pace();
  standing.counts.pause
    = backoff_after(standing.counts.failures, pace.backoff, x.policy);
  if (note.detail.empty())
    note.detail = result.detail.empty() ? std::string{explain(result.code)}
                                        : result.detail;
  add_child_failures(*x.control, note.detail);
  failure_count out;
  auto policy = x.policy;
  auto is_permanent = verdict_on(x.facts).is_permanent;
  if (is_permanent && !pace.has_schedule) {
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
  auto pace = options_->pace();
  if (failed_->is_quarantined)
    failed_->pause = max_duration;
  else if (count.gives_up && !pace.has_schedule)
    failed_->pause = std::max(pace.rerun, pace.backoff);
}

} // namespace leasehold::internal
