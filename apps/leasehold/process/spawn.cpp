// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/spawn.hpp"

#include "leasehold/process/guard/cgroup.hpp"
#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/process/guard/guard_loop.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace leasehold::process {

namespace {

std::string_view name_of(std::string_view variable) {
  return variable.substr(0, variable.find('='));
}

std::vector<char*> pointers(const std::vector<std::string>& strings) {
  std::vector<char*> result;
  result.reserve(strings.size() + 1);
  for (auto& x : strings)
    result.push_back(const_cast<char*>(x.c_str())); // execve's old signature
  result.push_back(nullptr);
  return result;
}

// -- between fork and exec: async-signal-safe calls only ----------------------

[[noreturn]] void give_up(int status, start_step step) {
  launch_message what{0, errno, step};
  [[maybe_unused]] auto n = ::write(status, &what, sizeof(what));
  ::_exit(127);
}

void reset_signals(const std::vector<int>& ignored) {
  // A TERM for us that came in between stays pending and ends us when the mask
  // goes; a SIGPIPE can only be the guard's, and being ignored drops it.
  struct sigaction action {};

  action.sa_handler = SIG_IGN;
  ::sigaction(SIGPIPE, &action, nullptr);
  action.sa_handler = SIG_DFL;
  for (auto i = 1; i <= SIGRTMAX; ++i)
    ::sigaction(i, &action, nullptr);
  action.sa_handler = SIG_IGN;
  for (auto number : ignored)
    ::sigaction(number, &action, nullptr);
}

void close_on_exec_above_stdio() {
  if (close_on_exec_from(STDERR_FILENO + 1))
    return;
  // Without /proc, or without a free descriptor to read it.
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  for (auto fd = STDERR_FILENO + 1; static_cast<rlim_t>(fd) < limit.rlim_cur;
       ++fd)
    ::fcntl(fd, F_SETFD, FD_CLOEXEC);
}

// What we were started with, if it was changed since.
rlimit first_limit{0, 0};

void restore_limit() {
  if (first_limit.rlim_cur != 0)
    ::setrlimit(RLIMIT_NOFILE, &first_limit);
}

void execute(const launch_plan& plan, char* const* argv, char* const* envp) {
  auto forbidden = false;
  errno = ENOENT;
  for (auto& program : plan.programs) {
    ::execve(program.c_str(), argv, envp);
    if (errno == EACCES)
      forbidden = true;
    else if (errno != ENOENT && errno != ENOTDIR)
      return;
  }
  // "Not allowed" says more than "not there either".
  if (forbidden)
    errno = EACCES;
}

/// All that the processes below us need, made before the first fork.
struct launch_words {
  const launch_plan& plan;
  int status;
  int line;
  char* const* argv;
  char* const* environment;
  const char* guard_program;
  /// Without the path: who looks for us by name, to kill us, must not find it.
  /// The second word is made when it is known.
  char** guard_argv;
  guard_task task;
  int tripwire[2] = {-1, -1};
};

[[noreturn]] void run_child(const launch_words& x, pid_t parent) {
  auto& plan = x.plan;
  auto status = x.status;
  launch_message born{::getpid(), 0, start_step::prepare};
  if (::write(status, &born, sizeof(born)) != sizeof(born))
    ::_exit(127);
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    give_up(status, start_step::prepare);
  if (::getppid() != parent)
    ::_exit(127);
  if (plan.user)
    ::setsid();
  else
    ::setpgid(0, 0);
  // Before there is anything to kill, and with the rights of the guard.
  aim_tripwire(x.tripwire, ::getpid());
  // All signals are blocked, so the terminal does not stop us for it.
  if (plan.terminal >= 0)
    ::tcsetpgrp(plan.terminal, ::getpid());
  if (x.task.user != nullptr && !become(*x.task.user))
    give_up(status, start_step::identity);
  // A new identity forgets it.
  if (plan.user && ::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    give_up(status, start_step::prepare);
  if (::getppid() != parent)
    ::_exit(127);
  if (!plan.directory.empty() && ::chdir(plan.directory.c_str()) != 0)
    give_up(status, start_step::directory);
  if (::dup2(plan.input, STDIN_FILENO) < 0
      || ::dup2(plan.output, STDOUT_FILENO) < 0
      || ::dup2(plan.error, STDERR_FILENO) < 0)
    give_up(status, start_step::prepare);
  close_on_exec_above_stdio();
  for (auto fd : plan.passed)
    ::fcntl(fd, F_SETFD, 0);
  restore_limit();
  reset_signals(plan.ignored_signals);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  execute(plan, x.argv, x.environment);
  give_up(status, start_step::execute);
}

// Between us and the command, so that all orphans of the command have a parent
// that knows where they are from.
[[noreturn]] void run_parent(launch_words& x) {
  auto& plan = x.plan;
  // Out of reach of who kills our group, or sends it a key of the terminal.
  ::setpgid(0, 0);
  // Whoever started us may have left it ignored, and then there are no exit
  // statuses.
  std::signal(SIGCHLD, SIG_DFL);
  adopt_orphans();
  // Others know us by it, and from the beginning.
  ::prctl(PR_SET_NAME, guard_name);
  if (::pipe(x.tripwire) != 0)
    give_up(x.status, start_step::prepare);
  auto self = ::getpid();
  auto command = fork_into(x.task.cgroup);
  if (command == 0)
    run_child(x, self);
  if (command < 0)
    give_up(x.status, start_step::prepare);
  // Both sides do it, so that neither depends on the other's pace. Who gets a
  // session of its own must not lead a group before.
  if (!plan.user)
    ::setpgid(command, command);
  if (!plan.stop_command.empty()) {
    auto has_own = plan.stop_output >= 0;
    ::dup2(has_own ? plan.stop_output : plan.output, STDOUT_FILENO);
    ::dup2(has_own ? plan.stop_output : plan.error, STDERR_FILENO);
    if (!plan.directory.empty() && ::chdir(plan.directory.c_str()) != 0)
      x.task.stop_command = nullptr;
  }
  ::dup2(x.line, STDIN_FILENO);
  // A pipe's numbers ascend, so the first copy cannot close the second end.
  for (auto i : {0, 1})
    ::dup2(x.tripwire[i], tripwire_ends[i]);
  close_from(tripwire_ends[1] + 1);
  std::array<char, 16> number{};
  std::to_chars(number.data(), number.data() + number.size() - 1, command);
  x.guard_argv[1] = number.data();
  char* nothing = nullptr;
  ::execve(x.guard_program, x.guard_argv,
           x.task.stop_command != nullptr ? x.environment : &nothing);
  x.task.command = command;
  run_guard(x.task);
}

std::string find_guard_program() {
  std::error_code unknown;
  auto folder
    = std::filesystem::read_symlink("/proc/self/exe", unknown).parent_path();
  for (auto* place : {"", "../libexec"})
    if (auto path = folder / place / guard_name;
        ::access(path.c_str(), X_OK) == 0)
      return path;
  return {};
}

std::string& guard_program() {
  static auto path = find_guard_program();
  return path;
}

std::string describe(const std::optional<identity>& user) {
  if (!user)
    return "-";
  auto result = std::to_string(user->user) + ':' + std::to_string(user->group);
  for (auto group : user->groups)
    result += ':' + std::to_string(group);
  return result;
}

} // namespace

std::vector<std::string>
merge_environment(const std::vector<std::string>& removed,
                  const variable_list& added) {
  std::vector<std::string> result;
  for (auto** at = environ; at && *at; ++at) {
    auto name = name_of(*at);
    auto same = [name](auto& x) { return x == name; };
    auto replaced = [name](auto& x) { return x.first == name; };
    if (std::none_of(removed.begin(), removed.end(), same)
        && std::none_of(added.begin(), added.end(), replaced))
      result.emplace_back(*at);
  }
  for (auto at = added.begin(); at != added.end(); ++at) {
    auto again = [at](auto& x) { return x.first == at->first; };
    if (std::none_of(at + 1, added.end(), again))
      result.push_back(at->first + '=' + at->second);
  }
  return result;
}

std::vector<std::string>
find_program(const std::string& name,
             const std::vector<std::string>& environment) {
  if (name.find('/') != std::string::npos)
    return {name};
  std::vector<std::string> result;
  if (name.empty())
    return result;
  std::string_view path = "/usr/local/bin:/usr/bin:/bin";
  for (std::string_view x : environment)
    if (name_of(x) == "PATH")
      path = x.substr(5);
  for (auto& folder : internal::split(path, ':'))
    result.push_back((folder.empty() ? "." : folder) + '/' + name);
  return result;
}

void allow_many_descriptors() noexcept {
  // More would slow down each start that has to try them all.
  constexpr rlim_t enough = 65536;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0
      || limit.rlim_cur >= std::min(limit.rlim_max, enough))
    return;
  first_limit = limit;
  limit.rlim_cur = std::min(limit.rlim_max, enough);
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0)
    first_limit.rlim_cur = 0;
}

void set_guard_program(std::string path) {
  guard_program() = std::move(path);
}

launched launch(const launch_plan& plan, window_time until) {
  launched result;
  auto status = make_pipe();
  auto line = make_line();
  if (!status || !line || !set_nonblocking(status->read)) {
    result.error = errno;
    return result;
  }
  auto argv = pointers(plan.arguments);
  auto environment = pointers(plan.environment);
  auto stop_command = pointers(plan.stop_command);
  auto cgroup = next_cgroup();
  std::vector<std::string> guard_words{guard_name,
                                       "",
                                       std::to_string(::getpid()),
                                       std::to_string(until.count()),
                                       std::to_string(plan.reserve.count()),
                                       cgroup.empty() ? "-" : cgroup,
                                       describe(plan.user)};
  guard_words.insert(guard_words.end(), plan.stop_command.begin(),
                     plan.stop_command.end());
  auto guard_argv = pointers(guard_words);
  numeric_identity user;
  launch_words words{plan,
                     status->write.get(),
                     line->theirs.get(),
                     argv.data(),
                     environment.data(),
                     guard_program().c_str(),
                     guard_argv.data(),
                     {}};
  auto& task = words.task;
  task.owner = ::getpid();
  task.kill_at = until.count();
  task.reserve = plan.reserve.count();
  if (!cgroup.empty())
    task.cgroup = cgroup.c_str();
  if (!plan.stop_command.empty())
    task.stop_command = stop_command.data();
  task.environment = environment.data();
  if (plan.user) {
    user = {plan.user->user, plan.user->group, plan.user->groups.data(),
            plan.user->groups.size()};
    task.user = &user;
  }
  auto pid = ::fork();
  if (pid < 0) {
    result.error = errno;
    return result;
  }
  if (pid == 0)
    run_parent(words);
  result.guard = pid;
  result.line = std::move(line->ours);
  result.status = std::move(status->read);
  return result;
}

} // namespace leasehold::process
