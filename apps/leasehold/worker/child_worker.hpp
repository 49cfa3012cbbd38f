// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"
#include "leasehold/work.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace leasehold::app {

/// From the supervisor's thread to a child worker.
struct child_ended {
  process::child_exit how;
};

struct child_asks {
  process::child_request request;
  process::child_events::answer_function answer;
};

/// From a child worker to itself: look whether the work makes progress.
struct check_progress {};

/// From a child worker to itself: the next checkpoint may be stored.
struct checkpoint_due {};

/// From a child worker to itself: the latest progress may be stored.
struct progress_due {};

/// What an exit code of the child means for its run.
work_result result_of(const process::child_exit& how,
                      const config::command& rules);

/// What the program wants to know about its children. All callbacks but
/// `on_exit` may be null.
struct child_listener {
  /// In the supervisor's thread: a child has ended.
  std::function<void(const process::child_exit&)> on_exit;
  /// The work is stopped because it is stuck.
  std::function<void(const assignment&)> on_stuck;
  /// The run ends, and its lease was lost.
  std::function<void(const assignment&)> on_lost;
  /// A checkpoint was not stored.
  std::function<void(const assignment&, const caf::error&)> on_refused;
  /// A run has ended by itself; `new_state` if it has stored a state other than
  /// the one it found. Returns why the lease shall be kept, with nothing
  /// running, until somebody asks for its end; or nothing.
  std::function<std::string(const assignment&, const work_result&,
                            bool new_state)>
    keeps_idle;
  /// Whether the store gives out fencing tokens; those of plain locks are drawn
  /// at random.
  bool has_tokens = true;
};

/// How a unit of work becomes a child process.
struct child_plan : child_listener {
  /// What must be done before; may be null. Returns why it cannot be done.
  std::function<std::string(const assignment&)> prepare;
  /// What to start; the worker adds what every child gets.
  std::function<process::child_spec(const assignment&)> spec;
  /// What the end of the child means for its run.
  std::function<work_result(const process::child_exit&)> result;
  /// When the state in that result was written, and the store that knows when
  /// a transaction stored one. Both may be null.
  std::function<std::chrono::system_clock::time_point()> state_time;
  backend_actor store;
  /// The child is about to start, or has even ended already; may be null.
  std::function<void(process::child_id)> on_start;
  /// The running child is asked to stop, with this exit reason; may be null.
  std::function<void(const caf::error&)> on_asked;
  /// In the supervisor's thread: the program runs.
  std::function<void(pid_t)> on_running;
  /// In the supervisor's thread; see process::child_events. May be null.
  std::function<void(int)> on_stopped;
  std::function<void(const process::child_exit&)> on_rest;
  /// Whether a unit that was retired before is retired again without starting
  /// anything.
  bool keep_retired = true;
  /// Whether the lease is neither released nor renewed after the run: then the
  /// result is work_threw, and who asked for the run ends the lease.
  bool leaves_lease = false;
  /// Checkpoints are at least so far apart.
  duration min_interval{0};
  /// Without a checkpoint for so long the work is stuck; 0: never.
  duration progress_within{0};
  /// Whether `keeps_idle` depends on `new_state`, which may cost a read.
  bool quarantines = false;
};

/// As below, for children that are made otherwise. `children` outlives all
/// workers.
worker_factory run_child(child_plan plan, process::supervisor& children);

/// When a child of a lease with that ttl is stopped and killed, should renewals
/// fail.
void set_limits(process::child_spec& spec, duration ttl, duration grace);

/// How long a worker may need to end once it is asked to.
duration time_to_stop(duration grace, bool has_stop_command);

/// Starts one child process per run, as `settings.run` says. The worker hands
/// the wish to stop, and the loss of the lease, to the supervisor; it ends when
/// no process of the child's group is left. A unit that was retired before is
/// retired again without starting anything. `settings` and `children` outlive
/// all workers.
worker_factory run_child(const config::pool& settings,
                         process::supervisor& children,
                         child_listener listener);

} // namespace leasehold::app

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::child_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::child_asks)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::check_progress)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::checkpoint_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(leasehold::app::progress_due)

CAF_BEGIN_TYPE_ID_BLOCK(leasehold_app, caf::id_block::leasehold::end)
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::child_ended))
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::child_asks))
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::check_progress))
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::checkpoint_due))
  CAF_ADD_TYPE_ID(leasehold_app, (leasehold::app::progress_due))
CAF_END_TYPE_ID_BLOCK(leasehold_app)
