// SPDX-License-Identifier: Apache-2.0
//
// The end of a run in a SLOT: the final checkpoint and the release.
#include "leasehold/fleet/places.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/slot/closer.hpp"
#include "leasehold/slot/slot.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Retries of the final checkpoint and the release: a server restart or failover
// must not cause finished work to run again.
constexpr retry_policy cleanup_pauses{100ms, 500ms, 0.2};

// A LEASE that has ended will not come back.
bool has_ended(const caf::error& err) {
  return err == caf::sec::request_receiver_down;
}

} // namespace

void slot::conclude() {
  auto& x = *run_;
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
  // After a loss the worker only knows that it was stopped.
  x.detail = !x.lost_detail.empty() ? x.lost_detail
             : x.lost != ec::none   ? std::string{explain(x.lost)}
                                    : x.result->detail;
  if (state_.phase == unit_phase::returning
      && x.plan.release != exit_mode::none)
    x.plan.release = unused_exit(x.held.found.exit);
  // Never renew after the work has ended; and a renewal in flight is ignored.
  post(this, stop_request{x.held.tok}).send(options_->lease);
  x.cleanup_end = clock().now() + options_->timing.cleanup;
  clean_up();
}

void slot::clean_up() {
  run_->clean_up_at.reset();
  if (run_->plan.checkpoint)
    store_final_state();
  else
    release();
}

bool slot::tries_again(ec got) {
  // Reserve time for the release in case the checkpoint keeps failing.
  auto end = run_->cleanup_end;
  if (run_->plan.checkpoint)
    end -= options_->timing.cleanup / 5;
  auto pause = retry_wait(cleanup_pauses, ++run_->attempts,
                          options_->random->fraction());
  auto when = clock().now() + pause;
  if (!is_outage(got) || state_.stop == stop_mode::now || when >= end)
    return false;
  run_->clean_up_at = when;
  post(this, wake{}).delay(pause).send(slot_impl{this});
  return true;
}

void slot::store_final_state() {
  auto both = spawn_closer(
    system(), options_->lease,
    checkpoint_request{run_->held.tok, run_->result->state}, to_release());
  post(this, close_run{})
    .request(both, run_->cleanup_end - clock().now())
    .then(
      [this](run_report& got) {
        run_->plan = after_checkpoint(run_->plan, ec::none);
        on_release(got.code, std::move(got.detail));
      },
      [this, both](const caf::error& err) {
        send_exit(both, caf::exit_reason::user_shutdown);
        auto code = cleanup_code(err);
        if (!has_ended(err) && tries_again(code))
          return;
        run_->plan = after_checkpoint(run_->plan, code);
        run_->detail = render(err);
        release();
      });
}

release_request slot::to_release() const {
  return {run_->held.tok, run_->plan.release, run_->result->reason, note()};
}

run_note slot::note() const {
  auto result = run_->result->note;
  if (result.detail.empty() && run_->plan.result != ec::none)
    result.detail = run_->detail;
  if (!run_->interruption.empty() && run_->result->exit == exit_mode::none)
    result.reason = run_->interruption;
  if (!single_)
    return with_start(std::move(result), run_->start);
  if (single_->call.places != 0 && result.reason.empty())
    result.reason = fleet::place_remark;
  result.period = single_->call.at_most_every;
  result.standing = run_->start.standing;
  return result;
}

void slot::release() {
  auto left = run_->cleanup_end - clock().now();
  if (run_->plan.release == exit_mode::none) {
    // Its lease is left to lapse, though this process lives.
    if (run_->plan.result == ec::work_threw && !run_->detail.empty()) {
      auto failure = note();
      failure.ending = std::max(failure.ending, run_ending::failed);
      post_anon(options_->lease, note_request(run_->held.tok, failure));
    }
    settle(run_->plan.result);
    return;
  }
  if (left <= time_point::duration::zero()) {
    settle(after_release(run_->plan, ec::deadline_exceeded));
    return;
  }
  post(this, to_release())
    .request(options_->lease, left)
    .then([this](const confirmation&) { on_release(ec::none, {}); },
          [this](const caf::error& err) {
            on_release(cleanup_code(err), render(err), has_ended(err));
          });
}

void slot::on_release(ec got, std::string detail, bool is_final) {
  if (got == ec::none) {
    run_->recorded = run_->plan.release;
    // A grant that the wishes turned down was never reported as acquired, and a
    // loss is reported as such.
    auto is_vetoed
      = state_.phase == unit_phase::returning && state_.veto != ec::none;
    if (!is_vetoed && run_->lost == ec::none)
      options_->observer->on_slot_released(run_->held.tok, run_->recorded);
  } else if (!is_final && tries_again(got)) {
    return;
  } else {
    run_->detail = std::move(detail);
  }
  settle(after_release(run_->plan, got));
}

} // namespace leasehold::internal
