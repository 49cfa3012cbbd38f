// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/rendezvous.hpp"

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/runner/periods.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <utility>

namespace leasehold::blocking {

namespace {

/// The time that `options.due` names, or 0 without one; or why it is invalid.
std::variant<std::int64_t, std::string>
due_time_in(const run_options& options) {
  if (options.again && options.due.empty() && options.every.empty()
      && !options.once)
    return "again repeats a run that has succeeded; also give every, once or "
           "due";
  if (options.due.empty())
    return 0;
  if (options.places != 0)
    return "the places of a semaphore have no due times; leave out due or "
           "places";
  auto got
    = leasehold::internal::parse_past_due(options.due, system_store_clock()());
  if (!got)
    return "due " + got.error().detail;
  return *got;
}

/// The request for the RUNNER, or why that would refuse it. A refusal would
/// reach nobody, since the request has no sender.
std::expected<run_work, std::string> call_for(std::string_view work_id,
                                              const run_options& options) {
  auto due = due_time_in(options);
  if (auto* why = std::get_if<std::string>(&due))
    return std::unexpected{std::move(*why)};
  run_work call{.work_id = std::string{work_id},
                .wait = options.wait,
                .poll = options.poll,
                .timeout = options.timeout,
                .at_most_every = options.at_most_every,
                .places = options.places,
                .due_us = std::get<std::int64_t>(due),
                .every = options.every,
                .once = options.once};
  if (call.once || !call.every.empty())
    if (auto got = leasehold::internal::spell_out(call, {}, options.again,
                                                  system_store_clock()());
        !got)
      return std::unexpected{std::move(got.error())};
  return call;
}

} // namespace

runner_actor
rendezvous::start(host& owner, std::string_view work_id,
                  const run_options& options, const run_terms& terms,
                  run_policy policy,
                  std::function<void(const assignment&)> on_start,
                  std::optional<leasehold::internal::foreign_work> foreign) {
  auto self = shared_from_this();
  auto work = [self, tell = std::move(on_start)](caf::actor_system& sys,
                                                 assignment job) {
    if (tell)
      tell(job);
    return self->offer(sys, std::move(job));
  };
  runner_options setup{owner.lease(),
                       leasehold::internal::awaited(std::move(work)),
                       options.cleanup, options.grace, owner.random};
  setup.policy = std::move(policy);
  setup.policy.runs_again = options.again;
  setup.policy.reads_dates = leasehold::internal::parse_date(options.due) != 0;
  setup.policy.repeat = [self](auto&, const run_report& got, bool) {
    self->answer(got);
    return std::nullopt;
  };
  runner_actor runner{leasehold::internal::spawn_runner_impl(
    owner.system(), std::move(setup), terms, nullptr, nullptr,
    std::move(foreign))};
  runner->attach_functor([self](const caf::error& why) {
    self->answer(
      leasehold::internal::failed_run(code_of(why), leasehold::render(why)));
  });
  if (auto call = call_for(work_id, options))
    post_anon(runner, std::move(*call));
  else
    answer(leasehold::internal::failed_run(ec::invalid_argument, call.error()));
  return runner;
}

caf::actor rendezvous::offer(caf::actor_system& sys, assignment job) {
  using namespace leasehold::internal;
  auto worker
    = make_stand_in(sys, caf::sec::unexpected_message, [](auto, auto&) {});
  auto result = caf::actor_cast<caf::actor>(worker);
  // No work begins after a loss.
  if (auto why = job.window->why_lost(); why != ec::none) {
    inbox::close(worker, fail(why));
    return result;
  }
  std::unique_lock lock{mtx_};
  work_ = {worker, job.slot, job.found.exit, hold::new_busy_flag(job.hold)};
  if (left_) {
    lock.unlock();
    finish(std::nullopt);
    return result;
  }
  *work_->is_busy = true;
  job_ = std::move(job);
  decided_.request_stop();
  changed_.notify_all();
  return result;
}

void rendezvous::finish(std::optional<work_result> got) {
  using namespace leasehold::internal;
  const caf_scope scope;
  std::unique_lock lock{mtx_};
  left_ = true;
  auto untaken = std::exchange(job_, std::nullopt);
  auto over = std::exchange(work_, std::nullopt);
  lock.unlock();
  if (!over)
    return;
  *over->is_busy = false;
  post_as(over->worker, over->slot,
          got ? std::move(*got) : unused_result(over->found));
  inbox::close(over->worker);
}

void rendezvous::answer(run_report got) {
  std::lock_guard guard{mtx_};
  if (!answer_)
    answer_ = std::move(got);
  decided_.request_stop();
  answered_.request_stop();
  changed_.notify_all();
}

std::optional<assignment>
rendezvous::wait_for_job(const std::stop_token& stop) {
  std::unique_lock lock{mtx_};
  changed_.wait(lock, stop, [this] { return job_ || answer_; });
  if (job_ && !stop.stop_requested())
    return std::exchange(job_, std::nullopt);
  lock.unlock();
  finish(std::nullopt);
  return std::nullopt;
}

run_report rendezvous::refusal() {
  std::lock_guard guard{mtx_};
  return answer_.value_or(leasehold::internal::stopped_before_start());
}

std::optional<run_report> rendezvous::wait_for_answer(duration limit) {
  std::unique_lock lock{mtx_};
  changed_.wait_for(lock, limit, [this] { return answer_.has_value(); });
  return answer_;
}

std::optional<run_report>
rendezvous::wait_for_answer(const std::stop_token& stop) {
  std::unique_lock lock{mtx_};
  changed_.wait(lock, stop, [this] { return answer_.has_value(); });
  return answer_;
}

failure loss_of(const run_report& got) {
  return {got.lost, got.lost == got.code ? got.also : ec::none,
          got.detail.empty() ? std::string{explain(got.lost)} : got.detail};
}

result<run_outcome> to_result(run_report got) {
  if (got.code == ec::none)
    return run_outcome{got.recorded, got.tok.number()};
  if (got.detail.empty())
    got.detail = explain(got.code);
  return failure{got.code, got.also, std::move(got.detail)};
}

} // namespace leasehold::blocking
