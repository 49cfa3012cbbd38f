// SPDX-License-Identifier: Apache-2.0
//
// The end of a run in a SLOT: the final checkpoint and the release.
#include "leasehold/fleet/places.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/worker/closer.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Most releases are over by then, and a timer cannot be taken back.
constexpr duration first_look = 250ms;

} // namespace

void slot::conclude() {
  auto& x = *run_;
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
  x.plan = plan_end(
    {x.result->code, x.lost, x.result->state.has_value(), x.result->exit});
  // The callers of a singleton need not wait for its lease to lapse.
  if (x.plan.result == ec::work_threw && has_singleton_ended())
    x.plan.release = exit_mode::abandoned;
  // After a loss the worker only knows that it was stopped.
  x.detail = !x.lost_detail.empty() ? x.lost_detail
             : x.lost != ec::none   ? std::string{explain(x.lost)}
                                    : x.result->detail;
  if (state_.phase == unit_phase::returning
      && x.plan.release != exit_mode::none)
    x.plan.release = unused_exit(x.held.found.exit);
  // Some stores keep no reasons, and the successor would take it for a success.
  else if (options_->afresh && x.plan.release == exit_mode::finished
           && x.result->reason != release_reason::none
           && x.result->exit == exit_mode::none)
    x.plan.release = exit_mode::abandoned;
  // Never renew after the work has ended; and a renewal in flight is ignored.
  post(this, stop_request{x.held.tok}).send(options_->lease);
  if (x.plan.release != exit_mode::none)
    return release();
  // Its lease is left to lapse, though this process lives.
  if (x.plan.result == ec::work_threw && !x.detail.empty()) {
    auto failure = note();
    failure.ending = std::max(failure.ending, run_ending::failed);
    post_anon(options_->lease, note_request(x.held.tok, failure));
  }
  settle(x.plan.result);
}

run_note slot::note() const {
  auto result = run_->result->note;
  if (result.detail.empty() && run_->plan.result != ec::none)
    result.detail = run_->detail;
  if (!run_->interruption.empty() && run_->result->exit == exit_mode::none)
    result.reason = run_->interruption;
  return single_ ? with_call(std::move(result))
                 : with_start(std::move(result), run_->start);
}

run_note slot::with_call(run_note result) const {
  if (single_->call.places != 0 && result.reason.empty())
    result.reason = fleet::place_remark;
  result.period = single_->call.at_most_every;
  result.standing = run_->start.standing;
  result.is_afresh = run_->start.is_afresh;
  return result;
}

void slot::release() {
  auto& x = *run_;
  x.ended_at = clock().now();
  x.repeats = make_repeats();
  x.repeats->is_given_up = state_.stop == stop_mode::now;
  close_run(options_->lease, x.plan, std::move(x.result->state),
            {x.held.tok, x.plan.release, x.result->reason, note(), x.repeats},
            [self = slot_impl{this}](run_report got, const caf::error&) {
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
  if (now < end)
    return wake_at(now < since + first_look ? std::min(end, since + first_look)
                                            : end);
  // The LEASE goes on, unless the stop was `now`.
  if (!why)
    why = fail(ec::deadline_exceeded, "the store did not answer in time");
  on_release(failed_run(after_release(x.plan, code_of(why)), render(why)));
}

void slot::on_release(run_report got) {
  run_->recorded = got.recorded;
  if (!got.detail.empty())
    run_->detail = std::move(got.detail);
  // A grant that the wishes turned down was never reported as acquired, and a
  // loss is reported as such.
  auto is_vetoed
    = state_.phase == unit_phase::returning && state_.veto != ec::none;
  if (got.recorded != exit_mode::none && !is_vetoed && run_->lost == ec::none)
    options_->observer->on_slot_released(run_->held.tok, got.recorded);
  settle(got.code);
}

} // namespace leasehold::internal
