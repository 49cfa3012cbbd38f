// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/child_files.hpp"
#include "leasehold/process/child.hpp"
#include "leasehold/process/detach.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/process/output/user_file.hpp"
#include "leasehold/support/format.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

namespace leasehold::process {

namespace {

constexpr const char* socket_variable = "LEASEHOLD_SOCKET";
constexpr const char* state_variable = "LEASEHOLD_STATE";

child_exit failed(int code, std::string_view what) {
  return {.code = code,
          .detail = formatted("{}: {}", what, std::strerror(code))};
}

bool has_nul(const std::string& x) {
  return x.find('\0') != std::string::npos;
}

// Names of variables are shown, values are not: they may be secrets.
std::optional<child_exit> find_mistake(const child_spec& spec) {
  if (spec.argv.empty() || spec.argv.front().empty())
    return failed(EINVAL, "the command is empty");
  if (std::any_of(spec.argv.begin(), spec.argv.end(), has_nul))
    return failed(EINVAL, "an argument of the command contains NUL");
  for (auto& [name, value] : spec.environment)
    if (name.empty() || name.find('=') != std::string::npos || has_nul(name)
        || has_nul(value))
      return failed(EINVAL, formatted("environment variable '{}'", name));
  return std::nullopt;
}

descriptor open_null(int flags) {
  return above_stdio(descriptor{::open("/dev/null", flags | O_CLOEXEC)});
}

std::optional<pipe_ends> make_output_pipe(const std::optional<identity>& user) {
  auto ends = make_pipe();
  // Otherwise the user could not open /dev/stderr, which web servers log to.
  if (ends && user && ::fchown(ends->write.get(), user->user, user->group) != 0)
    return std::nullopt;
  return ends;
}

std::optional<child_exit> open_output_file(prepared_child& x) {
  auto& path = x.spec.output_file;
  x.output = open_to_append(path, x.plan.user);
  if (!x.output)
    return failed(errno, formatted("output file '{}'", path));
  if (is_rotatable(x.output)) {
    // The stop command also runs after we were killed, when the relay is gone.
    if (!x.spec.stop_command.empty()) {
      x.plan.stop_output
        = ::fcntl(x.output.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
      x.stop_output.reset(x.plan.stop_output);
      if (!x.stop_output)
        return failed(errno, formatted("output file '{}'", path));
    }
    auto ends = make_output_pipe(x.plan.user);
    if (!ends)
      return failed(errno, "pipe");
    auto& log = x.logs.emplace_back(std::make_shared<file_relay::stream>());
    log->path = path;
    log->user = x.plan.user;
    log->file = std::exchange(x.output, std::move(ends->write));
    log->pipe = std::move(ends->read);
    std::error_code ignored;
    x.spec.environment.emplace_back(
      relay_variable,
      formatted("{}:{}", file_id::of(x.output.get()).number,
                std::filesystem::absolute(path, ignored).string()));
  }
  // One descriptor for both keeps their lines in order.
  x.plan.output = x.plan.error = x.output.get();
  return std::nullopt;
}

std::optional<child_exit> open_streams(prepared_child& x) {
  auto& plan = x.plan;
  plan.input = STDIN_FILENO;
  plan.output = STDOUT_FILENO;
  plan.error = STDERR_FILENO;
  if (!x.spec.inherits_input) {
    x.input = open_null(O_RDONLY);
    if (!x.input)
      return failed(errno, "/dev/null");
    plan.input = x.input.get();
  }
  switch (x.spec.output) {
    case output_mode::inherit:
      return std::nullopt;
    case output_mode::file:
      return open_output_file(x);
    case output_mode::discard:
      x.output = open_null(O_WRONLY);
      if (!x.output)
        return failed(errno, "/dev/null");
      plan.output = plan.error = x.output.get();
      return std::nullopt;
    default:
      break;
  }
  for (auto* end : {&x.output, &x.error_output}) {
    auto ends = make_output_pipe(plan.user);
    if (!ends)
      return failed(errno, "pipe");
    *end = std::move(ends->write);
    x.pipes.push_back(std::move(ends->read));
  }
  plan.output = x.output.get();
  plan.error = x.error_output.get();
  return std::nullopt;
}

/// Leads standard error through the relay, unless a pump reads it anyway.
std::optional<child_exit> tap_errors(prepared_child& x) {
  if (!x.spec.error_tail || x.spec.output == output_mode::prefix)
    return std::nullopt;
  auto log = std::make_shared<file_relay::stream>();
  auto target = x.plan.error;
  if (!x.logs.empty()) {
    log->path = x.spec.output_file;
    log->user = x.plan.user;
    target = x.logs.front()->file.get();
  }
  log->file.reset(::fcntl(target, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  auto ends = make_output_pipe(x.plan.user);
  if (!log->file || !ends)
    return failed(errno, "pipe");
  log->pipe = std::move(ends->read);
  log->tail = x.spec.error_tail;
  x.logs.push_back(std::move(log));
  // The stop command also runs after we were killed, when the relay is gone.
  if (!x.stop_output && !x.spec.stop_command.empty()) {
    x.plan.stop_output = ::fcntl(target, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    x.stop_output.reset(x.plan.stop_output);
  }
  x.error_output = std::move(ends->write);
  x.plan.error = x.error_output.get();
  return std::nullopt;
}

// Comes first of what is set: a file may say otherwise.
std::optional<child_exit> find_user(prepared_child& x) {
  auto& spec = x.spec;
  if (spec.user.empty())
    return std::nullopt;
  x.plan.user = find_identity(spec.user);
  if (!x.plan.user)
    return failed(ENOENT, formatted("user '{}'", spec.user));
  auto& user = *x.plan.user;
  spec.environment.insert(spec.environment.begin(), {{"HOME", user.home},
                                                     {"LOGNAME", user.name},
                                                     {"SHELL", user.shell},
                                                     {"USER", user.name}});
  // Who is it already needs no right to become it.
  if (user.user == ::geteuid())
    x.plan.user.reset();
  return std::nullopt;
}

/// @param keeper Of the folder, if that is for this child alone.
std::optional<child_exit>
make_files(prepared_child& x, child_id id, const runtime_folder& folder,
           std::shared_ptr<const runtime_folder> keeper = {}) {
  auto files = std::make_shared<child_files>(
    folder, static_cast<std::uint64_t>(id), x.plan.user);
  x.socket = files->make_socket();
  if (!x.socket)
    return failed(errno, formatted("socket '{}'", files->socket_path()));
  if (x.spec.state && !files->make_state(*x.spec.state))
    return failed(errno, formatted("state file '{}'", files->state_path()));
  x.socket.renew_by(
    [keeper, files](bool is_there) { return files->renew(is_there); });
  x.spec.environment.emplace_back(socket_variable, files->socket_path());
  // Set in any case: scripts with "set -u" look at it.
  x.spec.environment.emplace_back(state_variable,
                                  x.spec.state ? files->state_path() : "");
  return std::nullopt;
}

/// In a folder that is certainly ours: what stands in that of somebody else
/// would be what the child goes on from.
std::optional<child_exit> make_safe_files(prepared_child& x, child_id id,
                                          const runtime_folder& folder) {
  std::optional<child_exit> result;
  for (auto attempts = 3; attempts > 0; --attempts) {
    if (!folder.restore())
      return failed(errno, formatted("runtime directory '{}'", folder.path()));
    result = make_files(x, id, folder);
    if (folder.is_there())
      break;
    result = failed(ENOENT, formatted("runtime directory '{}'", folder.path()));
  }
  for (auto& base : default_bases()) {
    if (!result || (result->code != ENOSPC && result->code != EDQUOT))
      break;
    try {
      auto other = std::make_shared<const runtime_folder>(base);
      result = make_files(x, id, *other, other);
    } catch (const std::system_error&) {
      // Nor can it be there.
    }
  }
  // It is in the file now and may be big.
  x.spec.state = std::nullopt;
  return result;
}

} // namespace

prepared_child prepare_child(child_id id, child_spec spec, child_events events,
                             const runtime_folder& folder) {
  prepared_child result;
  result.spec = std::move(spec);
  result.events = std::move(events);
  result.failure = find_mistake(result.spec);
  if (!result.failure)
    result.failure = find_user(result);
  if (!result.failure)
    result.failure = open_streams(result);
  if (!result.failure)
    result.failure = tap_errors(result);
  if (!result.failure)
    result.failure = make_safe_files(result, id, folder);
  auto& plan = result.plan;
  plan.environment = merge_environment(result.spec.removed_environment,
                                       result.spec.environment);
  plan.arguments = result.spec.argv;
  plan.directory = result.spec.directory;
  plan.terminal = result.spec.terminal;
  plan.ignored_signals = result.spec.ignored_signals;
  if (result.spec.passed)
    for (auto& each : *result.spec.passed)
      plan.passed.push_back(each.get());
  plan.stop_command = result.spec.stop_command;
  if (!plan.arguments.empty())
    plan.programs = find_program(plan.arguments.front(), plan.environment);
  return result;
}

} // namespace leasehold::process
