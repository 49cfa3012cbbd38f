// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/lease_window.hpp"
#include "leasehold/process/checkpoint/checkpoint_protocol.hpp"
#include "leasehold/process/output/output_tail.hpp"
#include "leasehold/process/runtime_folder.hpp"
#include "leasehold/process/spawn.hpp"

#include <sys/types.h>

#include <csignal>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::process {

/// In the order of config::output_mode.
enum class output_mode : std::uint8_t {
  /// Line by line to our own output, behind `label | `.
  prefix,
  /// Our own standard output and error.
  inherit,
  /// Appended to `output_file`.
  file,
  /// /dev/null.
  discard,
};

/// What to start, and until when it may live.
struct child_spec {
  /// The program and its arguments; no shell is involved. A name without a
  /// slash is looked up in the PATH that the child gets.
  std::vector<std::string> argv;
  /// Whom the child runs as; empty: as we do. Anybody else needs root.
  std::string user;
  /// Working directory; empty: ours.
  std::string directory;
  /// Set after the inherited variables; later entries win.
  variable_list environment;
  /// Not passed on, for example LEASEHOLD_STORE: it may hold a password.
  std::vector<std::string> removed_environment;
  /// Whether it reads our own standard input, and not /dev/null.
  bool inherits_input = false;
  output_mode output = output_mode::prefix;
  /// For `file`; created with permissions 0640 if it is not there.
  std::string output_file;
  /// Not 0: its standard output goes to `child_exit::output` instead, and it is
  /// killed as soon as that is longer than this. Only with `prefix`.
  std::size_t capture_limit = 0;
  /// Also gets its standard error, which is then a pipe. May be null.
  output_tail_ptr error_tail;
  /// Names the child in prefixes, for example "shards/shard-5".
  std::string label;
  /// Our controlling terminal, if the child is to take its foreground; the
  /// descriptor stays ours. -1: it stays in the background.
  int terminal = -1;
  /// Find out whether a terminal sends it INT. Needs `owns_all_children`.
  bool notes_interrupts = false;
  /// Signals that stay ignored in the child.
  std::vector<int> ignored_signals;
  /// Descriptors that the child gets besides the standard streams. Let go as
  /// soon as it has them: who reads from a pipe waits for its last writer.
  std::shared_ptr<const std::vector<descriptor>> passed;
  /// Written to a private file that LEASEHOLD_STATE names. Absent: the
  /// variable is empty.
  std::optional<std::string> state;
  /// What a nested `leasehold` learns of the store through the socket. It may
  /// hold a password. Absent: it learns nothing.
  std::optional<std::string> store;
  /// The lease that the child works under. Without one it may live for ever.
  std::shared_ptr<const lease_window> window;
  int stop_signal = SIGTERM;
  /// While the child lives, a signal that asks for a stop goes to it alone, and
  /// not to its descendants.
  bool spares_children = false;
  /// From the stop signal to SIGKILL, if the window leaves that much; also for
  /// what the child leaves behind when it ends by itself.
  duration grace = std::chrono::seconds{10};
  /// What the child leaves behind gets this long even if `grace` is shorter.
  duration least_rest{0};
  /// Run when nothing of the child is left, unless it has ended by itself: for
  /// work that is no descendant of it. Empty: none.
  std::vector<std::string> stop_command;
  /// The stop signal is sent when no more than this is left of the window:
  /// renewals were not confirmed.
  duration stop_before{0};
  /// The group is killed when no more than this is left, whatever else
  /// happens. Covers the time that the kernel needs to end processes; not less
  /// than 50ms is sensible.
  duration kill_before = std::chrono::milliseconds{100};

  /// For a command that holds no lease: a fixed window serves as its timeout.
  void set_time_limit(duration limit) {
    auto& clock = internal::system_window_clock();
    window = std::make_shared<lease_window>(clock, clock.now() + limit);
  }
};

/// How a child ended.
struct child_exit {
  enum class kind : std::uint8_t { exited, signalled, not_started };

  kind how = kind::not_started;
  /// The exit code, the signal, or the errno value of a failed start.
  int code = 0;
  /// Set for a failed start: what failed.
  start_step step = start_step::prepare;
  /// It was asked to stop: by `stop`, `interrupt` or a terminal, or because of
  /// the window.
  bool stop_requested = false;
  /// SIGKILL was sent while the child was alive.
  bool killed = false;
  /// It was stopped, killed or not started because of its window.
  bool is_cut_off = false;
  /// Nobody has seen the end of all that it was to end, so the lease has to
  /// lapse.
  bool is_uncertain = false;
  /// Its guard got TERM, so somebody has signalled all processes of a service.
  bool is_guard_signalled = false;
  /// For people. Names no values of variables and no state.
  std::string detail = {};
  /// See `capture_limit`; longer than that if it is not complete. May be null.
  std::shared_ptr<std::string> output = {};
  /// Set if it has exited with 0, and has said whether its work is complete.
  std::optional<bool> is_complete = {};
  /// Its process group has got INT; see `notes_interrupts`.
  bool is_interrupted = false;
  /// The name of a process that it has left behind, that has no session of its
  /// own, and that had to be signalled. Empty if there was none.
  std::string cut_process = {};
  /// The processes that live on after `supervisor::spare_daemons`, each as
  /// "NAME (PID)".
  std::vector<std::string> daemons = {};
};

/// What a shell would report: the code, 128 + signal, 127 for a program that
/// is not there, 126 for anything else that could not be started.
int shell_exit_code(const child_exit& x) noexcept;

/// Whether the command, or the next attempt at it, may do better: false if it
/// could not be started, unless this machine was only short of something.
bool may_start_later(const child_exit& x) noexcept;

/// Called in the supervisor's thread: return quickly, do not throw, do not
/// wait for other threads that may call the supervisor's destructor. Calling
/// the supervisor's other members is fine.
struct child_events {
  using answer_function = std::function<void(child_reply)>;

  /// The program runs. Not called for a child that could not be started.
  std::function<void(pid_t)> on_start;
  /// A signal such as SIGTSTP has stopped the program.
  std::function<void(int)> on_stopped;
  /// The program has ended, but others that it has started have not.
  std::function<void(const child_exit&)> on_rest;
  /// Called exactly once, and last: nothing that the child has started is alive
  /// any more, but for what it has detached, and `child_exit::daemons`.
  std::function<void(const child_exit&)> on_exit;
  /// The child asks for its state or stores it. `answer` may be called later
  /// and from any thread, also when the child or the supervisor is gone; calls
  /// after the first do nothing. If every copy is destroyed uncalled, the
  /// child is told that the outcome is unknown. Requests for the window come
  /// here only if the child has none.
  std::function<void(child_request, answer_function answer)> on_request;
  /// A state was refused for its size, without a call of `on_request`.
  std::function<void()> on_too_large = [] {};
};

enum class child_id : std::uint64_t {};

struct supervisor_options {
  /// Where prefixed lines go. Stays the caller's, open and unchanged.
  int output_fd = 1;
  /// Longest state that a child may store.
  std::size_t max_state_bytes = 1024 * 1024;
  /// Lines that wait for a slow reader of `output_fd`; beyond it, children
  /// wait when they write.
  std::size_t output_buffer_bytes = 1024 * 1024;
  /// How long output of a child that has ended may wait for a slow reader
  /// before it is dropped; the destructor waits no longer than that either.
  duration drain_limit = std::chrono::seconds{1};
  /// Called in the supervisor's thread when prefixed lines cannot be written
  /// any more (an errno value). Children go on; their lines are dropped.
  std::function<void(int)> on_output_lost;
  /// Called in any thread when an `output_file` cannot be written or reopened.
  std::function<void(const std::string& detail)> on_output_file_error;
  /// Called in the supervisor's thread when somebody has killed the guard of a
  /// child, which then ends.
  std::function<void(const std::string& label)> on_guard_lost;
  /// Called in the supervisor's thread for a process that has to be killed and
  /// that we may not kill. It is tried again every second.
  std::function<void(const std::string& label, pid_t pid,
                     const std::string& name)>
    on_out_of_reach;
  /// Called in the supervisor's thread: the child has ended by itself, and what
  /// it had left behind was ended after the grace.
  std::function<void(const std::string& label,
                     const std::vector<std::string>& names)>
    on_left_over;
  /// Called in the supervisor's thread: the stop command has not ended with 0.
  /// `how` says what it has done instead.
  std::function<void(const std::string& label, const std::string& how)>
    on_stop_failed;
  /// Called in the supervisor's thread: a child has ended a second ago, and
  /// what it has left behind may go on for as long as `left`.
  std::function<void(const std::string& label, duration left)> on_rest_waits;
  /// Whether all children of this process are the supervisor's: then it
  /// collects orphans, too, that come to us as to process 1 of a container.
  /// Needs SIGCHLD blocked in all threads.
  bool owns_all_children = false;
};

/// Starts child processes, each as a process group of its own below a guard
/// (see guard_loop.hpp), and ends them, with all that they have started, no
/// later than their lease windows.
///
/// One thread does it all. It looks at the windows itself, so that no other
/// part of the program has to be well for the promise to hold:
///
///     |------------------- window --------------------| end
///                     | stop_before: CONT, TERM       |
///                                | or end of grace: KILL to all
///                                        | kill_before: KILL, always
///                                            | the guard's KILL, should this
///                                              process be unable to act
///
/// A window that moves forward in time moves all of that. When the child ends,
/// what it has left behind has the grace to finish, and is killed then. When we
/// are gone the guards kill everything.
///
/// Members may be called from any thread, except for the destructor, which
/// must not run in a callback.
class supervisor {
public:
  /// @param folder Outlives the supervisor.
  /// @throws std::system_error when there is no thread or descriptor left.
  explicit supervisor(const runtime_folder& folder,
                      supervisor_options options = {});

  /// Kills what is left, delivers its `on_exit`, and waits for that.
  ~supervisor();

  /// Starts a child. Failures are reported by `on_exit`, never before `start`
  /// was entered but possibly before it returns.
  child_id start(child_spec spec, child_events events);

  /// Sends SIGCONT and the stop signal to all that the child has started, and
  /// SIGKILL after the grace. Does nothing for a child that is stopping or
  /// gone. `reason` is a word for the child and its stop command. A `number`
  /// replaces the stop signal.
  void stop(child_id child, std::string reason = "stop", int number = 0);

  /// Sends SIGKILL to all of it.
  void kill(child_id child);

  /// Call it after `on_rest`. What the child has left lives on, as soon as each
  /// of those processes has a session of its own, if that is within the grace.
  void spare_daemons(child_id child);

  /// Forwards a signal to its process group.
  void signal(child_id child, int number);

  /// Passes a terminal's Ctrl-C on. That is a stop without a grace period,
  /// since an interactive child may go on.
  void interrupt(child_id child);

  /// Checks the child's window now. Call it after the window was marked lost:
  /// otherwise the supervisor notices only at its next scheduled check.
  void check_now(child_id child);

  /// Reopens the output files of all running children, after log rotation.
  void reopen_output_files();

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::process
