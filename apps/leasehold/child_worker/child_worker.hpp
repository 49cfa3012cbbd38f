// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"
#include "leasehold/work.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace leasehold::app {

/// A message from a timer or from the supervisor's thread. The actor that gets
/// it runs it, so it may use that actor's members.
struct actor_task {
  std::function<void()> run;
};

/// Maps the child's exit to the result of its run.
work_result result_of(const process::child_exit& how,
                      const config::command& rules);

/// How a unit of work becomes a child process. All functions but `spec` and
/// `result` may be null.
struct child_plan {
  /// Runs before the child starts. Returns an error text, which is empty on
  /// success.
  std::function<std::string(const assignment&)> prepare;
  /// Returns how to start the child. The worker then adds the LEASEHOLD_
  /// variables, the last checkpoint, and the time for which the lease is valid.
  std::function<process::child_spec(const assignment&)> spec;
  std::function<work_result(const process::child_exit&)> result;
  /// The command can leave a state in a file, and also store one in an SQL
  /// transaction; the newer one wins. `state_time` returns when the file was
  /// written, and `store` is asked for the time of the transaction.
  std::function<std::chrono::system_clock::time_point()> state_time;
  backend_actor store;
  /// Callbacks for the child's events, which run in the supervisor's thread.
  /// The worker sets `on_request` itself.
  process::child_events events;
  /// Called when the child was handed to the supervisor. It may have ended
  /// already.
  std::function<void(process::child_id)> on_start;
  /// Called when the child is stopped for lack of progress.
  std::function<void(const assignment&)> on_stalled;
  /// Called at the end of a run whose lease was lost.
  std::function<void(const assignment&)> on_lost;
  /// Called if the command was asked to stop, and then had to be killed.
  std::function<void(const assignment&)> on_killed;
  /// Called when storing the final state has taken more than a second.
  std::function<void()> on_state_waits;
  /// Called when a checkpoint was not stored.
  std::function<void(const assignment&, const caf::error&)> on_refused;
  /// Whether this process has got a stop signal. A service manager or a
  /// terminal may send that to the command as well.
  std::function<bool()> is_stopping;
  /// Whether the history entry of a failed run includes the end of the
  /// command's standard error.
  bool keeps_stderr = false;
  /// False for tables of plain locks, whose tokens are random.
  bool has_tokens = true;
  /// Whether a success retires the work.
  bool retires_on_success = false;
  /// Whether a pool runs the command, and not `leasehold run`, `lead` or
  /// `lock`.
  bool is_in_pool = false;
  /// Whether the lease serves only as a lock, so that the run never counts as a
  /// success of the unit.
  bool is_lock = false;
  /// The least time between two checkpoints.
  duration min_interval{0};
};

/// Spawns the worker of one run. It passes stop requests and the loss of the
/// lease to the supervisor, and ends when no process of the child is left.
/// `children` outlives it.
caf::actor spawn_child_worker(caf::actor_system& sys, assignment job,
                              child_plan plan, process::supervisor& children);

/// Sets how long before its lease could expire a child is asked to stop, and
/// how long before that expiry it is killed, if renewals fail.
void set_limits(process::child_spec& spec, duration ttl, duration grace);

/// How long a worker may need to end once it is asked to.
duration time_to_stop(duration grace, bool has_stop_command);

} // namespace leasehold::app

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::actor_task)

CAF_BEGIN_TYPE_ID_BLOCK(leasehold_app, caf::id_block::leasehold::end)
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::actor_task))
CAF_END_TYPE_ID_BLOCK(leasehold_app)
