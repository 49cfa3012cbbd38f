// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/rendezvous.hpp"

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <utility>

namespace leasehold::blocking {

runner_actor
rendezvous::start(host& owner, std::string_view work_id, run_spec spec,
                  duration cleanup, duration grace, run_policy policy,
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
                       leasehold::internal::awaited_by_owner(std::move(work)),
                       cleanup, grace, owner.random};
  setup.policy = std::move(policy);
  setup.policy.repeat = [self](auto&, const run_report& got, bool) {
    self->answer(got);
    return std::nullopt;
  };
  auto runner = leasehold::internal::spawn_runner_impl(
    owner.system(), std::move(setup), nullptr, nullptr, std::move(foreign));
  runner->attach_functor([self](const caf::error& why) {
    self->answer(
      leasehold::internal::failed_run(code_of(why), leasehold::render(why)));
  });
  post_anon(runner, leasehold::internal::run_once{
                      std::string{work_id},
                      std::make_shared<run_spec>(std::move(spec))});
  return runner_actor{runner};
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
