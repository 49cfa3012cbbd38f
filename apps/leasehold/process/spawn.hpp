// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/guard/start_order.hpp"
#include "leasehold/process/identity.hpp"

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::process {

/// All that a guard needs to start a command.
struct launch_plan {
  std::vector<std::string> arguments;
  /// `NAME=value`, complete.
  std::vector<std::string> environment;
  /// Paths to try, in this order.
  std::vector<std::string> programs;
  /// Absent: it stays what we are. Anybody else gets a session of its own, and
  /// with it no way to our terminal.
  std::optional<identity> user;
  /// Empty: stay where we are.
  std::string directory;
  /// Become 0, 1 and 2 in the child. They stay the caller's.
  int input = -1;
  int output = -1;
  int error = -1;
  /// A controlling terminal whose foreground the child takes; -1: none.
  int terminal = -1;
  /// Stay open in the child, under their numbers.
  std::vector<int> passed;
  /// Stay ignored in the child, as whoever started us wanted it.
  std::vector<int> ignored_signals;
  /// Run by the guard when nothing of the command is left, unless that has
  /// ended with 0; empty: none.
  std::vector<std::string> stop_command;
  /// Takes both output streams of the stop command; -1: as for the child.
  int stop_output = -1;
  /// From the moment in which the guard kills to the end of the lease.
  window_time reserve{0};
};

using variable_list = std::vector<std::pair<std::string, std::string>>;

/// Our environment without `removed`, then `added`, the later entry winning.
std::vector<std::string>
merge_environment(const std::vector<std::string>& removed,
                  const variable_list& added);

/// Where a program of that name may be, by the PATH in `environment`. A name
/// with a slash stands for itself.
std::vector<std::string>
find_program(const std::string& name,
             const std::vector<std::string>& environment);

/// The list that exec takes, which points into `strings`.
std::vector<char*> pointers_to(const std::vector<std::string>& strings);

/// A started child. It leads a process group of its own below a guard (see
/// guard_loop.hpp), which is our child and ends when nothing of it is left.
struct launched {
  pid_t guard = -1;
  /// Carries guard_message both ways; end of file: the guard is gone.
  descriptor line;
  /// Carries launch_message; end of file: the program runs (or the child was
  /// killed before).
  descriptor status;
  /// Not 0: nothing was started.
  int error = 0;
};

/// Starts a child from the calling thread, which must live as long as the
/// child. Waits until the guard runs, but not for the command.
/// @param until When the guard kills all of it unless told otherwise; 0 =
///              never.
launched launch(const launch_plan& plan, window_time until);

/// The program that guards are, in place of the `lease-guard` beside this
/// program or in ../libexec. Where there is none that understands us they are
/// forks of ours, which take more memory and time. Call it before there are
/// threads.
void set_guard_program(std::string path);

/// Each child takes some descriptors of ours: raises our limit as far as it
/// goes. Children keep the one that we were started with. Call it before there
/// are threads.
void allow_many_descriptors() noexcept;

} // namespace leasehold::process
