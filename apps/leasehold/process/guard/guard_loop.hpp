// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>

/// The guard of a command, and its protocol. Needs no C++ library, so
/// that its program is small; may run in a fork as well.
namespace leasehold::process {

/// One message on the control socket between a guard and its owner.
struct guard_message {
  enum kind : char {
    // To the guard. `name`: why the command is being stopped, if it is.
    /// `number`: a signal for the command's process group.
    pass_signal = 's',
    /// `number`: a signal for all descendants of the command, which are
    /// stopping from then on.
    ask_all = 'a',
    /// `time`: kill everything then, on the window clock; 0 = never.
    kill_at = 'e',
    kill_now = 'k',

    // To the owner.
    /// The command has ended: `code` and `number` are si_code and si_status,
    /// `pid` is a process that it has left behind, or 0; `time` is not 0 if we
    /// have killed it.
    ended = 'x',
    /// `number`: the signal that has stopped it.
    stopped = 't',
    /// `pid`, `name`: has to end, as the command has ended by itself.
    left_over = 'l',
    /// `pid`, `name`: it has to be killed, and we may not do that; 0 if there
    /// is no /proc, so that the process is unknown.
    out_of_reach = 'o',
    /// The stop command has failed: `code` and `number` as above, 0 if it has
    /// taken too long.
    stop_failed = 'f',
    /// The final message: no descendant is left.
    all_gone = 'g',
  };

  std::int64_t time = 0;
  std::int32_t pid = 0;
  std::int32_t number = 0;
  std::int32_t code = 0;
  kind what = kill_now;
  char name[16] = {};
  /// `ended`: the guard has got TERM from another process.
  bool is_signalled = false;
};

/// A user as the kernel knows it.
struct numeric_identity {
  uid_t user = 0;
  gid_t group = 0;
  const gid_t* groups = nullptr;
  std::size_t group_count = 0;
};

/// Between fork and exec: async-signal-safe. Fails with errno set; only root
/// may do it. The parent-death signal has to be set again afterwards.
bool become(const numeric_identity& who) noexcept;

/// The name of a process that guards spare, with its descendants: a command has
/// started it to outlive the run.
inline constexpr char detached_name[] = "lease-detached";

bool is_detached(pid_t pid) noexcept;

inline constexpr char guard_name[] = "lease-guard";

bool is_guard(pid_t pid) noexcept;

/// How many leftover processes are named; there may be thousands.
inline constexpr std::size_t max_names = 16;

inline constexpr int longest_stop_seconds = 30;

/// Where a guard keeps both ends of its tripwire, a private pipe that carries
/// no data. When the guard dies the kernel closes one end and signals
/// the owner of the other.
inline constexpr int tripwire_ends[] = {3, 4};

/// Makes that signal a SIGKILL for a process group; 0 disarms it.
void aim_tripwire(const int (&ends)[2], pid_t group) noexcept;

struct guard_task {
  /// The control socket. Its other end closes when the owner dies.
  int line = 0;
  /// The command: a child of ours, and leader of a process group.
  pid_t command = 0;
  pid_t owner = 0;
  /// As `guard_message::kill_at`.
  std::int64_t kill_at = 0;
  /// How much later the lease is over, in nanoseconds.
  std::int64_t reserve = 0;
  /// A cgroup that the command was started in, and that is removed with it;
  /// null: none.
  const char* cgroup = nullptr;
  /// Run when all is gone, unless the command has ended by itself; null: none.
  char* const* stop_command = nullptr;
  /// For the stop command, which runs where we are.
  char* const* environment = nullptr;
  /// The user of the stop command; null: our own.
  const numeric_identity* user = nullptr;
};

/// Makes this process a subreaper: the parent of every orphan below it, in any
/// process group or session.
void adopt_orphans() noexcept;

/// Passes signals on to the command, and ends when no descendant is left. Kills
/// them all when its owner says so or is gone, or when their time is up, which
/// happens only if the owner could not act, being stopped for instance.
/// @pre All signals are blocked, and `adopt_orphans` came before the command.
[[noreturn]] void run_guard(const guard_task& task) noexcept;

} // namespace leasehold::process
