// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/process/supervisor.hpp"
#include "leasehold/run/run_settings.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::app {

/// The outcome of one term: one attempt to get the lease and run the command.
struct term_report {
  /// The fencing token; 0 if the lease was not granted.
  std::int64_t number = 0;
  exit_mode prior = exit_mode::none;
  std::string prior_holder;

  /// The time that the command has run for; 0 if there is none.
  std::int64_t due_us = 0;
  /// That time is earlier than the one of the call, which is still to follow.
  bool is_earlier = false;

  /// When the lease was granted, by the store's clock; 0 if it was not.
  std::int64_t began_us = 0;

  /// The time from the grant of the lease to its release or loss.
  duration took{0};

  /// Absent if there was no attempt to start the command.
  std::optional<process::child_exit> child;

  /// The result of the run; none = success.
  ec code = ec::none;
  ec also = ec::none;
  std::string detail;

  /// The exit mode that the store has recorded; `none` if it has recorded none.
  exit_mode recorded = exit_mode::none;

  /// The lease was lost, either while the command ran or before it started.
  bool lost = false;

  /// The signal that has ended the wait, or has stopped the run; 0 if none has.
  int gave_up = 0;

  /// The file of `--state-in` or `--state-out` could not be used.
  bool io_failed = false;
  /// The command has exited with a code of --completed-exit, so the run counts
  /// as a success even if it was asked to stop.
  bool is_complete = false;

  /// The command was in the terminal's foreground, so only it saw Ctrl-C.
  bool had_terminal = false;

  /// The user has asked this program to end: with a signal to it, or with
  /// Ctrl-C or Ctrl-\ while the command had the terminal.
  bool stopped = false;

  /// We have passed on a signal that ends most commands, such as HUP.
  bool was_signalled = false;

  /// A pause or a handover has prevented or ended the run.
  bool obeyed_wish() const {
    return code == ec::paused || code == ec::handover;
  }

  /// The command has exited with 0, but a signal keeps that from being a
  /// success.
  bool was_cut_short() const {
    return gave_up != 0 && !lost && child
           && process::shell_exit_code(*child) == 0;
  }

  bool timed_out() const {
    return code == ec::work_failed && also == ec::deadline_exceeded;
  }
};

/// The exit code of `run`: 79 for a lost lease, 124 for an exceeded time limit,
/// 80 or 81 for a pause or a handover, else the command's own code, else that
/// of the error. `held_exit` is for a lease held by someone else.
int exit_code_of(const term_report& x, int held_exit);

/// Whether `lead` tries to become the leader again after the attempt `x`.
bool should_repeat(const term_report& x, const run_settings& settings);

/// Says that a command or a batch now runs for a time before that of its call.
std::string earlier_run_notice(const std::string& work_id,
                               internal::store_time due);

/// Explains the outcome on standard error, if it needs explaining.
void print_outcome(const term_report& x, const run_settings& settings,
                   const backend::store_source& source);

/// The line for `--report`.
std::string to_json_line(const term_report& x, const run_settings& settings,
                         int exit_code);

} // namespace leasehold::app
