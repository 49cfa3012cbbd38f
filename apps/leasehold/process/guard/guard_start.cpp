// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/guard_start.hpp"

#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/process/guard/start_order.hpp"

#include <fcntl.h>
#include <linux/sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <initializer_list>

namespace leasehold::process {

namespace {

// -- reading the start order, which describes the command to run --------------

/// Parses a number in a colon-separated list, and advances `at` to the next.
template <class Number>
Number next_in_word(const char*& at) {
  char* end = nullptr;
  auto result = std::strtoll(at, &end, 10);
  at = *end == ':' ? end + 1 : "";
  return static_cast<Number>(result);
}

template <class Number>
Number word_as(const char* word) {
  return next_in_word<Number>(word);
}

const char* unless_dash(const char* word) {
  return std::strcmp(word, "-") == 0 ? nullptr : word;
}

const numeric_identity* read_identity(const char* word) {
  static gid_t groups[NGROUPS_MAX];
  static numeric_identity result;
  result.user = next_in_word<uid_t>(word);
  result.group = next_in_word<gid_t>(word);
  result.groups = groups;
  while (*word != '\0' && result.group_count < NGROUPS_MAX)
    groups[result.group_count++] = next_in_word<gid_t>(word);
  return &result;
}

/// Parses five strings into the fields `owner`, `kill_at`, `reserve`, `cgroup`
/// and `user`, in this order. Call it only once in a process, because `user`
/// points to static storage.
guard_task read_task(char* const* words) noexcept {
  guard_task result;
  result.owner = word_as<pid_t>(words[0]);
  result.kill_at = word_as<std::int64_t>(words[1]);
  result.reserve = word_as<std::int64_t>(words[2]);
  result.cgroup = unless_dash(words[3]);
  if (unless_dash(words[4]) != nullptr)
    result.user = read_identity(words[4]);
  return result;
}

/// Sorts the strings of a start order, which describes the command to run, into
/// an array: the variable `7=WORD` becomes element 7. Returns null if the
/// variables are not a start order. An emulator may have reordered the
/// variables and added its own.
char** sort_words(char* const* variables) {
  std::size_t count = 0;
  while (variables[count] != nullptr)
    ++count;
  auto room = count + order_lists;
  auto* memory = ::mmap(nullptr, room * sizeof(char*), PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED)
    return nullptr;
  auto** words = static_cast<char**>(memory);
  for (auto* at = variables; *at != nullptr; ++at) {
    char* end = nullptr;
    if (auto place = std::strtoul(*at, &end, 10); *end == '=' && place < room)
      words[place] = end + 1;
  }
  for (auto place = 0; place < order_word::lists; ++place)
    if (words[place] == nullptr)
      return nullptr;
  return std::strcmp(words[order_word::signature], protocol_signature{}.text)
             == 0
           ? words
           : nullptr;
}

char* const* list_after(char* const* list) {
  while (*list != nullptr)
    ++list;
  return list + 1;
}

struct start_order {
  explicit start_order(char* const* all)
    : words(all), programs(all + order_word::lists),
      arguments(list_after(programs)),
      task(read_task(all + order_word::owner)) {
    task.environment = list_after(arguments);
    if (auto* stop = list_after(task.environment); *stop != nullptr)
      task.stop_command = stop;
  }

  int number(std::size_t place) const {
    return word_as<int>(words[place]);
  }

  char* const* words;
  char* const* programs;
  char* const* arguments;
  guard_task task;
  int tripwire[2] = {-1, -1};
};

// -- preparing and executing the command in the guard's child -----------------

[[noreturn]] void give_up(int status, start_step step) {
  launch_message what{0, errno, step};
  [[maybe_unused]] auto n = ::write(status, &what, sizeof(what));
  ::_exit(127);
}

void reset_signals(const char* ignored) {
  // Signals are still blocked here. A pending TERM is meant for the command,
  // and ends it once they are unblocked. A pending SIGPIPE can only stem from
  // the guard's code, and ignoring the signal discards it.
  struct sigaction action {};

  action.sa_handler = SIG_IGN;
  ::sigaction(SIGPIPE, &action, nullptr);
  action.sa_handler = SIG_DFL;
  for (auto i = 1; i <= SIGRTMAX; ++i)
    ::sigaction(i, &action, nullptr);
  action.sa_handler = SIG_IGN;
  while (*ignored != '\0')
    ::sigaction(next_in_word<int>(ignored), &action, nullptr);
}

void close_on_exec_above_stdio() {
  if (close_on_exec_from(STDERR_FILENO + 1))
    return;
  // The open descriptors cannot be listed, for lack of /proc or of a free
  // descriptor. So try every number below the limit on descriptors.
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  for (auto fd = STDERR_FILENO + 1; static_cast<rlim_t>(fd) < limit.rlim_cur;
       ++fd)
    ::fcntl(fd, F_SETFD, FD_CLOEXEC);
}

void limit_descriptors(rlim_t most) {
  rlimit limit{};
  if (most == 0 || ::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    return;
  limit.rlim_cur = most;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

bool arrange_descriptors(const start_order& x) {
  if (::dup2(x.number(order_word::input), STDIN_FILENO) < 0
      || ::dup2(x.number(order_word::output), STDOUT_FILENO) < 0
      || ::dup2(x.number(order_word::error), STDERR_FILENO) < 0)
    return false;
  close_on_exec_above_stdio();
  for (const char* at = x.words[order_word::passed]; *at != '\0';)
    ::fcntl(next_in_word<int>(at), F_SETFD, 0);
  limit_descriptors(word_as<rlim_t>(x.words[order_word::descriptor_limit]));
  return true;
}

bool enter_directory(const start_order& x) {
  auto* path = x.words[order_word::directory];
  return *path == '\0' || ::chdir(path) == 0;
}

void die_with(pid_t parent, int status) {
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    give_up(status, start_step::prepare);
  if (::getppid() != parent)
    ::_exit(127);
}

void execute(const start_order& x) {
  auto forbidden = false;
  errno = ENOENT;
  for (auto* at = x.programs; *at != nullptr; ++at) {
    ::execve(*at, x.arguments, x.task.environment);
    if (errno == EACCES)
      forbidden = true;
    else if (errno != ENOENT && errno != ENOTDIR)
      return;
  }
  // If any candidate was not executable, report that rather than "not found".
  if (forbidden)
    errno = EACCES;
}

[[noreturn]] void run_child(const start_order& x, pid_t parent) {
  auto status = x.number(order_word::status);
  launch_message born{::getpid(), 0, start_step::prepare};
  if (::write(status, &born, sizeof(born)) != sizeof(born))
    ::_exit(127);
  die_with(parent, status);
  if (x.task.user != nullptr)
    ::setsid();
  else
    ::setpgid(0, 0);
  // Arm the tripwire, a pipe that makes the kernel kill the command's process
  // group if the guard dies. Do it now: before the command can start any
  // process, and while we still have the guard's privileges.
  aim_tripwire(x.tripwire, born.pid);
  // All signals are blocked, so this call from the background does not suspend
  // us with TTOU.
  if (auto terminal = x.number(order_word::terminal); terminal >= 0)
    ::tcsetpgrp(terminal, born.pid);
  if (x.task.user != nullptr) {
    if (!become(*x.task.user))
      give_up(status, start_step::identity);
    // Changing the user clears the parent-death signal, so set it again.
    die_with(parent, status);
  }
  if (!enter_directory(x))
    give_up(status, start_step::directory);
  if (!arrange_descriptors(x))
    give_up(status, start_step::prepare);
  reset_signals(x.words[order_word::ignored_signals]);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  execute(x);
  give_up(status, start_step::execute);
}

// -- forking the command, and setting up the guard itself ---------------------

/// As fork, with the child in a new cgroup at `path`. Sets `path` to null if
/// that was not possible.
pid_t fork_into(const char*& path) noexcept {
  if (path != nullptr && ::mkdir(path, 0755) == 0) {
    auto fd = ::open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    clone_args how{};
    how.flags = CLONE_INTO_CGROUP;
    how.exit_signal = SIGCHLD;
    how.cgroup = static_cast<std::uint64_t>(fd);
    // Create the process inside the cgroup, since moving it there later takes
    // milliseconds.
    auto pid = fd < 0 ? -1 : ::syscall(SYS_clone3, &how, sizeof(how));
    if (pid >= 0)
      return static_cast<pid_t>(pid);
    ::rmdir(path);
  }
  path = nullptr;
  return ::_Fork();
}

void fork_command(start_order& x) {
  if (::pipe(x.tripwire) != 0)
    give_up(x.number(order_word::status), start_step::prepare);
  auto self = ::getpid();
  // vfork would block the guard. The child may hang before its exec, and the
  // guard must still kill it in time.
  auto command = fork_into(x.task.cgroup);
  if (command == 0)
    run_child(x, self);
  if (command < 0)
    give_up(x.number(order_word::status), start_step::prepare);
  // Parent and child both set the process group, so that it exists whichever
  // runs first. A command of another user calls setsid instead, which fails for
  // a group leader.
  if (x.task.user == nullptr)
    ::setpgid(command, command);
  x.task.command = command;
}

/// Sets the guard's output streams and directory to those of the stop command,
/// which will inherit them.
void prepare_stop_command(start_order& x) {
  auto own = x.number(order_word::stop_output);
  ::dup2(own >= 0 ? own : x.number(order_word::output), STDOUT_FILENO);
  ::dup2(own >= 0 ? own : x.number(order_word::error), STDERR_FILENO);
  if (!enter_directory(x))
    x.task.stop_command = nullptr;
}

void keep_own_descriptors(const start_order& x) {
  ::dup2(x.number(order_word::line), x.task.line);
  // The read end of a pipe has the lower number, so the first dup2 cannot
  // overwrite the write end.
  for (auto i : {0, 1})
    ::dup2(x.tripwire[i], tripwire_ends[i]);
  close_from(tripwire_ends[1] + 1);
}

} // namespace

void carry_out_order(char* const* variables) noexcept {
  auto** words = sort_words(variables);
  if (words == nullptr)
    ::_exit(64);
  start_order order{words};
  // Leave the owner's process group, so that neither a kill of that group nor
  // Ctrl-C reaches the guard.
  ::setpgid(0, 0);
  // Our parent may have left SIGCHLD ignored, which would discard the exit
  // statuses of our children.
  std::signal(SIGCHLD, SIG_DFL);
  adopt_orphans();
  // Other processes recognize a guard by this name. A guard that is a fork of
  // leasehold, and not the program lease-guard, does not have it yet.
  ::prctl(PR_SET_NAME, guard_name);
  fork_command(order);
  if (order.task.stop_command != nullptr)
    prepare_stop_command(order);
  keep_own_descriptors(order);
  run_guard(order.task);
}

} // namespace leasehold::process
