// SPDX-License-Identifier: Apache-2.0
//
// The calls that run a work function: run, elect and run_pool.
#include "leasehold/blocking.hpp"
#include "leasehold/blocking/host.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/work.hpp"

#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <shared_mutex>
#include <utility>

namespace leasehold::blocking {

namespace {

namespace actors = leasehold::internal;

/// Describes only the loss; the work may have reported another error.
failure why_lost(const run_report& got) {
  return {got.lost, got.lost == got.code ? got.also : ec::none,
          got.detail.empty() ? std::string{explain(got.lost)} : got.detail};
}

/// The result that preserves the previous exit mode of an unused lease.
work_result unused_result(const prior& found) {
  work_result result{ec::cancelled, "stopped before it began", std::nullopt};
  if (found.exit == exit_mode::finished || found.exit == exit_mode::retired)
    result = found.exit == exit_mode::finished ? succeeded() : retired();
  result.reason = release_reason::unused;
  return result;
}

/// Hands a job from its worker to the calling thread, and the result back.
/// Shared with actors that may outlive the call.
class rendezvous {
public:
  // -- on the worker's thread -------------------------------------------------

  /// Hands `job` to the thread that waits; returns when it has used it.
  work_result offer(leasehold::work_context& job) {
    std::unique_lock lock{mtx_};
    if (!left_) {
      job_ = &job;
      changed_.notify_all();
      changed_.wait(lock, [this] { return left_ || done_; });
    }
    return done_ ? std::move(*done_) : unused_result(job.found());
  }

  // -- on an actor's thread ---------------------------------------------------

  /// The first answer counts.
  void answer(run_report got) {
    std::lock_guard guard{mtx_};
    if (!answer_)
      answer_ = std::move(got);
    changed_.notify_all();
  }

  // -- on the caller's thread -------------------------------------------------

  /// Waits for a job. Returns null if the run ends or is stopped first; later
  /// jobs are then declined.
  leasehold::work_context* wait_for_job(const std::stop_token& stop) {
    std::unique_lock lock{mtx_};
    changed_.wait(lock, stop, [this] { return job_ != nullptr || answer_; });
    if (job_ == nullptr || stop.stop_requested()) {
      left_ = true;
      changed_.notify_all();
      return nullptr;
    }
    return job_;
  }

  /// Declines the current job and any later one.
  void leave() {
    std::lock_guard guard{mtx_};
    left_ = true;
    changed_.notify_all();
  }

  void finish(work_result got) {
    std::lock_guard guard{mtx_};
    done_ = std::move(got);
    changed_.notify_all();
  }

  run_report wait_for_answer() {
    std::unique_lock lock{mtx_};
    changed_.wait(lock, [this] { return answer_.has_value(); });
    return std::move(*answer_);
  }

  std::optional<run_report> answer_if_any() {
    std::lock_guard guard{mtx_};
    return std::move(answer_);
  }

private:
  std::mutex mtx_;
  std::condition_variable_any changed_;
  leasehold::work_context* job_ = nullptr;
  bool left_ = false;
  std::optional<work_result> done_;
  std::optional<run_report> answer_;
};

/// The function of a pool. Actors briefly outlive run_pool, and must neither
/// call it then nor be the ones to destroy it, since it may own the client.
struct pool_function {
  work_result call(leasehold::work_context& job) {
    std::shared_lock guard{calls};
    if (is_closed)
      return unused_result(job.found());
    work_context context{job};
    return fn(context);
  }

  /// Waits for the calls in progress.
  void close() {
    is_closed = true;
    std::unique_lock guard{calls};
    fn = nullptr;
  }

  work_function fn;
  std::shared_mutex calls;
  std::atomic<bool> is_closed{false};
};

using on_grant = std::function<void(const token&, const prior&)>;

/// Performs one run, with its work on the calling thread.
run_report run_here(host& owner, std::string_view work_id,
                    const work_function& work, const run_options& options,
                    const on_grant& granted) {
  auto& stop = options.stop;
  auto cancelled_report
    = actors::failed_run(ec::cancelled, "stopped before the work began");
  if (stop.stop_requested())
    return cancelled_report;
  caf_scope scope;
  auto handoff = std::make_shared<rendezvous>();
  runner_options setup{
    owner.lease(), run_function(std::bind_front(&rendezvous::offer, handoff)),
    options.cleanup, options.grace, owner.random};
  setup.time_limit = options.time_limit;
  setup.policy.repeat = [handoff](auto&, const run_report& got, bool) {
    handoff->answer(got);
    return std::nullopt;
  };
  auto runner = *spawn_runner(owner.system(), std::move(setup));
  runner->attach_functor([handoff](const caf::error& why) {
    handoff->answer(actors::failed_run(code_of(why), leasehold::render(why)));
  });
  // Ends the run, too, if it is still going on.
  scope_exit end_runner{
    [runner] { caf::anon_send_exit(runner, caf::exit_reason::user_shutdown); }};
  post_anon(runner, run_work{std::string{work_id}, options.wait, options.poll,
                             options.timeout, 0, options.at_most_every,
                             options.places});
  auto* job = handoff->wait_for_job(stop);
  if (job == nullptr)
    return handoff->answer_if_any().value_or(cancelled_report);
  scope_exit leave{[handoff] { handoff->leave(); }};
  auto tok = job->token();
  std::exception_ptr thrown;
  {
    std::stop_callback on_stop{stop, [runner] {
                                 caf_scope callback_scope;
                                 post_anon(runner, stop_runs{});
                               }};
    work_result got;
    try {
      if (granted)
        granted(tok, job->found());
      work_context context{*job};
      got = work(context);
    } catch (...) {
      thrown = std::current_exception();
      got.code = ec::work_threw;
      got.detail = "the work threw an exception";
    }
    handoff->finish(std::move(got));
  }
  auto report = handoff->wait_for_answer();
  if (thrown) {
    // The SLOT has requested this, but it must be done before the caller sees
    // the exception.
    (void)owner.stop_renewal(tok);
    std::rethrow_exception(thrown);
  }
  return report;
}

result<run_outcome> to_result(run_report got) {
  if (got.code == ec::none)
    return run_outcome{got.recorded, got.tok.number()};
  if (got.detail.empty())
    got.detail = explain(got.code);
  return failure{got.code, got.also, std::move(got.detail)};
}

} // namespace

work_result stopped(std::optional<std::string> state) {
  return {ec::cancelled, "the work was asked to stop", std::move(state)};
}

const token& work_context::token() const noexcept {
  return real_.token();
}

const prior& work_context::found() const noexcept {
  return real_.found();
}

const run_info& work_context::info() const noexcept {
  return real_.info();
}

bool work_context::stop_requested() const noexcept {
  return real_.stop_requested();
}

std::stop_token work_context::stop_token() const noexcept {
  return real_.stop_token();
}

release_reason work_context::stop_reason() const noexcept {
  return real_.stop_reason();
}

duration work_context::window_left() const noexcept {
  return real_.window_left();
}

bool work_context::wait_for(duration pause) {
  return real_.wait_for(pause);
}

result<void> work_context::checkpoint(std::optional<std::string> state) {
  return to_failure(real_.checkpoint(std::move(state)));
}

result<run_outcome> client::run(std::string_view work_id,
                                const work_function& work,
                                run_options options) {
  auto owner = impl_;
  if (!work)
    return failure{ec::worker_work_fn_required, ec::config_invalid,
                   "run needs a work function"};
  return to_result(run_here(*owner, work_id, work, options, nullptr));
}

result<run_outcome> client::elect(std::string_view name,
                                  const work_function& work,
                                  elect_options options) {
  auto owner = impl_;
  if (!work)
    return failure{ec::leader_fn_required, ec::config_invalid,
                   "elect needs a work function"};
  auto got = run_here(*owner, name, work,
                      {options.wait, options.poll, options.timeout,
                       options.stop, options.cleanup, options.grace},
                      options.on_elected);
  if (got.lost != ec::none) {
    if (options.on_lost)
      options.on_lost(got.tok, why_lost(got));
  } else if (actors::is_relinquished(got) && options.on_relinquished) {
    options.on_relinquished(got.tok, got.recorded);
  }
  fleet::wait_unless(options.stop)(actors::pause_before(
    got, options.idle, options.backoff, owner->random->fraction()));
  return to_result(std::move(got));
}

result<pool_outcome> client::run_pool(std::vector<std::string> work_ids,
                                      work_function work,
                                      pool_options options) {
  auto owner = impl_;
  leasehold::pool_options real;
  real.lease = owner->lease();
  real.work_ids = std::move(work_ids);
  auto shared = std::make_shared<pool_function>();
  shared->fn = std::move(work);
  if (shared->fn)
    real.work = run_function(std::bind_front(&pool_function::call, shared));
  real.timing = {options.idle,    options.rerun, options.backoff,
                 options.cleanup, options.grace, options.finish};
  real.failures = options.failures;
  real.max_held = options.max_held;
  real.observer = std::move(options.observer);
  real.fleet = std::move(options.fleet);
  real.random = owner->random;
  if (auto err = check(real))
    return to_failure(err);
  if (options.stop.stop_requested())
    return pool_outcome{};
  caf_scope scope;
  auto pool = *spawn_pool(owner->system(), std::move(real));
  scope_exit end_pool{[&] {
    caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
    shared->close();
  }};
  caf::scoped_actor self{owner->system()};
  // No timeout: see RUNNER.
  auto answer = post(self, leasehold::run_pool{}).request(pool, caf::infinite);
  // Must follow the request, or there would be nothing to stop.
  std::stop_callback on_stop{options.stop, [&] {
                               caf_scope callback_scope;
                               post_anon(pool, stop_pool{});
                             }};
  result<pool_outcome> got{failure{}};
  // NOLINTNEXTLINE(performance-move-const-arg): CAF 1.x needs an rvalue.
  std::move(answer).receive(
    [&](const pool_result& x) {
      got = pool_outcome{x.retired, x.dead};
    },
    [&](const caf::error& err) { got = owner->translate(err); });
  return got;
}

} // namespace leasehold::blocking
