// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/capture.hpp"

#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/process/spawn.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/wait.h>

#include <array>

namespace leasehold::process {

namespace {

launched launch_into(const descriptor& output,
                     const std::vector<std::string>& argv, duration limit) {
  descriptor nothing{::open("/dev/null", O_RDWR | O_CLOEXEC)};
  launch_plan plan;
  // The shell also runs a script without #!.
  plan.arguments = {"/bin/sh", "-c", "exec \"$@\"", "sh"};
  plan.arguments.insert(plan.arguments.end(), argv.begin(), argv.end());
  plan.programs = {plan.arguments.front()};
  plan.environment = merge_environment({"LEASEHOLD_STORE"}, {});
  plan.input = plan.error = nothing.get();
  plan.output = output.get();
  return launch(plan, system_window_clock().now() + limit);
}

/// Nothing while the command lives; empty if it has succeeded.
std::optional<std::string> read_ending(const descriptor& line, duration limit) {
  guard_message got;
  if (::recv(line.get(), &got, sizeof got, MSG_WAITALL) != sizeof got)
    return "could not be started, or its guard was killed";
  if (got.what == guard_message::out_of_reach
      || (got.what == guard_message::ended && got.time != 0))
    return "did not end within " + format_duration(limit);
  if (got.what != guard_message::ended)
    return std::nullopt;
  if (got.code != CLD_EXITED)
    return "was ended by signal " + app::signal_name(got.number);
  return got.number == 0 ? "" : fmt::format("exited with {}", got.number);
}

/// Does not wait for the end of `output`, which a leftover process may hold.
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
      ending = fmt::format("printed more than {} bytes", max_bytes);
  }
  return {std::move(text), std::move(*ending)};
}

} // namespace

captured_output capture_output(const std::vector<std::string>& argv,
                               duration limit, std::size_t max_bytes) {
  auto not_started = [](int code) {
    return captured_output{{},
                           "could not be started: " + explain_shortage(code)};
  };
  auto output = make_pipe();
  if (!output || !set_nonblocking(output->read))
    return not_started(errno);
  auto started = launch_into(output->write, argv, limit);
  if (started.error != 0)
    return not_started(started.error);
  auto result = collect_output(output->read, started.line, limit, max_bytes);
  // This makes the guard kill what is left. It may wait long for a process of
  // another user, and a supervisor may collect it before we do.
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
