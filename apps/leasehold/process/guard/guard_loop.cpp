// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/guard_loop.hpp"

#include "leasehold/process/guard/descendants.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <initializer_list>

namespace leasehold::process {

namespace {

constexpr std::int64_t millisecond = 1'000'000;

// The pause between rounds of killing, which doubles from the first value up to
// the second.
constexpr auto first_pause = millisecond;
constexpr auto longest_pause = 1000 * millisecond;

// A process that we may not signal is reported as out of reach after this time.
constexpr auto kill_timeout = 50 * millisecond;

// Nothing tells the guard when a process gets a session of its own.
constexpr auto session_poll = 20 * millisecond;

constexpr auto longest_stop = 1000 * millisecond * longest_stop_seconds;

// Reads the same clock as system_window_clock(), without the C++ library.
std::int64_t now() noexcept {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

/// The signal that the kernel sends to the guard when its owner, the leasehold
/// process, dies.
int owner_died() noexcept {
  return SIGRTMAX;
}

bool has_name(pid_t pid, const char* wanted) noexcept {
  char name[16];
  read_name(pid, name);
  return std::strcmp(name, wanted) == 0;
}

int open_in(const char* folder, const char* name, int flags) noexcept {
  auto at = ::open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
  auto fd = ::openat(at, name, flags | O_CLOEXEC);
  ::close(at);
  return fd;
}

void write_file(const char* folder, const char* name, const char* text) {
  auto fd = open_in(folder, name, O_WRONLY);
  [[maybe_unused]] auto n = ::write(fd, text, std::strlen(text));
  ::close(fd);
}

class guard_loop {
public:
  explicit guard_loop(const guard_task& task) noexcept : task_(task) {
    // nop
  }

  [[noreturn]] void run() noexcept {
    sigset_t all;
    ::sigfillset(&all);
    auto signals = ::signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    // CLOCK_BOOTTIME also counts the time during which the machine is
    // suspended.
    auto alarm = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    // The control socket alone does not reveal the owner's death, because a
    // command that has not called exec yet may keep it open.
    ::prctl(PR_SET_PDEATHSIG, owner_died());
    if (::getppid() != task_.owner)
      lose_owner();
    for (;;) {
      // Messages come first, because one of them may extend the deadline.
      read_messages();
      read_signals(signals);
      reap();
      if (!is_killing_ && task_.kill_at != 0 && task_.kill_at <= now())
        kill_all();
      if (may_spare())
        spare_daemons();
      if (is_killing_ && next_round_ <= now())
        kill_round();
      end_if_done();
      wait(signals, alarm);
    }
  }

private:
  // -- messages to and from the guard's owner, the leasehold process ----------

  void report(guard_message what) const noexcept {
    // The send neither blocks nor raises SIGPIPE, since the owner may be dead
    // or not reading.
    ::send(task_.line, &what, sizeof(what), MSG_NOSIGNAL | MSG_DONTWAIT);
  }

  void report_process(guard_message::kind what, pid_t pid,
                      int number = 0) const noexcept {
    guard_message message{.pid = pid, .number = number, .what = what};
    read_name(pid, message.name);
    report(message);
  }

  bool has_owner() const noexcept {
    return task_.line >= 0;
  }

  void lose_owner() noexcept {
    ::close(task_.line);
    task_.line = -1;
    kill_all();
  }

  void read_messages() noexcept {
    guard_message received;
    while (has_owner()) {
      auto n = ::recv(task_.line, &received, sizeof(received), MSG_DONTWAIT);
      if (n == sizeof(received))
        handle(received);
      else if (n < 0 && errno == EINTR)
        continue;
      else if (n < 0 && errno == EAGAIN)
        return;
      else
        lose_owner();
    }
  }

  void handle(const guard_message& received) noexcept {
    if (received.name[0] != '\0')
      std::memcpy(reason_, received.name, sizeof(reason_) - 1);
    switch (received.what) {
      case guard_message::pass_signal:
        signal_group(received.number);
        break;
      case guard_message::ask_all:
        is_stopping_ = true;
        report_leftovers();
        ask_all(received.number);
        break;
      case guard_message::ask_command:
        is_stopping_ = true;
        if (!has_ended_) {
          // The command cannot stop children that are suspended.
          signal_group(SIGCONT);
          ask(task_.command, received.number);
        }
        break;
      case guard_message::spare_daemons:
        is_asked_to_spare_ = true;
        break;
      case guard_message::kill_at:
        task_.kill_at = received.time;
        break;
      default:
        kill_all();
        break;
    }
  }

  // -- signals ----------------------------------------------------------------

  void read_signals(int from) noexcept {
    signalfd_siginfo info;
    while (::read(from, &info, sizeof(info)) == sizeof(info)) {
      auto number = static_cast<int>(info.ssi_signo);
      if (number == owner_died()) {
        if (has_owner() && ::getppid() != task_.owner)
          lose_owner();
      } else if (number != SIGCHLD && has_owner()
                 && is_from_command(static_cast<pid_t>(info.ssi_pid))) {
        // A command that signals its parent wants to reach leasehold, so
        // forward the signal.
        ::kill(task_.owner, number);
      } else if (number == SIGTERM) {
        is_signalled_ = true;
      }
    }
  }

  bool is_from_command(pid_t sender) const noexcept {
    return sender > 0 && !has_ended_
           && (sender == task_.command || ::getpgid(sender) == task_.command);
  }

  /// Sends a signal to the command's process group. Returns false if that
  /// fails.
  bool signal_group(int number) const noexcept {
    // Once the command is reaped, its PID may be reused.
    if (has_ended_)
      return true;
    // The command may not have created its process group yet.
    return ::kill(-task_.command, number) == 0
           || (errno == ESRCH && ::kill(task_.command, number) == 0);
  }

  /// Sends a signal, after a SIGCONT: a suspended process would not handle it.
  static void ask(pid_t target, int number) noexcept {
    ::kill(target, SIGCONT);
    ::kill(target, number);
  }

  void ask_all(int number) const noexcept {
    // List the descendants before signalling any, because the children of a
    // process that exits are reparented.
    pid_list others;
    find_outside_of_group(others);
    signal_group(SIGCONT);
    signal_group(number);
    for (auto target : others)
      if (target != 0)
        ask(target, number);
  }

  /// Whether `ask_all` signals this process group as a whole, so that its
  /// members need no signal of their own. It does if the group's leader is
  /// alive.
  bool is_group_signalled(pid_t group) const noexcept {
    return group == task_.command ? !has_ended_ : ::getpgid(group) == group;
  }

  /// Fills `all` with one argument for kill() per descendant: the negated ID of
  /// the group that it leads, its own ID, or 0 if it needs no signal of its
  /// own. Parents come before their children, because a shell whose child ends
  /// first would start its next command.
  void find_outside_of_group(pid_list& all) const noexcept {
    all.add_children(::getpid());
    for (std::size_t i = 0; i < all.size(); ++i) {
      auto pid = all.begin()[i];
      pid_t target = 0;
      // Skip detached processes, the stop command, and the guard of a nested
      // leasehold, which itself forwards the signal to its command.
      if (!is_detached(pid) && pid != stop_pid_ && !is_guard(pid)) {
        auto group = ::getpgid(pid);
        if (group == pid && pid != task_.command)
          target = -pid;
        else if (!is_group_signalled(group))
          target = pid;
        all.add_children(pid);
      }
      all.begin()[i] = target;
    }
  }

  // -- daemons that outlive a job ---------------------------------------------

  bool has_own_session(pid_t pid) const noexcept {
    auto session = ::getsid(pid);
    return session != ::getsid(0) && session != task_.command;
  }

  bool may_spare() const noexcept {
    return is_asked_to_spare_ && !is_stopping_ && !is_killing_;
  }

  /// Lists the children. Returns whether there are daemons, and no work.
  bool has_only_daemons(pid_list& children) const noexcept {
    children.add_children(::getpid());
    for (auto pid : children)
      if (!has_own_session(pid) && !is_detached(pid))
        return false;
    return children.is_complete() && find_other(children) > 0;
  }

  /// Returns unless the guard's watch is over.
  void spare_daemons() noexcept {
    // One listing may miss processes that start or end meanwhile.
    pid_list before;
    pid_list children;
    if (!has_only_daemons(before) || !has_only_daemons(children))
      return;
    std::size_t named = 0;
    for (auto pid : children)
      if (!is_detached(pid) && ++named <= max_names)
        report_process(guard_message::spared, pid);
    become_detached();
  }

  /// Moves the command's processes from its cgroup to the parent cgroup.
  void dissolve_cgroup() const noexcept {
    // A process may start another while it is being moved.
    for (auto round = 0; round < 8 && ::rmdir(task_.cgroup) != 0; ++round) {
      pid_list all;
      all.add_listed(open_in(task_.cgroup, "cgroup.procs", O_RDONLY));
      for (auto pid : all) {
        char digits[12] = {};
        std::to_chars(digits, digits + sizeof(digits) - 1, pid);
        write_file(task_.cgroup, "../cgroup.procs", digits);
      }
    }
  }

  /// Ends the watch, and stays the parent of the daemons until they are gone.
  /// Its new name keeps the guard of an outer run from killing them.
  [[noreturn]] void become_detached() const noexcept {
    aim_tripwire(tripwire_ends, 0);
    ::prctl(PR_SET_PDEATHSIG, 0);
    ::prctl(PR_SET_NAME, detached_name);
    if (task_.cgroup != nullptr)
      dissolve_cgroup();
    report({.what = guard_message::detached});
    close_from(STDIN_FILENO);
    [[maybe_unused]] auto there = ::chdir("/");
    sigset_t term;
    ::sigemptyset(&term);
    ::sigaddset(&term, SIGTERM);
    ::sigprocmask(SIG_UNBLOCK, &term, nullptr);
    while (::waitpid(-1, nullptr, __WALL) > 0 || errno == EINTR) {
      // nop
    }
    ::_exit(0);
  }

  // -- killing and reaping the command's processes ----------------------------

  void kill_all() noexcept {
    if (is_killing_)
      return;
    is_killing_ = true;
    killing_since_ = now();
    next_round_ = 0;
  }

  /// Reports the processes that a command has left behind at its exit.
  void report_leftovers() const noexcept {
    if (!has_exited_ || stop_by_ != 0)
      return;
    pid_list children;
    children.add_children(::getpid());
    // Only a few are reported, because a full socket would lose the final
    // message.
    std::size_t named = 0;
    auto has_named_work = false;
    for (auto pid : children) {
      auto is_work = !has_own_session(pid);
      if ((named < max_names || (is_work && !has_named_work))
          && !is_detached(pid)) {
        report_process(guard_message::left_over, pid, is_work ? 1 : 0);
        has_named_work |= is_work;
        ++named;
      }
    }
  }

  // Kills the direct children. Their children are then reparented to us, and
  // the next round finds them. Parents are killed first, because a shell would
  // otherwise start its next command.
  void kill_round() noexcept {
    if (task_.cgroup != nullptr)
      write_file(task_.cgroup, "cgroup.kill", "1");
    report_leftovers();
    signal_group(SIGKILL);
    pid_list children;
    children.add_children(::getpid());
    // Without /proc, only the command's own group can be killed. Report that
    // unknown processes remain.
    if (children.size() == 0 && unreachable_ == 0
        && killing_since_ + kill_timeout < now() && !has_proc()) {
      unreachable_ = -1;
      report({.what = guard_message::out_of_reach});
    }
    for (auto pid : children) {
      if (pid == stop_pid_ || is_detached(pid))
        continue;
      // Report a process that we may not signal, but only after cgroup.kill has
      // had a moment to end it.
      if (::kill(pid, SIGKILL) != 0 && errno == EPERM && pid != unreachable_
          && killing_since_ + kill_timeout < now())
        report_process(guard_message::out_of_reach, unreachable_ = pid);
    }
    pause_ = pause_ * 2 < longest_pause ? pause_ * 2 : longest_pause;
    next_round_ = now() + pause_;
  }

  /// Reaps the children that have ended.
  void reap() noexcept {
    for (;;) {
      siginfo_t info{};
      if (::waitid(P_ALL, 0, &info, WEXITED | WSTOPPED | WNOHANG) != 0) {
        has_children_ = errno != ECHILD;
        return;
      }
      has_children_ = true;
      if (info.si_pid == 0)
        return;
      if (info.si_pid == task_.command)
        report_command(info);
      else if (info.si_pid == stop_pid_ && info.si_code != CLD_STOPPED)
        end_stop_command(info);
      // The children of the reaped process were reparented to us, so the next
      // round of killing is due at once.
      next_round_ = 0;
      pause_ = first_pause;
    }
  }

  void report_command(const siginfo_t& info) noexcept {
    guard_message message{.number = info.si_status, .code = info.si_code};
    message.what = info.si_code == CLD_STOPPED ? guard_message::stopped
                                               : guard_message::ended;
    if (message.what == guard_message::ended) {
      has_ended_ = true;
      has_exited_ = !is_killing_;
      has_exited_itself_ = !is_stopping_ && !is_killing_;
      // Docker exits with 125, and ssh with 255, when it has lost contact with
      // the real work, which may still be running.
      is_done_ = has_exited_itself_ && info.si_code == CLD_EXITED
                 && info.si_status != 125 && info.si_status != 255;
      message.pid = find_left_behind();
      message.time = is_killing_ ? 1 : 0;
      message.is_signalled = is_signalled_;
    }
    report(message);
  }

  /// Returns the first of `children` that is not detached; 0 if there is none,
  /// -1 if that is not known.
  static pid_t find_other(const pid_list& children) noexcept {
    for (auto pid : children)
      if (!is_detached(pid))
        return pid;
    // Without /proc, an empty list proves nothing. Only ECHILD from waitid
    // shows that no child is left.
    return !children.is_complete() || !has_proc() ? -1 : 0;
  }

  static pid_t find_left_behind() noexcept {
    // Usually no child is left, and waitid tells that much faster than /proc.
    siginfo_t info{};
    if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) != 0
        && errno == ECHILD)
      return 0;
    pid_list children;
    children.add_children(::getpid());
    return find_other(children);
  }

  /// Whether all remaining children are detached. It checks twice, because one
  /// listing may miss processes that start or end meanwhile.
  static bool has_only_detached() noexcept {
    for (auto i = 0; i < 2; ++i) {
      pid_list children;
      children.add_children(::getpid());
      if (children.size() == 0 || find_other(children) != 0)
        return false;
    }
    return true;
  }

  bool is_alone() const noexcept {
    return !has_children_
           || (has_ended_ && stop_pid_ == 0 && has_only_detached());
  }

  void end_if_done() noexcept {
    if (stop_pid_ != 0 && !is_stop_command_late_
        && stop_command_deadline() <= now()) {
      is_stop_command_late_ = true;
      report_stop_command(0, 0);
      ::kill(-stop_pid_, SIGKILL);
    }
    if (!is_alone())
      return;
    // Disarm the tripwire, a pipe that would make the kernel kill the command's
    // process group when the guard exits. Any process still in that group comes
    // from `leasehold detach`, is about to leave it, and must survive.
    aim_tripwire(tripwire_ends, 0);
    if (task_.stop_command != nullptr && !is_done_) {
      start_stop_command();
      task_.stop_command = nullptr;
      if (stop_pid_ > 0)
        return;
      report_stop_command(CLD_EXITED, 126);
    }
    if (task_.cgroup != nullptr)
      ::rmdir(task_.cgroup);
    report({.what = guard_message::all_gone});
    ::_exit(0);
  }

  /// Whether `fd` is a pipe whose reader may be gone, so that SIGPIPE would
  /// kill the stop command before it has done its job. A dying owner may not
  /// have closed its end yet.
  bool may_lack_reader(int fd) const noexcept {
    pollfd stream{fd, 0, 0};
    return ::fcntl(fd, F_GETPIPE_SZ) > 0
           && (!has_owner() || ::poll(&stream, 1, 0) > 0);
  }

  void start_stop_command() noexcept {
    is_killing_ = false;
    stop_by_ = now() + longest_stop;
    stop_pid_ = ::_Fork();
    if (stop_pid_ != 0)
      return;
    ::setpgid(0, 0);
    ::prctl(PR_SET_PDEATHSIG, 0);
    auto nothing = ::open("/dev/null", O_RDWR);
    ::dup2(nothing, STDIN_FILENO);
    for (auto fd : {STDOUT_FILENO, STDERR_FILENO})
      if (may_lack_reader(fd))
        ::dup2(nothing, fd);
    close_from(STDERR_FILENO + 1);
    if (task_.user != nullptr && !become(*task_.user))
      ::_exit(126);
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    // execvp searches the PATH of this environment.
    environ = const_cast<char**>(task_.environment);
    ::setenv("LEASEHOLD_STOP_REASON", has_exited_itself_ ? "failed" : reason_,
             1);
    ::execvp(task_.stop_command[0], task_.stop_command);
    ::_exit(127);
  }

  void report_stop_command(int code, int status) const noexcept {
    report(
      {.number = status, .code = code, .what = guard_message::stop_failed});
  }

  /// The deadline of the stop command. It must end with the lease at the
  /// latest, or it could stop the work of the next holder.
  std::int64_t stop_command_deadline() const noexcept {
    auto end = task_.kill_at + task_.reserve;
    return task_.kill_at != 0 && end < stop_by_ ? end : stop_by_;
  }

  void end_stop_command(const siginfo_t& info) noexcept {
    stop_pid_ = 0;
    if (info.si_status != 0 && !is_stop_command_late_)
      report_stop_command(info.si_code, info.si_status);
    // Processes that the stop command has left behind are killed too.
    kill_all();
  }

  void wait(int signals, int alarm) const noexcept {
    std::int64_t next = 0;
    auto consider = [&next](std::int64_t at) {
      if (next == 0 || at < next)
        next = at;
    };
    if (task_.kill_at != 0 && !is_killing_)
      consider(task_.kill_at);
    if (is_killing_)
      consider(next_round_);
    if (may_spare())
      consider(now() + session_poll);
    if (stop_pid_ != 0 && !is_stop_command_late_)
      consider(stop_command_deadline());
    itimerspec when{};
    when.it_value = {next / 1'000'000'000, next % 1'000'000'000};
    ::timerfd_settime(alarm, TFD_TIMER_ABSTIME, &when, nullptr);
    pollfd ready[]
      = {{signals, POLLIN, 0}, {alarm, POLLIN, 0}, {task_.line, POLLIN, 0}};
    ::poll(ready, 3, -1);
  }

  guard_task task_;
  /// The value of LEASEHOLD_STOP_REASON. It stays "lost" if the owner is dead
  /// or stalled, and so gives no reason.
  char reason_[sizeof(guard_message::name)] = "lost";
  bool has_ended_ = false;
  bool is_signalled_ = false;
  /// The command has exited by itself, with a code that does not suggest that
  /// its work goes on elsewhere. No stop command is needed then.
  bool is_done_ = false;
  /// The command has ended without being killed, or without even a stop.
  bool has_exited_ = false;
  bool has_exited_itself_ = false;
  bool has_children_ = true;
  bool is_stopping_ = false;
  bool is_asked_to_spare_ = false;
  bool is_killing_ = false;
  std::int64_t killing_since_ = 0;
  std::int64_t next_round_ = 0;
  std::int64_t pause_ = first_pause;
  /// The process last reported as out of reach.
  pid_t unreachable_ = 0;
  /// The process of the stop command; 0 if that is not running.
  pid_t stop_pid_ = 0;
  std::int64_t stop_by_ = 0;
  bool is_stop_command_late_ = false;
};

} // namespace

bool is_detached(pid_t pid) noexcept {
  return has_name(pid, detached_name);
}

bool is_guard(pid_t pid) noexcept {
  return has_name(pid, guard_name);
}

void aim_tripwire(const int (&ends)[2], pid_t group) noexcept {
  for (auto fd : ends) {
    ::fcntl(fd, F_SETSIG, SIGKILL);
    ::fcntl(fd, F_SETOWN, -group);
    if (group != 0)
      ::fcntl(fd, F_SETFL, O_ASYNC);
  }
}

bool become(const numeric_identity& who) noexcept {
  // These are raw system calls. The C library's wrappers would signal all
  // threads of the parent, which do not exist in a fork.
  return ::syscall(SYS_setgroups, who.group_count, who.groups) == 0
         && ::syscall(SYS_setresgid, who.group, who.group, who.group) == 0
         && ::syscall(SYS_setresuid, who.user, who.user, who.user) == 0;
}

void adopt_orphans() noexcept {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void run_guard(const guard_task& task) noexcept {
  guard_loop{task}.run();
}

} // namespace leasehold::process
