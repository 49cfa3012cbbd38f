// SPDX-License-Identifier: Apache-2.0
//
// The end of a run in a SLOT: the final checkpoint and the release.
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/worker/closer.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// The first timer for a release is this short, because most releases are over
// by then and a timer cannot be cancelled.
constexpr duration first_release_check = 250ms;

} // namespace

void slot::conclude() {
  auto& x = *run_;
  alarms_.clear(slot_alarm::count);
  if (x.repeats)
    x.repeats->is_given_up = true;
  if (x.worker) {
    x.lost = ec::lease_window_exhausted;
    x.lost_detail
      = broken("no lease is released while its worker lives", work_id_);
    send_exit(x.worker, caf::exit_reason::kill);
  }
  if (x.lost == ec::none)
    x.lost = x.held.window->why_lost();
  x.facts.lost = x.lost;
  auto verdict = verdict_on(x.facts);
  // After a loss, prefer the reason of the loss: the worker only knows that it
  // was stopped. But a lease that was given up for a limit is no such loss.
  if (x.lost == ec::none || (x.is_in_history && verdict.is_overdue))
    x.detail = x.result->detail;
  else
    x.detail
      = x.lost_detail.empty() ? std::string{explain(x.lost)} : x.lost_detail;
  // Stop renewing now that the work has ended. The result of a renewal in
  // flight is ignored.
  post(this, stop_request{x.held.tok}).send(options_->lease);
  if (verdict.release != exit_mode::none)
    return release();
  // A place that was revoked still has its stake in the name.
  if (x.lost == ec::fenced && single_ && single_->spec->is<held_as::place>())
    post_anon(options_->lease,
              release_request{x.held.tok, exit_mode::finished});
  // The lease is left to lapse although this process lives. Write the failure
  // to the history, which would otherwise show a crash.
  if (verdict.result == ec::work_threw && (!x.detail.empty() || x.count)) {
    auto failure = note();
    failure.ending = std::max(failure.ending, run_ending::failed);
    post_anon(options_->lease, note_request(x.held.tok, failure));
  }
  settle();
}

run_note slot::note() const {
  auto& x = *run_;
  if (x.count)
    return x.count->note;
  auto verdict = verdict_on(x.facts);
  auto result = x.result->note;
  if (result.detail.empty() && verdict.result != ec::none)
    result.detail = x.detail;
  if (!x.interruption.empty() && x.result->exit == exit_mode::none)
    result.reason = x.interruption;
  add_child_failures(*x.control, result.detail);
  // The history of a stopped run shows its reason in place of its detail.
  if (verdict.reason != release_reason::none)
    add_child_failures(*x.control, result.reason);
  return with_run_details(std::move(result));
}

run_note slot::with_run_details(run_note result) const {
  if (!single_)
    return with_start(std::move(result), run_->start);
  const auto& own = *single_->spec;
  result.period = own.min_gap().value_or(duration::zero());
  for (auto limit : {own.limits.late_after.value_or(duration::zero()),
                     run_->start.late_after})
    if (result.late_after == duration::zero())
      result.late_after = limit;
  result.every = run_->start.every;
  result.due_us = run_->start.due_us;
  result.skipped = run_->start.skipped;
  result.skipped_us = run_->start.skipped_us;
  result.given_up_us = run_->start.given_up_us;
  result.discarded_us = run_->start.discarded_us;
  result.standing = run_->start.standing;
  result.is_afresh = run_->start.is_afresh;
  return result;
}

void slot::release() {
  auto& x = *run_;
  x.ended_at = clock().now();
  x.repeats = make_repeats();
  x.repeats->is_given_up = state_.stop == stop_mode::now;
  last_calls calls{x.held.tok, std::move(x.result->state), note(), x.repeats};
  calls.ledger = std::move(x.ledger);
  if (x.count_without_state)
    calls.note_without_state = x.count_without_state->note;
  x.answered = std::make_shared<run_facts>();
  close_run(options_->lease, x.facts, std::move(calls),
            [self = slot_impl{this}, answered = x.answered](
              run_report got, const run_facts& facts, const caf::error&) {
              *answered = facts;
              post_anon(self, std::move(got));
            });
  watch_release();
}

void slot::watch_release() {
  if (!run_ || !run_->ended_at)
    return;
  auto& x = *run_;
  x.repeats->is_awaited = single_ || state_.stop;
  if (options_->waits_for_release && !state_.stop)
    return;
  auto now = clock().now();
  auto since = *x.ended_at;
  auto end = since + answer_limit();
  auto why = x.repeats->last_error();
  if (state_.stop != stop_mode::now)
    end = std::clamp<time_point>(now + x.held.window->until_end(), end,
                                 since + options_->timing.cleanup);
  else if (why)
    end = now;
  if (now < since + first_release_check)
    end = std::min(end, since + first_release_check);
  if (now < end)
    return set_alarm(slot_alarm::release, end - now);
  // Stop waiting. The LEASE goes on with the release, unless the stop mode was
  // `now`.
  if (!why)
    why = fail(ec::deadline_exceeded, "the store did not answer in time");
  auto unanswered = x.facts;
  unanswered.released = code_of(why);
  on_release(unanswered, render(why));
}

void slot::on_release(const run_facts& answered, std::string detail) {
  auto& x = *run_;
  x.facts = answered;
  if (x.facts.stored.value_or(ec::none) != ec::none)
    x.count = x.count_without_state;
  // Do not report the release of a lease whose work was kept from starting, for
  // example by a pause, since it was never reported as acquired. Nor report the
  // release of a lost lease, since the loss has an event of its own.
  auto is_vetoed
    = state_.phase == unit_phase::returning && state_.veto != ec::none;
  if (auto recorded = verdict_on(x.facts).recorded;
      recorded != exit_mode::none && !is_vetoed && x.lost == ec::none)
    options_->observer->on_event(
      {.kind = event_kind::slot_released, .tok = x.held.tok, .exit = recorded});
  // A transaction that is still open blocks the release, and is the true cause.
  if (!detail.empty() && !verdict_on(x.facts).is_uncommitted)
    x.detail = std::move(detail);
  settle();
}

void slot::settle() {
  auto ended = std::exchange(run_, nullptr);
  auto& tok = ended->held.tok;
  // If the work never began, treat the grant as a refusal.
  if (auto& facts = ended->facts; facts.source == result_source::nobody)
    return facts.work == ec::retire
             ? on_retired(tok)
             : on_refusal(fail(facts.work, ended->result->detail));
  auto verdict = verdict_on(ended->facts);
  auto& detail = verdict.has_obeyed ? ended->interruption : ended->detail;
  if (ended->count && verdict.result != ec::fenced)
    keep_failure(tok, *ended->count);
  if (verdict.result == ec::fenced && !single_)
    options_->observer->on_event(
      {.kind = event_kind::slot_lost,
       .tok = tok,
       .result = {.code = verdict.result, .detail = detail}});
  tally_ = verdict.is_permanent && ended->count && !has_given_up_
               && !spec()->has_schedule() && verdict.tally == run_tally::failed
             ? run_tally::failed_again
             : verdict.tally;
  step(
    unit_events::released{verdict.result, verdict.recorded, verdict.has_obeyed},
    {tok, verdict.result, verdict.also, detail, verdict.recorded, verdict.lost,
     verdict.work, verdict.reason},
    due_.at_us != 0 ? std::nullopt : std::optional{spec()->pauses().rerun});
}

} // namespace leasehold::internal
