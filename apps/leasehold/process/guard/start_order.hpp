// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

/// How leasehold tells a guard what to start, and learns how that went.
///
/// An order is a row of words. It travels as the guard's environment, where
/// neither other users nor `pkill -f` see it: word 7 is the variable `7=WORD`.
namespace leasehold::process {

/// Changes with the form of orders and messages. The guard's program has it
/// within its first `order_mark_reach` bytes.
struct order_mark {
  char text[20] = "lease-guard order 1";
};

inline constexpr std::size_t order_mark_reach = 4096;

/// The places of the words; `launch_plan` and `guard_task` say what they mean.
/// Several numbers in one word are separated by colons.
namespace order_word {
enum : std::uint8_t {
  mark,
  // These five are what `read_task` reads.
  owner,
  kill_at,
  reserve,
  /// "-": none.
  cgroup,
  /// User, group, more groups; "-": none.
  user,
  status,
  line,
  input,
  output,
  error,
  stop_output,
  terminal,
  passed,
  ignored_signals,
  /// The command's soft limit; 0: the guard's.
  descriptor_limit,
  directory,
  /// Programs, arguments, environment and stop command follow. A place that is
  /// left out ends each.
  lists,
};
} // namespace order_word

inline constexpr std::size_t order_lists = 4;

/// How far a start has come; an errno value means little without it.
enum class start_step : std::uint8_t {
  /// Files, pipes, the process itself.
  prepare,
  /// Becoming another user.
  identity,
  /// Entering the working directory.
  directory,
  /// Executing the program.
  execute,
};

struct launch_message {
  /// The child, which exists now; 0: it could not be started, and ends.
  std::int32_t pid;
  std::int32_t error;
  start_step step;
};

} // namespace leasehold::process
