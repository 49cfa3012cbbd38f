// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>

/// A guard is the parent process of a command, and kills the command's
/// processes if its owner, leasehold, dies or stalls. This file has the guard's
/// loop and protocol. The code needs no C++ library, so that the guard's
/// program is small, and it may also run in a fork of leasehold.
namespace leasehold::process {

/// One message on the control socket between a guard and its owner.
struct guard_message {
  enum kind : char {
    // Messages to the guard. In each, `name` says why the command is being
    // stopped, if it is.
    /// Send the signal `number` to the command's process group.
    pass_signal = 's',
    /// Send the signal `number` to all descendants of the command. From then
    /// on, the command counts as stopping.
    ask_all = 'a',
    /// As `ask_all`, but only the command's own process gets the signal.
    ask_command = 'c',
    /// Kill all of the command's processes at `time`, in nanoseconds of
    /// CLOCK_BOOTTIME; 0 means never.
    kill_at = 'e',
    kill_now = 'k',
    /// The command has succeeded. As soon as each process that is left has a
    /// session of its own, let them live on, unless a stop comes first.
    spare_daemons = 'd',

    // Messages to the owner.
    /// The command has ended: `code` and `number` are si_code and si_status,
    /// `pid` is a process that it has left behind, or 0; `time` is not 0 if the
    /// guard has killed the command.
    ended = 'x',
    /// The command was suspended by the signal `number`.
    stopped = 't',
    /// The command has left the process `pid`, `name` behind, which has to end
    /// too. `number` is 0 if that process has a session of its own.
    left_over = 'l',
    /// The process `pid`, `name` has to be killed, but the guard lacks the
    /// permission. `pid` is 0 if the process is unknown because /proc is not
    /// available.
    out_of_reach = 'o',
    /// The stop command has failed. `code` and `number` are as in `ended`, or 0
    /// if it has taken too long.
    stop_failed = 'f',
    /// The process `pid`, `name` lives on.
    spared = 'p',
    /// The final message: no descendant is left.
    all_gone = 'g',
    /// The final message after `spared`. The guard does not exit, but stays the
    /// parent of those processes, under `detached_name`.
    detached = 'h',
  };

  std::int64_t time = 0;
  std::int32_t pid = 0;
  std::int32_t number = 0;
  std::int32_t code = 0;
  kind what = kill_now;
  char name[16] = {};
  /// In an `ended` message: another process has sent TERM to the guard.
  bool is_signalled = false;
};

/// A user as the kernel knows it.
struct numeric_identity {
  uid_t user = 0;
  gid_t group = 0;
  const gid_t* groups = nullptr;
  std::size_t group_count = 0;
};

/// Switches this process to another user, which only root may do. It is
/// async-signal-safe, for use between fork and exec, and sets errno on failure.
/// The parent-death signal has to be set again afterwards.
bool become(const numeric_identity& who) noexcept;

/// Guards do not kill a process with this name, nor its descendants: a command
/// has started it with `leasehold detach`, to outlive the run, or it was the
/// guard of a job that has left a daemon.
inline constexpr char detached_name[] = "lease-detached";

bool is_detached(pid_t pid) noexcept;

inline constexpr char guard_name[] = "lease-guard";

bool is_guard(pid_t pid) noexcept;

/// The maximum number of leftover processes that are reported by name. A
/// command may leave thousands behind.
inline constexpr std::size_t max_names = 16;

inline constexpr int longest_stop_seconds = 30;

/// The descriptors of a guard's tripwire: a private pipe that carries no data,
/// and serves to kill the command if the guard dies. The kernel then closes one
/// end, and signals the process group that F_SETOWN has set for the other.
inline constexpr int tripwire_ends[] = {3, 4};

/// Makes the tripwire send SIGKILL to a process group when the guard dies; 0
/// disarms it.
void aim_tripwire(const int (&ends)[2], pid_t group) noexcept;

struct guard_task {
  /// The control socket. Its other end closes when the owner dies.
  int line = 0;
  /// The command: a child of ours, and leader of a process group.
  pid_t command = 0;
  pid_t owner = 0;
  /// When to kill all of the command's processes, in nanoseconds of
  /// CLOCK_BOOTTIME; 0 means never.
  std::int64_t kill_at = 0;
  /// The time from `kill_at` to the end of the lease, in nanoseconds.
  std::int64_t reserve = 0;
  /// The cgroup that the command was started in, which the guard removes at its
  /// end. Null if there is none.
  const char* cgroup = nullptr;
  /// A command to run when all processes are gone; may be null. It is skipped
  /// if the command has exited by itself, unless the exit code is 125 or 255.
  char* const* stop_command = nullptr;
  /// The environment of the stop command, which runs in the guard's directory.
  char* const* environment = nullptr;
  /// The user of the stop command; null: our own.
  const numeric_identity* user = nullptr;
};

/// Makes this process a subreaper: the parent of every orphan below it, in any
/// process group or session.
void adopt_orphans() noexcept;

/// Runs the guard: passes signals on to the command, and exits when no
/// descendant is left. It kills all descendants when its owner asks for that or
/// dies, or at `kill_at`. That deadline passes only if the owner could not act,
/// for example because it was suspended.
/// @pre All signals are blocked, and `adopt_orphans` was called before the
/// command was started.
[[noreturn]] void run_guard(const guard_task& task) noexcept;

} // namespace leasehold::process
