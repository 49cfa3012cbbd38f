// SPDX-License-Identifier: Apache-2.0
#include "leasehold/work.hpp"

#include "leasehold/caf_extensions/lent_thread.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/worker.hpp"
#include "leasehold/worker/family.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace leasehold {

namespace {

/// Hosts one call of a worker function. Detached, because the call blocks.
class function_worker : public caf::event_based_actor {
public:
  function_worker(caf::actor_config& cfg, assignment job,
                  internal::work_function fn)
    : caf::event_based_actor(cfg), job_(std::move(job)), fn_(std::move(fn)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.function_worker";
  }

protected:
  caf::behavior make_behavior() override {
    post(this, internal::wake{}).send(caf::actor{this});
    // Check for a stop after sending `wake`. A SLOT sets the stop reason before
    // it sends an exit message, so either the reason is visible here, or the
    // exit message comes after `wake`.
    if (job_.control && job_.control->stop_reason() != release_reason::none)
      finish(this, job_, internal::unused_result(job_.found.exit));
    return {[this](internal::wake) { finish(this, job_, run()); }};
  }

  void on_exit() override {
    job_ = assignment{};
  }

private:
  work_result run() {
    try {
      internal::work_context context{system(), job_};
      return fn_(context);
    } catch (const std::exception& x) {
      return {ec::work_threw, x.what(), std::nullopt};
    } catch (...) {
      return {ec::work_threw, "an exception of unknown type", std::nullopt};
    }
  }

  assignment job_;
  internal::work_function fn_;
};

} // namespace

work_control::work_control(lease_window_ptr window)
  : window_(std::move(window)),
    family_(std::make_shared<detail::worker_family>(stop_)) {
  // nop
}

bool work_control::wait_for(duration pause) {
  // The condition variable is local and not a member, because most workers
  // never wait.
  std::condition_variable_any changed;
  std::unique_lock guard{mtx_};
  auto stopped = [this] { return stop_requested(); };
  // Wait no longer than `window_left()`, the time for which the lease is
  // certain to be held. Nothing signals the end of that time, and each renewal
  // extends it.
  while (pause > duration::zero()) {
    auto part = std::min(pause, window_left());
    if (changed.wait_for(guard, stop_.get_token(), part, stopped))
      return false;
    pause -= part;
  }
  return !stop_requested();
}

void work_control::request_stop() {
  stop_.request_stop();
}

void work_control::request_stop(release_reason why) {
  auto none = release_reason::none;
  reason_.compare_exchange_strong(none, why);
  request_stop();
}

void work_control::end_grace(const caf::error& reason) {
  repeats()->is_given_up = true;
  family_->end_all(reason);
}

bool work_control::takes_result(const caf::actor_addr& caller,
                                work_result& result) {
  return family_->takes_result(caller, result);
}

internal::repeats_ptr work_control::repeats() {
  std::lock_guard guard{mtx_};
  if (!repeats_)
    repeats_ = internal::make_repeats();
  return repeats_;
}

internal::work_context::work_context(caf::actor_system& sys, assignment job)
  : assignment(std::move(job)), self_(sys) {
  // nop
}

caf::error
internal::work_context::checkpoint(std::optional<std::string> state) {
  caf::error result;
  auto repeats = control ? control->repeats() : nullptr;
  auto ask = [&] {
    const lent_thread scope;
    return post(self_,
                checkpoint_request{tok, std::move(state), std::move(repeats)})
      .request(lease, caf::infinite);
  };
  ask().receive([](const confirmation&) {},
                [&](caf::error& err) { result = std::move(err); });
  return result;
}

worker_factory internal::run_function(internal::work_function fn) {
  return [fn = std::move(fn)](caf::actor_system& sys, assignment job) {
    return internal::spawn_worker<function_worker, caf::detached>(
      sys, std::move(job), fn);
  };
}

namespace work_results {

work_result succeeded(std::optional<std::string> state) {
  return {ec::none, {}, std::move(state)};
}

work_result completed(std::optional<std::string> state) {
  auto result = succeeded(std::move(state));
  result.exit = exit_mode::finished;
  return result;
}

work_result retired(std::optional<std::string> state) {
  return {ec::retire, {}, std::move(state)};
}

work_result failed(std::string detail, std::optional<std::string> state) {
  return {ec::work_failed, std::move(detail), std::move(state)};
}

work_result failed_for_good(std::string detail,
                            std::optional<std::string> state) {
  return {ec::work_permanent, std::move(detail), std::move(state)};
}

} // namespace work_results

work_result internal::used_as_lock(work_result result, exit_mode found) {
  result.exit = found == exit_mode::none ? exit_mode::finished
                                         : internal::unused_exit(found);
  result.reason = release_reason::unused;
  result.detail.clear();
  return result;
}

} // namespace leasehold
