// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/process/supervisor.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::app {

/// How one try to run a command under a lease ended.
struct term_report {
  std::string work_id;
  std::string holder_id;

  /// 0 if the lease was not granted.
  std::int64_t number = 0;
  exit_mode prior = exit_mode::none;
  std::string prior_holder;

  /// Absent if no command was started, or tried to.
  std::optional<process::child_exit> child;

  /// What the run came to; none = success.
  ec code = ec::none;
  ec also = ec::none;
  std::string detail;

  /// The exit that was recorded; none if none was.
  exit_mode recorded = exit_mode::none;

  /// The lease was lost while the command ran.
  bool lost = false;

  /// A signal that made us give up before there was a command; 0 if none did.
  int gave_up = 0;

  /// Standard input or output of the state could not be read or written.
  bool io_failed = false;
};

/// In a word, for programs: exited, signalled, not_started, lost, held,
/// already_retired, gave_up, state_file or store.
std::string cause_of(const term_report& x);

/// What `run` exits with: 79 for a lost lease, else the command's own code,
/// else why there was none. `held_exit` stands for "somebody else has it".
int exit_code_of(const term_report& x, int held_exit);

/// One JSON object on a line.
std::string to_json_line(const term_report& x, int exit_code);

} // namespace leasehold::app
