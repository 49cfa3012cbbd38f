// SPDX-License-Identifier: Apache-2.0
//
// One run whose work is done by a thread of the user.
#pragma once

#include "leasehold/blocking/host.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/slot/foreign_work.hpp"
#include "leasehold/spec/run_spec.hpp"
#include "leasehold/work.hpp"

#include <condition_variable>
#include <mutex>
#include <stop_token>

namespace leasehold::blocking {

using leasehold::internal::run_spec;

/// Hands a job from its SLOT to the user's thread that does the work, and hands
/// the result back. The SLOT's worker is a stand-in, which has no thread, and
/// which no message can end while the user is at work. Actors share this
/// object, and may outlive the user's call.
class rendezvous : public std::enable_shared_from_this<rendezvous> {
public:
  /// Spawns the RUNNER, the actor that performs the run; the caller must end
  /// it. `on_start` runs in the SLOT, before `wait_for_job` gets the job.
  /// `cleanup` and `grace` are as in run_options.
  runner_actor start(host& owner, std::string_view work_id, run_spec spec,
                     duration cleanup, duration grace, run_policy policy = {},
                     std::function<void(const assignment&)> on_start = {},
                     std::optional<leasehold::internal::foreign_work> foreign
                     = {});

  /// Triggered once wait_for_job would not block.
  std::stop_token decided() const noexcept {
    return decided_.get_token();
  }

  /// Triggered once the run has its report.
  std::stop_token answered() const noexcept {
    return answered_.get_token();
  }

  /// Waits for a job. Returns nothing if the run ends or is stopped first;
  /// later jobs are then declined.
  std::optional<assignment> wait_for_job(const std::stop_token& stop);

  /// Why wait_for_job has returned nothing.
  run_report refusal();

  /// Ends the current job, if there is one, and declines any later one. Without
  /// a result, the current job is declined too.
  void finish(std::optional<work_result> got);

  /// Sets the report of the run. Only the first call has an effect.
  void answer(run_report got);

  std::optional<run_report> wait_for_answer(duration limit);

  std::optional<run_report> wait_for_answer(const std::stop_token& stop = {});

private:
  /// The job that the SLOT waits for.
  struct open_work {
    caf::strong_actor_ptr worker;
    slot_actor slot;
    exit_mode found = exit_mode::none;
    /// Tells RENEWAL that the work goes on, should the lease be lost.
    std::shared_ptr<std::atomic<bool>> is_busy;
  };

  /// The worker factory: hands `job` to the waiting thread.
  caf::actor offer(caf::actor_system& sys, assignment job);

  std::mutex mtx_;
  std::condition_variable_any changed_;
  std::stop_source decided_;
  std::stop_source answered_;
  std::optional<assignment> job_;
  std::optional<open_work> work_;
  bool left_ = false;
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
