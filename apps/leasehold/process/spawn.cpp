// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/spawn.hpp"

#include "leasehold/process/guard/cgroup.hpp"
#include "leasehold/process/guard/guard_start.hpp"
#include "leasehold/process/light_start.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/threads.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace leasehold::process {

namespace {

std::string_view name_of(std::string_view variable) {
  return variable.substr(0, variable.find('='));
}

// The soft limit that we were started with, if it was changed since.
rlim_t first_limit = 0;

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

/// Asked for each start, as another version may be installed at any time.
bool takes_our_orders(const std::string& program) {
  // Where a linker puts the signature differs, so the last find is tried first.
  static std::atomic<off_t> found_at{0};
  const descriptor file{::open(program.c_str(), O_RDONLY | O_CLOEXEC)};
  const protocol_signature signature;
  const std::string_view wanted{signature.text, sizeof(signature.text)};
  std::array<char, 16384> bytes{};
  auto read = [&](off_t at, std::size_t size) {
    auto got = ::pread(file.get(), bytes.data(), size, at);
    return std::string_view{
      bytes.data(), static_cast<std::size_t>(std::max(got, ssize_t{0}))};
  };
  if (read(found_at, wanted.size()) == wanted)
    return true;
  for (off_t at = 0;; at += static_cast<off_t>(bytes.size() - wanted.size())) {
    auto part = read(at, bytes.size());
    if (const auto* pos = static_cast<const char*>(
          ::memmem(part.data(), part.size(), wanted.data(), wanted.size()))) {
      found_at = at + (pos - part.data());
      return true;
    }
    if (part.size() < bytes.size())
      return false;
  }
}

std::string describe(const std::optional<identity>& user) {
  return user ? formatted("{}:{}:{}", user->user, user->group,
                          internal::join(user->groups, ":"))
              : "-";
}

/// See start_order.hpp. Gives `guard` the descriptors that the order names.
std::vector<std::string> write_order(const launch_plan& plan, window_time until,
                                     int status, int line, light_start& guard) {
  std::vector<std::string> result;
  auto put = [&result](std::size_t place, const auto& word) {
    result.push_back(formatted("{}={}", place, word));
  };
  auto cgroup = next_cgroup();
  put(order_word::signature, protocol_signature{}.text);
  put(order_word::owner, ::getpid());
  put(order_word::kill_at, until.count());
  put(order_word::reserve, plan.reserve.count());
  put(order_word::cgroup, cgroup.empty() ? "-" : cgroup);
  put(order_word::user, describe(plan.user));
  put(order_word::status, guard.pass(status));
  put(order_word::line, guard.pass(line));
  put(order_word::input, guard.pass(plan.input));
  put(order_word::output, guard.pass(plan.output));
  put(order_word::error, guard.pass(plan.error));
  put(order_word::stop_output, guard.pass(plan.stop_output));
  put(order_word::terminal, guard.pass(plan.terminal));
  for (auto fd : plan.passed)
    guard.pass_in_place(fd);
  put(order_word::passed, internal::join(plan.passed, ":"));
  put(order_word::ignored_signals, internal::join(plan.ignored_signals, ":"));
  put(order_word::descriptor_limit, first_limit);
  put(order_word::directory, plan.directory);
  std::size_t place = order_word::lists;
  for (auto* list : {&plan.programs, &plan.arguments, &plan.environment,
                     &plan.stop_command}) {
    for (auto& word : *list)
      put(place++, word);
    ++place;
  }
  // For find_at_work: the work is not over before the stop command has run.
  if (!plan.stop_command.empty())
    for (auto& variable : plan.environment)
      if (variable.starts_with("LEASEHOLD_"))
        result.push_back(variable);
  return result;
}

/// -1 with errno set on failure.
pid_t start_guard(const light_start& guard,
                  const std::vector<std::string>& order) {
  auto variables = pointers_to(order);
  // The guard keeps them blocked.
  internal::blocked_signals scope;
  // Without the path: who looks for us by name, to kill us, must not find it.
  auto pid
    = takes_our_orders(guard_program())
        ? guard.run(guard_program().c_str(), guard_name, variables.data())
        : -1;
  if (pid < 0)
    pid = ::fork();
  if (pid == 0)
    carry_out_order(variables.data());
  return pid;
}

} // namespace

std::vector<std::string>
merge_environment(const std::vector<std::string>& removed,
                  const variable_list& added) {
  std::vector<std::string> result;
  for (auto** at = environ; at && *at; ++at) {
    auto name = name_of(*at);
    if (!std::ranges::contains(removed, name)
        && !std::ranges::contains(added, name,
                                  &variable_list::value_type::first))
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

std::vector<char*> pointers_to(const std::vector<std::string>& strings) {
  std::vector<char*> result;
  result.reserve(strings.size() + 1);
  for (auto& x : strings)
    result.push_back(const_cast<char*>(x.c_str())); // execve's old signature
  result.push_back(nullptr);
  return result;
}

void allow_many_descriptors() noexcept {
  // More would slow down each start that has to try them all.
  constexpr rlim_t enough = 65536;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    return;
  auto before = std::exchange(limit.rlim_cur, std::min(limit.rlim_max, enough));
  if (before < limit.rlim_cur && ::setrlimit(RLIMIT_NOFILE, &limit) == 0)
    first_limit = before;
  light_start::prepare_for(limit.rlim_cur);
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
  light_start guard;
  auto order
    = write_order(plan, until, status->write.get(), line->write.get(), guard);
  result.guard = start_guard(guard, order);
  if (result.guard < 0) {
    result.error = errno;
    return result;
  }
  result.line = std::move(line->read);
  result.status = std::move(status->read);
  return result;
}

} // namespace leasehold::process
