// SPDX-License-Identifier: Apache-2.0
//
// One run whose work is done by a thread of the user.
#pragma once

#include "leasehold/blocking/host.hpp"
#include "leasehold/protocol/run_terms.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/slot/foreign_work.hpp"
#include "leasehold/work.hpp"

#include <condition_variable>
#include <mutex>
#include <stop_token>

namespace leasehold::blocking {

using leasehold::internal::run_terms;

/// Hands a job from its worker actor to the user's thread that does the work,
/// and hands the result back. Actors share this object, and may outlive the
/// user's call.
class rendezvous : public std::enable_shared_from_this<rendezvous> {
public:
  /// Spawns the RUNNER, the actor that performs the run; the caller must end
  /// it. `on_start` runs in the SLOT, before `wait_for_job` gets the job. The
  /// caller must act on `options.stop` itself.
  runner_actor
  start(host& owner, std::string_view work_id, const run_options& options,
        const run_terms& terms, run_policy policy = {},
        std::function<void(const assignment&)> on_start = {},
        std::optional<leasehold::internal::foreign_work> foreign = {});

  /// Triggered once wait_for_job would not block.
  std::stop_token decided() const noexcept {
    return decided_.get_token();
  }

  /// Triggered once the run has its report.
  std::stop_token answered() const noexcept {
    return answered_.get_token();
  }

  /// Waits for a job. Returns null if the run ends or is stopped first; later
  /// jobs are then declined.
  leasehold::internal::work_context* wait_for_job(const std::stop_token& stop);

  /// Why wait_for_job has returned null.
  run_report refusal();

  /// Declines the current job and any later one.
  void leave();

  void finish(work_result got);

  /// Sets the report of the run. Only the first call has an effect.
  void answer(run_report got);

  run_report wait_for_answer();

  std::optional<run_report> wait_for_answer(duration limit);

  std::optional<run_report> wait_for_answer(const std::stop_token& stop);

private:
  /// Hands `job` to the waiting thread, and blocks until that thread has
  /// finished or declined it.
  work_result offer(leasehold::internal::work_context& job);

  std::mutex mtx_;
  std::condition_variable_any changed_;
  std::stop_source decided_;
  std::stop_source answered_;
  leasehold::internal::work_context* job_ = nullptr;
  bool left_ = false;
  std::optional<work_result> done_;
  std::optional<run_report> answer_;
};

/// A callback for a stop token, which stops the runs of a RUNNER.
struct run_stopper {
  runner_actor runner;

  void operator()() const {
    caf_scope scope;
    post_anon(runner, stop_runs{});
  }
};

/// Converts the loss of the lease that `got` reports to a failure. If the work
/// has reported another error, its code is ignored.
failure loss_of(const run_report& got);

result<run_outcome> to_result(run_report got);

} // namespace leasehold::blocking
