// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_run.hpp"

#include "leasehold/blocking/rendezvous.hpp"
#include "leasehold/blocking/token_call.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"

#include <atomic>
#include <functional>
#include <mutex>
#include <utility>

namespace leasehold::blocking {

namespace {

/// The stop sources through which the actors report on a run. The actors share
/// this object, so it must not hold a handle to any actor.
struct run_signals : std::enable_shared_from_this<run_signals> {
  void follow(const assignment& job) {
    window = job.window;
    control = job.control;
    hold = job.hold.address();
    on_stop.emplace(control->stop_token(), [this] { stopping.request_stop(); });
    job.hold->attach_functor(
      [self = shared_from_this()](const caf::error&) { self->end(); });
  }

  void end() {
    ended.request_stop();
    stopping.request_stop();
    overdue.request_stop();
  }

  void reach_time_limit() {
    is_overdue = true;
    overdue.request_stop();
  }

  lease_window_ptr window;
  caf::actor_addr hold;
  std::shared_ptr<work_control> control;
  std::stop_source stopping;
  std::stop_source ended;
  std::stop_source overdue;
  std::atomic<bool> is_overdue{false};
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
};

} // namespace

struct open_run::impl {
  std::shared_ptr<host> owner;
  std::shared_ptr<rendezvous> handoff = std::make_shared<rendezvous>();
  std::shared_ptr<run_signals> signals = std::make_shared<run_signals>();
  runner_actor runner;
  duration time_limit{0};
  bool is_dry_run = false;
  std::stop_token stop;
  std::stop_source finishing;
  std::once_flag beginning;
  /// Held while a read, renewal or checkpoint passes `check` and is sent, so
  /// that the release in `finish` cannot overtake it.
  std::mutex order;
  /// Once this is true, other threads may read `tok`, `found`, `due_us` and
  /// the pointers in `signals`.
  std::atomic<bool> has_begun{false};
  leasehold::token tok;
  prior found;
  std::int64_t due_us = 0;
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
};

open_run::open_run(client& leases, std::string_view work_id,
                   const run_options& options, wait_observer on_wait,
                   bool is_dry_run, bool is_nested)
  : impl_(std::make_unique<impl>()) {
  caf_scope scope;
  auto& x = *impl_;
  x.owner = leases.impl_;
  run_policy policy{.reads_wishes_first = true,
                    .waits_out_outages = true,
                    .explains_losses = true,
                    .on_wait = std::move(on_wait),
                    .slowest_poll = std::chrono::seconds{1}};
  auto patient = options;
  patient.cleanup = leasehold::internal::longest_release_wait;
  patient.grace = leasehold::internal::max_duration;
  x.time_limit = options.time_limit;
  x.is_dry_run = is_dry_run;
  x.stop = options.stop;
  leasehold::internal::foreign_work rules{
    options.grace, std::bind_front(&run_signals::reach_time_limit, x.signals)};
  auto terms = leasehold::internal::terms_of(
    options, leasehold::internal::run_owner::foreign);
  terms.is_dry_run = is_dry_run;
  terms.is_nested = is_nested;
  x.runner = x.handoff->start(
    *x.owner, work_id, patient, terms, std::move(policy),
    std::bind_front(&run_signals::follow, x.signals), std::move(rules));
  if (options.stop.stop_requested())
    x.finishing.request_stop();
  x.on_stop.emplace(options.stop, [&x] {
    // Ask the work to stop directly, and not only by a message to `x.runner`,
    // so that the work sees the stop by the time the caller's `request_stop`
    // returns.
    if (x.has_begun)
      x.signals->control->request_stop(release_reason::stop);
    run_stopper{x.runner}();
  });
}

open_run::~open_run() {
  caf_scope scope;
  impl_->handoff->leave();
  caf::anon_send_exit(impl_->runner, caf::exit_reason::kill);
}

std::stop_token open_run::decided() const noexcept {
  return impl_->handoff->decided();
}

std::stop_token open_run::stopping() const noexcept {
  return impl_->signals->stopping.get_token();
}

std::stop_token open_run::ended() const noexcept {
  return impl_->signals->ended.get_token();
}

std::stop_token open_run::overdue() const noexcept {
  return impl_->signals->overdue.get_token();
}

bool open_run::is_overdue() const noexcept {
  return impl_->signals->is_overdue;
}

failure open_run::overdue_failure() const {
  return {ec::work_failed, ec::deadline_exceeded,
          leasehold::internal::printable(impl_->tok.work_id())
            + " did not end within its time limit of "
            + leasehold::internal::format_duration(impl_->time_limit)
            + "; stop working"};
}

result<void> open_run::begin() {
  auto& x = *impl_;
  std::call_once(x.beginning, [&x] {
    const caf_scope scope;
    if (auto job = x.handoff->wait_for_job(x.finishing.get_token())) {
      x.tok = job->tok;
      x.found = std::move(job->found);
      x.due_us = job->info.due_us;
      x.has_begun = true;
    }
  });
  if (x.has_begun)
    return {};
  if (x.owner->closed())
    return client_is_gone();
  auto got = x.handoff->refusal();
  if (got.recorded == exit_mode::retired && got.code == ec::none)
    return failure{
      ec::not_due, ec::retire,
      leasehold::internal::printable(got.tok.work_id())
        + " is retired; to run it again, use leasehold reset with --retired"};
  return to_result(std::move(got)).why();
}

const token& open_run::token() const noexcept {
  return impl_->tok;
}

const prior& open_run::found() const noexcept {
  return impl_->found;
}

std::int64_t open_run::due_us() const noexcept {
  return impl_->due_us;
}

duration open_run::window_left() const noexcept {
  return impl_->signals->control->window_left();
}

release_reason open_run::stop_reason() const noexcept {
  return impl_->signals->control->stop_reason();
}

result<void> open_run::check() const {
  auto& x = *impl_;
  if (!x.has_begun)
    return not_granted_yet();
  auto code = x.signals->window->why_lost();
  if (code == ec::none
      && (x.finishing.stop_requested() || x.signals->ended.stop_requested()))
    code = ec::lease_expired;
  if (code != ec::none && is_overdue() && !x.owner->closed())
    return overdue_failure();
  return end_of_lease(*x.owner, x.tok, code);
}

std::shared_ptr<host> open_run::host_of(client& leases) {
  return leases.impl_;
}

thread_holds& open_run::holds_of(client& leases) {
  return *leases.impl_->holds;
}

template <class Request>
open_call_ptr open_run::send(Request request) {
  const std::lock_guard guard{impl_->order};
  return std::make_shared<token_call>(*this, *impl_->owner, std::move(request));
}

open_call_ptr open_run::read() {
  return send(read_request{});
}

open_call_ptr open_run::renew() {
  return send(renew_request{});
}

open_call_ptr open_run::checkpoint(std::string state) {
  if (impl_->is_dry_run)
    throw error{failure{
      ec::invalid_argument, ec::none,
      "a dry run stores no checkpoint; leave out the call, or dry_run"}};
  return send(checkpoint_request{{}, std::move(state)});
}

void open_run::refuse_checkpoint(ec why) {
  if (impl_->has_begun)
    leasehold::internal::note_checkpoint(
      caf::actor_cast<hold_actor>(impl_->signals->hold), why);
}

class open_run::release_call : public open_call {
public:
  release_call(open_run& run, bool knows_of_stop)
    : run_(run), x_(*run.impl_), knows_of_stop_(knows_of_stop) {
    // nop
  }

  std::optional<answer> wait_for(duration limit) override {
    auto first = std::min(limit, step);
    auto got = x_.handoff->wait_for_answer(first);
    // Wait until `ended` reports the end of the lease, even beyond `limit`.
    // Until then the LEASE may not know of the release, so closing the client
    // could overtake the release. This wait does not depend on the store.
    if (!got)
      got = x_.handoff->wait_for_answer(run_.ended());
    // Tell the LEASE that somebody waits for this release, so that the LEASE
    // reports it if the wait gets long.
    if (!got && !is_awaited_.exchange(true))
      tell_lease(false);
    if (!got)
      got = x_.handoff->wait_for_answer(limit - first);
    if (!got)
      return std::nullopt;
    x_.signals->end();
    return judge(*got);
  }

  std::stop_token answered() const override {
    return x_.handoff->answered();
  }

  void give_up() override {
    if (x_.has_begun)
      tell_lease(true);
  }

private:
  void tell_lease(bool gives_up) {
    x_.owner->send(
      leasehold::internal::await_releases{{}, gives_up, x_.tok.work_id()});
  }

  answer judge(const run_report& got) const {
    if (x_.has_begun && got.code != ec::none && run_.is_overdue())
      return run_.overdue_failure();
    auto is_recorded = got.lost == ec::none && got.recorded != exit_mode::none;
    // The verdict may fail a run for an error of the store.
    if (is_recorded && got.work == ec::work_failed && got.code != got.work
        && got.reason == release_reason::none)
      return to_result(got).why();
    if (is_recorded && !knows_of_stop_ && !x_.is_dry_run
        && got.reason != release_reason::none)
      return cancelled(leasehold::internal::printable(x_.tok.work_id())
                       + " was asked to stop, so its run counts as stopped");
    if (!x_.has_begun || is_recorded)
      return prior{};
    if (x_.owner->closed())
      return run_.check().why();
    auto is_lost = got.lost != ec::none;
    auto why = is_lost ? loss_of(got) : to_result(got).why();
    // If the work has failed, the report carries the work's error code in place
    // of the release's. So the outcome of the release is unknown.
    if (why.code == ec::work_failed || why.code == ec::cancelled)
      why.code = ec::unknown_outcome;
    why.detail
      = leasehold::internal::printable(x_.tok.work_id())
        + (is_lost ? " was lost: "
                   : " may lapse, since its release was not confirmed: ")
        + why.detail;
    return why;
  }

  open_run& run_;
  impl& x_;
  const bool knows_of_stop_;
  std::atomic<bool> is_awaited_{false};
};

open_call_ptr open_run::finish(work_result outcome, bool has_read_stop) {
  auto& x = *impl_;
  x.finishing.request_stop();
  if (begin().ok()) {
    if (x.is_dry_run) {
      outcome = leasehold::internal::unused_result(x.found.exit);
    } else if (outcome.exit == exit_mode::none && outcome.code != ec::retire) {
      // Work that has stopped by its own choice has not failed.
      if (outcome.code == ec::cancelled)
        x.signals->control->request_stop(release_reason::stop);
      // A stop may have followed a pause or a handover that was never read.
      if (has_read_stop || x.stop.stop_requested())
        outcome.reason = stop_reason();
    }
    std::lock_guard guard{x.order};
    x.handoff->finish(std::move(outcome));
  } else if (!decided().stop_requested()) {
    // For a grant that has come, the answer follows its release.
    x.handoff->answer(x.handoff->refusal());
  }
  return std::make_shared<release_call>(*this, has_read_stop);
}

} // namespace leasehold::blocking
