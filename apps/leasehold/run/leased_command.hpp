// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/run/foreground.hpp"
#include "leasehold/run/run_settings.hpp"
#include "leasehold/run/state_files.hpp"
#include "leasehold/run/term_report.hpp"
#include "leasehold/run/wait_display.hpp"
#include "leasehold/runner.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// The command of `run`, `lead` or `lock`. This class starts it, forwards
/// signals to it, and records the outcome of each term (one attempt to get the
/// lease and run the command). Thread-safe; the worker, the supervisor and the
/// main thread all call it.
class leased_command {
public:
  /// @param passed Descriptors from our parent process that the command
  /// inherits. @param ignored_signals Signals that our parent left ignored, and
  /// that stay ignored for the command.
  leased_command(const run_settings& settings, process::supervisor& children,
                 foreground& terminal, wait_display& display,
                 std::vector<process::descriptor> passed,
                 std::vector<int> ignored_signals);

  /// The descriptor with data that only the command's first run could read.
  /// @pre It has not started yet.
  std::optional<int> input() const;

  /// Returns the plan for the worker that runs the command. The plan refers to
  /// this object.
  child_plan plan();

  /// Passes a signal on; false if no command is running. With `may_defer`, a
  /// command that is just starting gets the signal once it has started.
  bool forward(int signal, bool may_defer);

  /// Sends the signal to all of the command's processes, now or at its start.
  /// That begins the grace period, unless the signal is a terminal's Ctrl-C.
  void ask_to_stop(int signal, bool is_from_terminal);

  void on_lease_lost(std::string reason);

  /// Returns the report of the term that has just ended. It combines `run`, the
  /// library's report on the lease, with the command's outcome. Resets `term_`
  /// for the next term.
  term_report end_term(const run_report& run);

private:
  struct term {
    term_report report;
    lease_window_ptr window;
    std::shared_ptr<work_control> control;
    /// Set while the command runs.
    std::optional<process::child_id> child;
    std::vector<int> deferred_signals;
    std::string why_lost;
  };

  std::string prepare_files(const assignment& job);
  process::child_spec begin_term(const assignment& job);
  void on_start(process::child_id child);
  /// The caller must hold the mutex.
  void stop_child();

  void reclaim_terminal(const process::child_exit& how);
  void on_exit(const process::child_exit& how);
  work_result collect_result(const process::child_exit& how);
  std::string file_error(const char* option, const std::string& path, int code);

  const run_settings& settings_;
  process::supervisor& children_;
  foreground& terminal_;
  wait_display& display_;

  // Used by the worker only.
  std::shared_ptr<const std::vector<process::descriptor>> passed_;
  std::vector<int> ignored_signals_;
  std::optional<state_out_file> state_out_;

  // Guards the members below. It is never held during I/O, because the
  // supervisor's thread must not wait.
  std::mutex mtx_;
  term term_;
  std::atomic<int> stop_signal_{0};
  bool has_grace_ = true;
};

} // namespace leasehold::app
