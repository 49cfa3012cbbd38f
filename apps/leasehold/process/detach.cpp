// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/detach.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/process/guard/cgroup.hpp"
#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/process/output/user_file.hpp"
#include "leasehold/process/spawn.hpp"
#include "leasehold/support/format.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>

namespace leasehold::process {

namespace {

[[noreturn]] void execute(const std::vector<std::string>& argv) {
  auto words = pointers_to(argv);
  ::execvp(words.front(), words.data());
  auto code = errno;
  auto text
    = formatted("leasehold detach: {}: {}\n", argv[0], std::strerror(code));
  [[maybe_unused]] auto n = ::write(STDERR_FILENO, text.data(), text.size());
  ::_exit(code == ENOENT ? 127 : 126);
}

int shell_code(int status) {
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/// Redirects output from the pool's pipe to the log file behind it, because the
/// detached program may outlive the pool that copies the pipe.
void bypass_relay() {
  auto relay = internal::environment_value(relay_variable);
  for (auto fd : {STDOUT_FILENO, STDERR_FILENO}) {
    auto prefix = formatted("{}:", file_id::of(fd).number);
    if (!relay.starts_with(prefix))
      continue;
    if (auto file = open_to_append(relay.substr(prefix.size()), std::nullopt))
      ::dup2(file.get(), fd);
  }
  ::unsetenv(relay_variable);
}

/// Starts the program, and stays its parent for as long as it or any of its
/// descendants lives.
[[noreturn]] void run_subreaper(const std::vector<std::string>& argv,
                                int result) {
  ::setsid();
  leave_own_cgroup();
  bypass_relay();
  // The detached program is not part of the run, so it gets none of the run's
  // variables.
  for (auto* name : {"LEASEHOLD_HOLDER_ID", "LEASEHOLD_PRIOR_EXIT",
                     "LEASEHOLD_PRIOR_HOLDER", "LEASEHOLD_SOCKET",
                     "LEASEHOLD_STATE", "LEASEHOLD_TOKEN", "LEASEHOLD_WORK_ID"})
    ::unsetenv(name);
  adopt_orphans();
  ::prctl(PR_SET_NAME, detached_name);
  auto program = ::fork();
  if (program == 0)
    execute(argv);
  // Let go of the standard streams, so that a reader of our output does not
  // wait for this process to exit.
  auto nothing = ::open("/dev/null", O_RDWR);
  for (auto fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    ::dup2(nothing, fd);
  [[maybe_unused]] auto there = ::chdir("/");
  int status = 0;
  for (pid_t pid = 0; (pid = ::waitpid(-1, &status, 0)) > 0 || errno == EINTR;)
    if (pid == program) {
      auto code = shell_code(status);
      [[maybe_unused]] auto n = ::write(result, &code, sizeof(code));
      close_from(STDERR_FILENO + 1);
    }
  ::_exit(0);
}

} // namespace

int run_detached(const std::vector<std::string>& argv) {
  constexpr auto failed = 126;
  // The guard, which kills a command's leftover processes, ignores a process
  // with this name. So waiting here does not delay the end of the run.
  ::prctl(PR_SET_NAME, detached_name);
  auto result = make_pipe();
  auto subreaper = result ? ::fork() : -1;
  if (subreaper < 0)
    return failed;
  if (subreaper == 0)
    run_subreaper(argv, result->write.get());
  result->write.reset();
  auto code = failed;
  while (::read(result->read.get(), &code, sizeof(code)) < 0
         && errno == EINTR) {
    // nop
  }
  return code;
}

} // namespace leasehold::process
