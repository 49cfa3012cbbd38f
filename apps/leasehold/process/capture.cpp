// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/capture.hpp"

#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/process/spawn.hpp"
#include "leasehold/support/format.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <array>

namespace leasehold::process {

namespace {

launched launch_into(const descriptor& output,
                     const std::vector<std::string>& argv, duration limit,
                     const std::string& directory) {
  descriptor nothing{::open("/dev/null", O_RDWR | O_CLOEXEC)};
  launch_plan plan;
  // The command runs through a shell, so that a script without #! works.
  plan.arguments = {"/bin/sh", "-c", "exec \"$@\"", "sh"};
  plan.arguments.insert(plan.arguments.end(), argv.begin(), argv.end());
  plan.programs = {plan.arguments.front()};
  plan.environment = merge_environment({"LEASEHOLD_STORE"}, {});
  plan.directory = directory;
  plan.input = plan.error = nothing.get();
  plan.output = output.get();
  return launch(plan, internal::system_window_clock().now() + limit);
}

/// Reads one message from the guard, the command's parent process. Returns
/// nothing while the command runs, an empty string if the command has
/// succeeded, and otherwise how it has failed.
std::optional<std::string> read_ending(const descriptor& line, duration limit) {
  guard_message got;
  if (::recv(line.get(), &got, sizeof got, MSG_WAITALL) != sizeof got)
    return "could not be started, or its guard was killed";
  if (got.what == guard_message::out_of_reach
      || (got.what == guard_message::ended && got.time != 0))
    return "did not end within " + internal::format_duration(limit);
  if (got.what != guard_message::ended)
    return std::nullopt;
  if (got.code != CLD_EXITED)
    return "was ended by signal " + app::signal_name(got.number);
  return got.number == 0 ? "" : formatted("exited with {}", got.number);
}

/// Reads the command's output until the command ends. It does not wait for the
/// end of the pipe, which a leftover process may keep open.
captured_output collect_output(const descriptor& output, const descriptor& line,
                               duration limit, std::size_t max_bytes) {
  std::string text;
  std::optional<std::string> ending;
  std::array<pollfd, 2> events{
    {{output.get(), POLLIN, 0}, {line.get(), POLLIN, 0}}};
  while (!ending) {
    if (::poll(events.data(), events.size(), -1) > 0 && events[1].revents != 0)
      ending = read_ending(line, limit);
    if (read_all(output.get(), max_bytes, text, {}) == read_result::over_limit)
      ending = formatted("printed more than {} bytes", max_bytes);
  }
  return {std::move(text), std::move(*ending)};
}

} // namespace

captured_output capture_output(const std::vector<std::string>& argv,
                               duration limit, std::size_t max_bytes,
                               const std::string& directory) {
  auto not_started = [](int code) {
    return captured_output{{},
                           "could not be started: " + explain_shortage(code)};
  };
  auto output = make_pipe();
  if (!output || !set_nonblocking(output->read))
    return not_started(errno);
  auto started = launch_into(output->write, argv, limit, directory);
  if (started.error != 0)
    return not_started(started.error);
  auto result = collect_output(output->read, started.line, limit, max_bytes);
  // Shutting down the control socket makes the guard kill any leftover
  // processes. We wait only briefly for the guard: it may be stuck on a process
  // of another user, or a supervisor may reap it first.
  ::shutdown(started.line.get(), SHUT_WR);
  set_nonblocking(started.line);
  std::string ignored;
  auto end = std::chrono::steady_clock::now() + std::chrono::seconds{1};
  if (read_all(started.line.get(), max_bytes, ignored, end)
      == read_result::complete)
    ::waitpid(started.guard, nullptr, 0);
  return result;
}

} // namespace leasehold::process
