// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_run.hpp"

#include "leasehold/blocking/rendezvous.hpp"
#include "leasehold/blocking/token_call.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/renewal/hold.hpp"

#include <atomic>
#include <functional>
#include <mutex>
#include <utility>

namespace leasehold::blocking {

using leasehold::internal::fallible;

namespace {

struct run_signals : job_signals, std::enable_shared_from_this<run_signals> {
  void follow(const assignment& job) {
    window = job.window;
    control = job.control;
    hold = job.hold.address();
    on_stop.emplace(control->stop_token(), [this] { stopping.request_stop(); });
    job.hold->attach_functor(
      [self = shared_from_this()](const caf::error&) { self->end(); });
  }

  void reach_time_limit() {
    is_overdue = true;
    overdue.request_stop();
  }

  lease_window_ptr window;
  caf::actor_addr hold;
  std::shared_ptr<work_control> control;
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
};

class run_job final : public open_job {
public:
  run_job(std::shared_ptr<host> owner,
          const std::shared_ptr<run_signals>& signals, std::string_view work_id,
          fallible<run_spec> spec, const std::stop_token& stop, duration grace,
          open_run::wait_observer on_wait)
    : open_job(*signals), owner_(std::move(owner)), signals_(signals),
      stop_(stop) {
    caf_scope scope;
    if (!spec) {
      handoff_->answer(leasehold::internal::failed_run(spec.error()));
      return;
    }
    time_limit_ = spec->limits.time.value_or(duration::zero());
    is_dry_run_ = spec->is_dry_run();
    run_policy policy{.reads_wishes_first = true,
                      .waits_out_outages = true,
                      .explains_losses = true,
                      .on_wait = std::move(on_wait),
                      .slowest_poll = std::chrono::seconds{1}};
    leasehold::internal::foreign_work rules{
      grace, std::bind_front(&run_signals::reach_time_limit, signals_)};
    runner_ = handoff_->start(
      *owner_, work_id, std::move(*spec),
      leasehold::internal::longest_release_wait,
      leasehold::internal::max_duration, std::move(policy),
      std::bind_front(&run_signals::follow, signals_), std::move(rules));
    if (stop.stop_requested())
      finishing_.request_stop();
    on_stop_.emplace(stop, [this] {
      // Ask the work to stop directly, and not only by a message to `runner_`,
      // so that the work sees the stop by the time the caller's `request_stop`
      // returns.
      if (has_begun_)
        signals_->control->request_stop(release_reason::stop);
      run_stopper{runner_}();
    });
  }

  ~run_job() override {
    caf_scope scope;
    handoff_->finish(std::nullopt);
    if (runner_)
      caf::anon_send_exit(runner_, caf::exit_reason::kill);
  }

  std::stop_token decided() const noexcept override {
    return handoff_->decided();
  }

  result<void> begin() override {
    std::call_once(beginning_, [this] {
      const caf_scope scope;
      if (auto job = handoff_->wait_for_job(finishing_.get_token())) {
        tok_ = job->tok;
        found_ = std::move(job->found);
        due_us_ = job->info.due_us;
        date_ = std::move(job->info.date);
        is_afresh_ = job->control->spec->state.is_afresh();
        has_begun_ = true;
      }
    });
    if (has_begun_)
      return {};
    if (owner_->closed())
      return client_is_gone();
    auto got = handoff_->refusal();
    if (got.recorded == exit_mode::retired && got.code == ec::none)
      return failure{
        ec::not_due, ec::retire,
        leasehold::internal::printable(got.tok.work_id())
          + " is retired; to run it again, use leasehold reset with --retired"};
    return to_result(std::move(got)).why();
  }

  const leasehold::token& token() const noexcept override {
    return tok_;
  }

  duration window_left() const noexcept override {
    return signals_->control->window_left();
  }

  release_reason stop_reason() const noexcept override {
    return signals_->control->stop_reason();
  }

  result<void> check() const override {
    if (!has_begun_)
      return not_granted_yet();
    auto code = signals_->window->why_lost();
    if (code == ec::none
        && (finishing_.stop_requested() || signals_->ended.stop_requested()))
      code = ec::lease_expired;
    if (code != ec::none && is_overdue() && !owner_->closed())
      return overdue_failure();
    return end_of_lease(*owner_, tok_, code);
  }

  open_call_ptr read() override {
    return send(read_request{});
  }

  open_call_ptr renew() override {
    return send(renew_request{});
  }

  open_call_ptr checkpoint(std::string state) override {
    if (is_dry_run_)
      throw error{failure{
        ec::invalid_argument, ec::none,
        "a dry run stores no checkpoint; leave out the call, or dry_run"}};
    return send(checkpoint_request{{}, std::move(state)});
  }

  void refuse_checkpoint(ec why) override {
    if (has_begun_)
      leasehold::internal::note_checkpoint(
        caf::actor_cast<hold_actor>(signals_->hold), why);
  }

  open_call_ptr finish(work_result outcome, bool has_read_stop) override {
    finishing_.request_stop();
    if (begin().ok()) {
      if (is_dry_run_) {
        outcome = leasehold::internal::unused_result(found_.exit);
      } else if (outcome.exit == exit_mode::none
                 && outcome.code != ec::retire) {
        // Work that has stopped by its own choice has not failed.
        if (outcome.code == ec::cancelled)
          signals_->control->request_stop(release_reason::stop);
        // A stop may have followed a pause or a handover that was never read.
        if (has_read_stop || stop_.stop_requested())
          outcome.reason = stop_reason();
      }
      std::lock_guard guard{order_};
      handoff_->finish(std::move(outcome));
    } else if (!decided().stop_requested()) {
      // For a grant that has come, the answer follows its release.
      handoff_->answer(handoff_->refusal());
    }
    return std::make_shared<release_call>(*this, has_read_stop);
  }

  bool has_sequel() const override {
    auto got = handoff_->wait_for_answer(duration::zero());
    return has_begun_ && got && leasehold::internal::has_sequel(*got);
  }

private:
  class release_call : public open_call {
  public:
    release_call(run_job& run, bool knows_of_stop)
      : run_(run), knows_of_stop_(knows_of_stop) {
      // nop
    }

    std::optional<answer> wait_for(duration limit) override {
      auto first = std::min(limit, step);
      auto got = run_.handoff_->wait_for_answer(first);
      // Wait until `ended` reports the end of the lease, even beyond `limit`.
      // Until then the LEASE may not know of the release, so closing the client
      // could overtake the release. This wait does not depend on the store.
      if (!got)
        got = run_.handoff_->wait_for_answer(run_.ended());
      // Tell the LEASE that somebody waits for this release, so that the LEASE
      // reports it if the wait gets long.
      if (!got && !is_awaited_.exchange(true))
        tell_lease(false);
      if (!got)
        got = run_.handoff_->wait_for_answer(limit - first);
      if (!got)
        return std::nullopt;
      run_.signals_->end();
      return judge(*got);
    }

    std::stop_token answered() const override {
      return run_.handoff_->answered();
    }

    void give_up() override {
      if (run_.has_begun_)
        tell_lease(true);
    }

  private:
    void tell_lease(bool gives_up) {
      run_.owner_->send(
        leasehold::internal::await_releases{{}, gives_up, run_.tok_.work_id()});
    }

    answer judge(const run_report& got) const {
      if (run_.has_begun_ && got.code != ec::none && run_.is_overdue())
        return run_.overdue_failure();
      auto is_recorded
        = got.lost == ec::none && got.recorded != exit_mode::none;
      // The verdict may fail a run for an error of the store.
      if (is_recorded && got.work == ec::work_failed && got.code != got.work
          && got.reason == release_reason::none)
        return to_result(got).why();
      if (is_recorded && !knows_of_stop_ && !run_.is_dry_run_
          && got.reason != release_reason::none)
        return cancelled(leasehold::internal::printable(run_.tok_.work_id())
                         + " was asked to stop, so its run counts as stopped");
      if (!run_.has_begun_ || is_recorded)
        return prior{};
      if (run_.owner_->closed())
        return run_.check().why();
      auto is_lost = got.lost != ec::none;
      auto why = is_lost ? loss_of(got) : to_result(got).why();
      // If the work has failed, the report carries the work's error code in
      // place of the release's. So the outcome of the release is unknown.
      if (why.code == ec::work_failed || why.code == ec::cancelled)
        why.code = ec::unknown_outcome;
      why.detail
        = leasehold::internal::printable(run_.tok_.work_id())
          + (is_lost ? " was lost: "
                     : " may lapse, since its release was not confirmed: ")
          + why.detail;
      return why;
    }

    run_job& run_;
    const bool knows_of_stop_;
    std::atomic<bool> is_awaited_{false};
  };

  template <class Request>
  open_call_ptr send(Request request) {
    const std::lock_guard guard{order_};
    return std::make_shared<token_call>(*this, *owner_, std::move(request));
  }

  failure overdue_failure() const {
    return {ec::work_failed, ec::deadline_exceeded,
            leasehold::internal::printable(tok_.work_id())
              + " did not end within its time limit of "
              + leasehold::internal::format_duration(time_limit_)
              + "; stop working"};
  }

  const std::shared_ptr<host> owner_;
  std::shared_ptr<rendezvous> handoff_ = std::make_shared<rendezvous>();
  const std::shared_ptr<run_signals> signals_;
  runner_actor runner_;
  duration time_limit_{0};
  bool is_dry_run_ = false;
  const std::stop_token stop_;
  std::stop_source finishing_;
  std::once_flag beginning_;
  /// Held while a read, renewal or checkpoint passes `check` and is sent, so
  /// that the release in `finish` cannot overtake it.
  std::mutex order_;
  /// Once this is true, other threads may read `tok_`, `found_`, `due_us_`,
  /// `date_` and the pointers in `signals_`.
  std::atomic<bool> has_begun_{false};
  leasehold::token tok_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
};

} // namespace

std::unique_ptr<open_job>
open_run::start(client& leases, std::string_view work_id,
                fallible<run_spec> spec, const std::stop_token& stop,
                duration grace, wait_observer on_wait) {
  return std::make_unique<run_job>(
    leases.impl_, std::make_shared<run_signals>(), work_id, std::move(spec),
    stop, grace, std::move(on_wait));
}

std::shared_ptr<host> open_run::host_of(client& leases) {
  return leases.impl_;
}

thread_holds& open_run::holds_of(client& leases) {
  return *leases.impl_->holds;
}

} // namespace leasehold::blocking
