// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT stops work that takes too long, or that makes no progress.
#include "leasehold/renewal/hold.hpp"
#include "leasehold/slot/slot.hpp"

#include <algorithm>

namespace leasehold::internal {

void slot::set_limits() {
  auto& x = *run_;
  if (auto limit = x.policy.time_limit; limit > duration::zero())
    set_alarm(slot_alarm::time_limit,
              x.began + std::min(limit, max_duration) - clock().now());
  if (x.control->progress_within > duration::zero()) {
    if (auto* last = shared_by<last_checkpoint>(x.held.hold))
      last->is_watched = true;
    x.progress_at = x.began;
    x.progress_digest = state_digest(x.held.found.state);
    check_progress();
  }
}

void slot::check_progress(bool has_read) {
  auto& x = *run_;
  if (state_.phase != unit_phase::running)
    return;
  if (auto* last = shared_by<last_checkpoint>(x.held.hold);
      last != nullptr && last->at.load() > x.progress_at) {
    x.progress_at = last->at;
    x.progress_digest = last->state;
  }
  auto limit = std::min(x.control->progress_within, max_duration);
  if (auto left = x.progress_at + limit - clock().now(); left.count() > 0)
    return set_alarm(slot_alarm::progress, left);
  if (has_read)
    return on_overdue(ec::work_failed);
  // Read the state before giving up. If the work stores checkpoints in a
  // transaction of its own, only a changed state shows them.
  auto repeats = make_repeats();
  auto go_on = [this, repeats, number = x.held.tok.number()](const prior* now) {
    if (!is_current(number))
      return;
    auto digest
      = now != nullptr ? state_digest(now->state) : run_->progress_digest;
    // A changed state counts as progress. So does an outage during the read,
    // since the work could not have stored anything meanwhile.
    if (run_->progress_digest != digest
        || (now != nullptr && repeats->last_error()))
      run_->progress_at = clock().now();
    run_->progress_digest = digest;
    check_progress(true);
  };
  post(this, read_request{x.held.tok, repeats})
    .request(options_->lease, caf::infinite)
    .then([go_on](const prior& now) { go_on(&now); },
          [go_on](const caf::error&) { go_on(nullptr); });
}

void slot::on_overdue(ec why) {
  if (run_->passed_limit == ec::none)
    run_->passed_limit = why;
  // Stuck work has had its grace period, and only a limit ends its renewals.
  if (state_.is_stuck())
    return escalate();
  // Work that is ending already needs no second stop. Work behind the C
  // interface (`foreign`) does, because an earlier stop sets no deadline for
  // it.
  if (options_->foreign ? !has_result() && run_->lost == ec::none
                        : !hurry_if_ending())
    step(unit_events::overdue{},
         failed_run(why, why == ec::deadline_exceeded
                           ? "its time is up"
                           : "it has made no progress"));
}

void slot::explain_overdue(work_result& result) const {
  result.note.is_overdue = run_->passed_limit == ec::deadline_exceeded;
  result.detail = result.note.is_overdue
                    ? "it did not end within its time limit of "
                        + format_duration(run_->policy.time_limit)
                    : "no checkpoint within "
                        + format_duration(run_->control->progress_within)
                        + " (progress.within), so it was stopped";
  if (!result.note.detail.empty())
    result.note.detail.insert(0, result.detail + "; ");
}

} // namespace leasehold::internal
