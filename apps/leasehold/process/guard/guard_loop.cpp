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
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <initializer_list>

namespace leasehold::process {

namespace {

constexpr std::int64_t millisecond = 1'000'000;

// The interval between rounds of killing.
constexpr auto first_pause = millisecond;
constexpr auto longest_pause = 1000 * millisecond;

// A process that we may not signal is reported as out of reach after this time.
constexpr auto kill_timeout = 50 * millisecond;

constexpr auto longest_stop = 1000 * millisecond * longest_stop_seconds;

// As system_window_clock() tells it, without the C++ library.
std::int64_t now() noexcept {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

/// The parent-death signal.
int owner_died() noexcept {
  return SIGRTMAX;
}

bool has_name(pid_t pid, const char* wanted) noexcept {
  char name[16];
  read_name(pid, name);
  return std::strcmp(name, wanted) == 0;
}

void write_file(const char* folder, const char* name, const char* text) {
  auto at = ::open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
  auto fd = ::openat(at, name, O_WRONLY | O_CLOEXEC);
  [[maybe_unused]] auto n = ::write(fd, text, std::strlen(text));
  ::close(fd);
  ::close(at);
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
    // Counts the time in which the machine sleeps, too.
    auto alarm = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    // A command that has not called exec yet may keep the control socket open.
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
      if (is_killing_ && next_round_ <= now())
        kill_round();
      end_if_done();
      wait(signals, alarm);
    }
  }

private:
  // -- the owner --------------------------------------------------------------

  void report(guard_message what) const noexcept {
    // The owner may be dead, or not reading.
    ::send(task_.line, &what, sizeof(what), MSG_NOSIGNAL | MSG_DONTWAIT);
  }

  void report_process(guard_message::kind what, pid_t pid) const noexcept {
    guard_message message;
    message.what = what;
    message.pid = pid;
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
        // A command that signals its parent means leasehold.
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

  /// To the command's process group.
  bool signal_group(int number) const noexcept {
    // Once the command is reaped, its PID may be reused.
    if (has_ended_)
      return true;
    // It may not have made its group yet.
    return ::kill(-task_.command, number) == 0
           || (errno == ESRCH && ::kill(task_.command, number) == 0);
  }

  /// A stopped process would not see the signal before it goes on.
  static void ask(pid_t target, int number) noexcept {
    ::kill(target, SIGCONT);
    ::kill(target, number);
  }

  void ask_all(int number) const noexcept {
    // List them first: the children of a process that exits are reparented.
    pid_list others;
    find_outside_of_group(others);
    signal_group(SIGCONT);
    signal_group(number);
    for (auto target : others)
      if (target != 0)
        ask(target, number);
  }

  /// Whether the group is signalled as a whole, because its leader is alive.
  bool is_group_signalled(pid_t group) const noexcept {
    return group == task_.command ? !has_ended_ : ::getpgid(group) == group;
  }

  /// For each descendant, the target to signal: its group, itself, or 0.
  /// Parents come first, so that no shell starts its next step.
  void find_outside_of_group(pid_list& all) const noexcept {
    all.add_children(::getpid());
    for (std::size_t i = 0; i < all.size(); ++i) {
      auto pid = all.begin()[i];
      pid_t target = 0;
      // A nested guard has its own leasehold, which forwards the signal.
      if (!is_detached(pid) && pid != stopper_ && !is_guard(pid)) {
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

  // -- the end ----------------------------------------------------------------

  void kill_all() noexcept {
    if (is_killing_)
      return;
    is_killing_ = true;
    killing_since_ = now();
    next_round_ = 0;
  }

  static guard_message unknown_rest() noexcept {
    guard_message message;
    message.what = guard_message::out_of_reach;
    return message;
  }

  /// Reports the processes that a command has left behind after its own exit.
  void report_leftovers() const noexcept {
    if (!has_exited_itself_)
      return;
    pid_list children;
    children.add_children(::getpid());
    // More could fill the socket, and the final message would be lost.
    std::size_t named = 0;
    for (auto pid : children)
      if (named < max_names && !is_detached(pid)) {
        report_process(guard_message::left_over, pid);
        ++named;
      }
  }

  // Each layer that dies leaves its children to us, so the next round finds
  // them. The parents go first: a shell would begin its next step.
  void kill_round() noexcept {
    if (task_.cgroup != nullptr)
      write_file(task_.cgroup, "cgroup.kill", "1");
    report_leftovers();
    signal_group(SIGKILL);
    pid_list children;
    children.add_children(::getpid());
    // Then only the command's own group can be reached.
    if (children.size() == 0 && unreachable_ == 0
        && killing_since_ + kill_timeout < now() && !has_proc()) {
      unreachable_ = -1;
      report(unknown_rest());
    }
    for (auto pid : children) {
      if (pid == stopper_ || is_detached(pid))
        continue;
      // The cgroup may need a moment for it.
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
      else if (info.si_pid == stopper_ && info.si_code != CLD_STOPPED)
        end_stopper(info);
      // Its children are ours now.
      next_round_ = 0;
      pause_ = first_pause;
    }
  }

  void report_command(const siginfo_t& info) noexcept {
    guard_message message;
    message.number = info.si_status;
    message.code = info.si_code;
    message.what = info.si_code == CLD_STOPPED ? guard_message::stopped
                                               : guard_message::ended;
    if (message.what == guard_message::ended) {
      has_ended_ = true;
      has_exited_itself_ = !is_stopping_ && !is_killing_;
      // The last two are how docker and ssh say that they have lost their work.
      is_done_ = has_exited_itself_ && info.si_code == CLD_EXITED
                 && info.si_status != 125 && info.si_status != 255;
      message.pid = find_left_behind();
      message.time = is_killing_ ? 1 : 0;
      message.is_signalled = is_signalled_;
    }
    report(message);
  }

  /// A process that the command has left behind; 0 if there is none, -1 if that
  /// is not known.
  static pid_t find_other(const pid_list& children) noexcept {
    for (auto pid : children)
      if (!is_detached(pid))
        return pid;
    // Without /proc only the kernel's own "no children" will do.
    return !children.is_complete() || !has_proc() ? -1 : 0;
  }

  static pid_t find_left_behind() noexcept {
    // Mostly there is none, and /proc takes much longer to say so.
    siginfo_t info{};
    if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) != 0
        && errno == ECHILD)
      return 0;
    pid_list children;
    children.add_children(::getpid());
    return find_other(children);
  }

  /// While processes come and go some may be missing in a list, so that alone
  /// is no proof.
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
           || (has_ended_ && stopper_ == 0 && has_only_detached());
  }

  void end_if_done() noexcept {
    if (stopper_ != 0 && !is_stopper_late_ && end_of_stopper() <= now()) {
      is_stopper_late_ = true;
      report_stopper(0, 0);
      ::kill(-stopper_, SIGKILL);
    }
    if (!is_alone())
      return;
    // Processes that are still in the group are about to detach.
    aim_tripwire(tripwire_ends, 0);
    if (task_.stop_command != nullptr && !is_done_) {
      start_stopper();
      task_.stop_command = nullptr;
      if (stopper_ > 0)
        return;
      report_stopper(CLD_EXITED, 126);
    }
    if (task_.cgroup != nullptr)
      ::rmdir(task_.cgroup);
    guard_message message;
    message.what = guard_message::all_gone;
    report(message);
    ::_exit(0);
  }

  /// Writing to such a pipe would kill the stop command before it has acted. An
  /// owner that is dying may not have closed its end yet.
  bool may_lack_reader(int fd) const noexcept {
    pollfd stream{fd, 0, 0};
    return ::fcntl(fd, F_GETPIPE_SZ) > 0
           && (!has_owner() || ::poll(&stream, 1, 0) > 0);
  }

  void start_stopper() noexcept {
    is_killing_ = false;
    stop_by_ = now() + longest_stop;
    stopper_ = ::_Fork();
    if (stopper_ != 0)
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

  void report_stopper(int code, int status) const noexcept {
    guard_message message;
    message.what = guard_message::stop_failed;
    message.code = code;
    message.number = status;
    report(message);
  }

  /// Later it would meet the work of the next holder.
  std::int64_t end_of_stopper() const noexcept {
    auto end = task_.kill_at + task_.reserve;
    return task_.kill_at != 0 && end < stop_by_ ? end : stop_by_;
  }

  void end_stopper(const siginfo_t& info) noexcept {
    stopper_ = 0;
    if (info.si_status != 0 && !is_stopper_late_)
      report_stopper(info.si_code, info.si_status);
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
    if (stopper_ != 0 && !is_stopper_late_)
      consider(end_of_stopper());
    itimerspec when{};
    when.it_value = {next / 1'000'000'000, next % 1'000'000'000};
    ::timerfd_settime(alarm, TFD_TIMER_ABSTIME, &when, nullptr);
    pollfd ready[]
      = {{signals, POLLIN, 0}, {alarm, POLLIN, 0}, {task_.line, POLLIN, 0}};
    ::poll(ready, 3, -1);
  }

  guard_task task_;
  /// An owner that is dead or stalled cannot give a reason.
  char reason_[sizeof(guard_message::name)] = "lost";
  bool has_ended_ = false;
  bool is_signalled_ = false;
  /// It has ended by itself, and so has its work elsewhere.
  bool is_done_ = false;
  /// The command has ended by itself and has left something behind.
  bool has_exited_itself_ = false;
  bool has_children_ = true;
  bool is_stopping_ = false;
  bool is_killing_ = false;
  std::int64_t killing_since_ = 0;
  std::int64_t next_round_ = 0;
  std::int64_t pause_ = first_pause;
  /// The process last reported as out of reach.
  pid_t unreachable_ = 0;
  /// The stop command; 0: it does not run.
  pid_t stopper_ = 0;
  std::int64_t stop_by_ = 0;
  bool is_stopper_late_ = false;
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
  // Not by the C library: that would tell threads which the fork has not.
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
