// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT hands the standing of its unit on: from the start of a run to the
// note of its end.
#include "leasehold/slot/slot.hpp"
#include "leasehold/worker/entity_link.hpp"

namespace leasehold::internal {

template <class Answer, class Request, class F>
void slot::ask_before_start(Request request, F then) {
  auto is_awaited = [this, number = run_->held.tok.number()] {
    return is_current(number) && state_.phase == unit_phase::checking;
  };
  post(this, std::move(request))
    .request(options_->lease, caf::infinite)
    .then(
      [is_awaited, then](const Answer&) {
        if (is_awaited())
          then();
      },
      [this, is_awaited](const caf::error& err) {
        if (is_awaited())
          step(unit_events::give_back{code_of(err)},
               failed_run(code_of(err), detail_of(err)));
      });
}

void slot::begin_attempt(slot_start start) {
  auto& x = *run_;
  auto& found = x.held.found;
  if (start.found) {
    start.found->state = std::move(found.state);
    found = std::move(*start.found);
  }
  auto is_spent = options_->afresh
                  && (start.has_spent_state
                      || (found.state && found.exit == exit_mode::finished
                          && follows_success(found)));
  if (!is_spent || !found.state)
    return note_start(std::move(start.note), is_spent);
  // In this order, since the note claims the state for this due time.
  ask_before_start<confirmation>(
    checkpoint_request{x.held.tok, {}, x.control->repeats()},
    [this, note = std::move(start.note)] {
      run_->held.found.state.reset();
      note_start(note, true);
    });
}

void slot::note_start(run_note start, bool follows_spent_state) {
  auto& x = *run_;
  auto& found = x.held.found;
  auto& note = x.start = std::move(start);
  note.is_afresh = options_->afresh;
  note.late_after = options_->late_after;
  if (options_->failures)
    x.policy = options_->failures();
  auto own = std::exchange(failed_, nullptr);
  if (!note.standing && own && !follows_success(found)) {
    fleet::turn_to(*own, note.due_us);
    note.standing = std::move(*own);
  }
  if (!single_) {
    note.pool = options_->pool;
    note.rerun = options_->has_schedule ? duration{0} : options_->timing.rerun;
  }
  auto standing = std::exchange(note.standing, {}).value_or(unit_standing{});
  if (standing != unit_standing{} || x.policy.attempts != 0
      || x.policy.quarantine_after != 0) {
    note.attempt = single_ ? 0 : standing.attempts + 1;
    standing.is_open = true;
    standing.state = fleet::state_digest(found.state);
    note.standing = std::move(standing);
  } else if (!follows_spent_state) {
    return on_start();
  }
  auto request = note_request(x.held.tok, note);
  // A start that the store has not heard of would be one attempt too many, and
  // its state would seem to be that of the due time before.
  if (x.policy.attempts != 0 || (follows_spent_state && !single_))
    return ask_before_start<prior>(std::move(request), [this] { on_start(); });
  post_anon(options_->lease, std::move(request));
  on_start();
}

bool slot::has_singleton_ended() const {
  return run_->control && run_->control->link && run_->control->link->has_ended;
}

void slot::mark_overdue(work_result& result) const {
  if (result.code != ec::work_threw && !is_loss(result.code))
    result.code = ec::work_failed;
  result.note.is_overdue = true;
  result.detail = "it did not end within its time limit of "
                  + format_duration(run_->policy.time_limit);
}

void slot::end_attempt() {
  auto& x = *run_;
  auto& result = *x.result;
  auto has_named_exit = result.exit != exit_mode::none;
  if (x.is_overdue && result.code != ec::retire && !has_named_exit) {
    mark_overdue(result);
  } else {
    x.is_overdue = false;
    // Work that retires is complete, whatever it was asked. Work that names its
    // exit also names the reason.
    if (result.reason == release_reason::none && result.code != ec::retire
        && !has_named_exit)
      result.reason = x.control->stop_reason();
  }
  if (auto seat = std::exchange(place_, nullptr)) {
    watches_.remove(this, seat->held.hold.address());
    seat->lapses = result.code == ec::work_threw && !has_singleton_ended();
  }
  // The HOLD's down message may still be on its way; the window knows.
  watches_.remove(this, x.held.hold.address());
  auto has_failed = result.code != ec::none && result.code != ec::retire
                    && !is_loss(result.code) && x.lost == ec::none
                    && result.reason == release_reason::none
                    && result.note.ending == run_ending::running
                    && (!has_named_exit || result.exit == exit_mode::abandoned);
  if (has_failed)
    verdict_
      = result.note.is_unstarted ? run_verdict::unstarted : run_verdict::failed;
  else if ((result.code == ec::none || result.code == ec::retire)
           && result.reason == release_reason::none && x.lost == ec::none
           && x.held.found.exit != exit_mode::retired)
    verdict_ = run_verdict::succeeded;
  if (!has_failed || single_ || !options_->failures || !x.held.window->held())
    return conclude();
  if (result.state && result.code != ec::work_threw)
    return count_failure(result.state);
  // The work may have stored its state in a transaction of its own.
  auto repeats = x.repeats = make_repeats();
  auto is_awaited
    = [this, repeats] { return run_ && run_->repeats == repeats; };
  post(this, read_request{x.held.tok, {}, repeats})
    .request(options_->lease, caf::infinite)
    .then(
      [this, is_awaited](const prior& now) {
        if (is_awaited())
          count_failure(now.state);
      },
      [this, is_awaited](const caf::error&) {
        if (is_awaited())
          conclude();
      });
  limit_count();
}

void slot::limit_count() {
  if (state_.stop && run_ && run_->repeats && !run_->ended_at)
    wake_at(run_->count_by
            = std::min(run_->count_by, clock().now() + answer_limit() / 5));
}

void slot::count_failure(const std::optional<std::string>& state) {
  auto& x = *run_;
  auto& result = *x.result;
  auto standing = x.start.standing.value_or(unit_standing{});
  standing.is_open = true;
  standing.state = fleet::state_digest(x.held.found.state);
  if (x.start.due_us != 0)
    standing.tried_us = x.start.due_us;
  x.start.attempt = standing.attempts + 1;
  auto& note = result.note = with_start(std::move(result.note), x.start);
  auto length = std::chrono::floor<duration>(clock().now() - x.began);
  fleet::count_run(standing, {.holder_id = x.held.tok.holder_id(),
                              .ending = run_ending::failed,
                              .seen_us = length.count(),
                              .note = note});
  fleet::note_progress(standing, fleet::state_digest(state));
  // Bad requests must not keep a singleton from its other callers ever longer.
  if (result.code == ec::work_threw && has_singleton_ended()
      && x.control->link->has_served)
    fleet::clear_failures(standing);
  standing.pause = fleet::backoff_after(standing.failures,
                                        options_->timing.backoff, x.policy);
  if (note.detail.empty())
    note.detail = result.detail.empty() ? std::string{explain(result.code)}
                                        : result.detail;
  auto policy = x.policy;
  auto is_permanent = result.code == ec::work_permanent;
  if (is_permanent && !options_->has_schedule) {
    // Each member tries once, and its slot ends. The first reports it.
    x.gives_up = !std::exchange(standing.has_given_up, true);
  } else if (is_permanent) {
    // On a schedule, only this due time is hopeless.
    policy.attempts = 1;
    result.code = ec::work_failed;
    standing.crashed_attempts.clear();
    x.gives_up = fleet::judge_failure(standing, note, policy);
  } else if (!fleet::rests_on_crashes(standing)) {
    // Otherwise the planner judges, since it sees the reports of losses.
    x.gives_up = fleet::judge_failure(standing, note, policy);
  }
  x.start.standing = standing;
  if (standing.is_quarantined)
    standing.pause = max_duration;
  else if (x.gives_up && !options_->has_schedule)
    standing.pause = std::max(options_->timing.rerun, options_->timing.backoff);
  failed_ = std::make_unique<unit_standing>(std::move(standing));
  conclude();
}

} // namespace leasehold::internal
