// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

/// How leasehold tells a guard what to start, and learns how that went.
///
/// A start order is a list of strings, called words. It travels as the guard's
/// environment, where neither other users nor `pkill -f` see it: word 7 is the
/// variable `7=WORD`.
namespace leasehold::process {

/// Identifies the format of start orders and messages, and must change when
/// that does. The guard's program contains this text.
struct protocol_signature {
  char text[20] = "lease-guard order 2";
};

/// The position of each word in a start order; `launch_plan` and `guard_task`
/// say what they mean. Several numbers in one word are separated by colons.
namespace order_word {
enum : std::uint8_t {
  signature,
  // `read_task` reads the five words from `owner` to `user`.
  owner,
  kill_at,
  reserve,
  /// The path of the command's cgroup, or "-" for none.
  cgroup,
  /// The IDs of the user, the group and further groups, or "-" for no change.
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
  /// The command's soft limit on descriptors; 0 keeps that of the guard.
  descriptor_limit,
  directory,
  /// Four lists follow: programs, arguments, environment and stop command. An
  /// unused position ends each list.
  lists,
};
} // namespace order_word

inline constexpr std::size_t order_lists = 4;

/// The step at which a start has failed. An errno value means little without
/// it.
enum class start_step : std::uint8_t {
  /// Creating the process, and setting up its files and pipes.
  prepare,
  /// Becoming another user.
  identity,
  /// Entering the working directory.
  directory,
  /// Executing the program.
  execute,
};

struct launch_message {
  /// The ID of the new child; 0 if the command could not be started, and the
  /// child exits.
  std::int32_t pid;
  std::int32_t error;
  start_step step;
};

} // namespace leasehold::process
