// SPDX-License-Identifier: Apache-2.0
//
// The worker of worker_from_steps.
#include "leasehold/worker.hpp"

#include <memory>

namespace leasehold {

namespace {

struct numbered_steps : std::enable_shared_from_this<numbered_steps> {
  numbered_steps(std::size_t count,
                 std::function<void(const assignment&, std::size_t)> function,
                 work_result result)
    : total(count), step(std::move(function)), end(std::move(result)) {
    // nop
  }

  /// `list`, `top` and the status page show this form as progress.
  std::string state(std::size_t done) const {
    return R"({"done":)" + std::to_string(done) + R"(,"total":)"
           + std::to_string(total) + "}";
  }

  void resume(caf::event_based_actor* self, const assignment& job) const {
    auto found = job.found.state.value_or(state(0));
    auto done = internal::progress_in(found).value_or(run_progress{}).done;
    if (done <= total && found == state(done))
      return run(self, job, done);
    finish(self, job,
           failed_for_good(
             "its checkpoint is not from these " + std::to_string(total)
             + " steps; finish it with the program that stored it, or start "
               "anew with leasehold reset"));
  }

  /// Each further step is a continuation, so none begins after a loss.
  void run(caf::event_based_actor* self, const assignment& job,
           std::size_t done) const {
    if (done < total && job.control->stop_requested())
      return finish(self, job, {ec::cancelled, "it stopped between steps", {}});
    try {
      if (done < total)
        step(job, done++);
    } catch (const std::exception& why) {
      return finish(self, job, failed(why.what()));
    } catch (...) {
      return finish(self, job, failed("a step threw an exception"));
    }
    // The result has the last state, since a stop could overtake the answer to
    // a checkpoint.
    if (done == total) {
      auto result = end;
      result.state = result.state.value_or(state(done));
      return finish(self, job, std::move(result));
    }
    checkpoint(self, job, state(done))
      .await([all = shared_from_this(), self, job, done](const confirmation&) {
        all->run(self, job, done);
      });
  }

  std::size_t total;
  std::function<void(const assignment&, std::size_t)> step;
  work_result end;
};

} // namespace

worker_factory
worker_from_steps(std::size_t total,
                  std::function<void(const assignment&, std::size_t)> step,
                  work_result end) {
  if (!step)
    return nullptr;
  return worker_from<caf::detached>(
    [all = std::make_shared<const numbered_steps>(
       total, std::move(step), std::move(end))](caf::event_based_actor* self,
                                                const assignment& job) {
      all->resume(self, job);
    });
}

} // namespace leasehold
