// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT carries out what `begin_run` has decided.
#include "leasehold/slot/slot.hpp"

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

void slot::begin_attempt(const slot_start& start) {
  auto& x = *run_;
  auto& found = x.held.found;
  auto plan = start.plan ? *start.plan : planned_run{};
  plan.note.list = start.list;
  if (plan.past && plan.past->found) {
    auto state = std::move(found.state);
    found = *plan.past->found;
    found.state = std::move(state);
  }
  auto own = spec();
  if (options_->failures)
    x.policy = options_->failures();
  x.policy.time_limit = own->limits.time.value_or(x.policy.time_limit);
  auto how
    = begin_run(*own, std::move(plan),
                {x.held.tok, found, options_->pool,
                 options_->failures ? &x.policy : nullptr, failed_.get()});
  if (!how)
    return step(unit_events::give_back{how.error().code},
                failed_run(std::move(how.error())));
  if (how->state != run_beginning::state_step::clear)
    return note_start(std::move(*how));
  if (how->ledger_before_clearing.empty())
    return clear_state(std::move(*how));
  // After a crash that follows the clearing, nothing else would tell that the
  // checkpoint's time had been begun.
  auto request = note_request(x.held.tok, {});
  request.standing = how->ledger_before_clearing;
  ask_before_start(std::move(request),
                   [this, rest = std::move(*how)] { clear_state(rest); });
}

void slot::clear_state(run_beginning how) {
  // Clear the old checkpoint before the start is written, because that says
  // that the stored checkpoint belongs to this run.
  ask_before_start(
    checkpoint_request{run_->held.tok, {}, run_->control->repeats()},
    [this, rest = std::move(how)] { note_start(rest); });
}

void slot::note_start(run_beginning how) {
  using enum run_beginning::note_step;
  auto& x = *run_;
  if (how.state != run_beginning::state_step::keep)
    x.held.found.state.reset();
  x.start = std::move(how.note);
  x.ledger = std::move(how.ledger_after_success);
  x.date = std::move(how.date);
  x.control->then = how.then;
  failed_.reset();
  if (how.write == skip)
    return on_start();
  auto request = note_request(x.held.tok, x.start);
  request.standing = std::move(how.ledger);
  if (how.write == await)
    return ask_before_start(std::move(request), [this] { on_start(); });
  post_anon(options_->lease, std::move(request));
  on_start();
}

} // namespace leasehold::internal
