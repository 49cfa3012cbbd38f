// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/service_end.hpp"

#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/process/guard/guard_loop.hpp"

#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <initializer_list>

namespace leasehold::process {

namespace {

// How long the cleanup lets guards end by themselves before it kills them too.
// A guard that takes longer is waiting for a process that it cannot kill.
constexpr time_t guard_timeout_seconds = longest_stop_seconds + 10;

constexpr time_t kill_timeout_seconds = 5;

constexpr useconds_t round_pause = 50'000;

using cgroup_text = std::array<char, 16384>;

/// A cgroup, and how its line in /proc/PID/cgroup begins.
struct service_cgroup {
  const char* hierarchy;
  const char* path;
};

/// Returns the cgroup path of a process, which points into the buffer `text`.
/// The path is empty if it is not known.
char* cgroup_of(pid_t pid, const char* hierarchy, cgroup_text& text) {
  text.front() = '\n';
  auto* at = read_proc(pid, "cgroup", text.data() + 1, text.size() - 1)
               ? std::strstr(text.data(), hierarchy)
               : nullptr;
  at = at != nullptr ? at + std::strlen(hierarchy) : text.data();
  at[std::strcspn(at, "\n")] = '\0';
  return at;
}

/// Returns where the suffix `end` begins in `text`; null if `text` does not end
/// with it. The first character of `end` must occur in `end` only once.
char* find_end(char* text, const char* end) {
  auto* at = std::strrchr(text, *end);
  return at != nullptr && std::strcmp(at, end) == 0 ? at : nullptr;
}

/// Finds the cgroup of the systemd service that contains this process. Its path
/// is null if there is none.
service_cgroup find_service(cgroup_text& text) {
  for (const auto* hierarchy : {"\n0::", ":name=systemd:"}) {
    auto* path = cgroup_of(::getpid(), hierarchy, text);
    // With Delegate=yes, systemd runs ExecStopPost= in the subgroup ".control".
    if (auto* below = find_end(path, "/.control"))
      *below = '\0';
    if (find_end(path, ".service") != nullptr)
      return {hierarchy, path};
  }
  return {};
}

bool is_within(const service_cgroup& service, pid_t pid) {
  cgroup_text text;
  auto* path = cgroup_of(pid, service.hierarchy, text);
  auto size = std::strlen(service.path);
  return std::strncmp(path, service.path, size) == 0
         && (path[size] == '\0' || path[size] == '/');
}

/// Whether the process is a guard of the service, or a descendant of one.
bool is_guarded(const service_cgroup& service, pid_t pid) {
  for (; is_within(service, pid); pid = read_parent(pid))
    if (is_guard(pid))
      return true;
  return false;
}

bool is_zombie(pid_t pid) {
  std::array<char, 256> text{};
  read_proc(pid, "stat", text.data(), text.size());
  auto* at = std::strrchr(text.data(), ')');
  return at == nullptr || std::strncmp(at, ") Z", 3) == 0;
}

/// Kills the other processes of the service, except for guards and their
/// descendants if `spares_guards`. Returns whether any process was still alive.
bool kill_rest(const service_cgroup& service, bool spares_guards) {
  pid_list all;
  all.add_all();
  auto found = !all.is_complete();
  for (auto pid : all) {
    if (pid == ::getpid() || !is_within(service, pid))
      continue;
    found = found || !is_zombie(pid);
    // `is_guarded` is asked twice, because a parent may exit while it follows
    // the chain of ancestors.
    if (!spares_guards
        || (!is_guarded(service, pid) && !is_guarded(service, pid)))
      ::kill(pid, SIGKILL);
    else if (is_guard(pid))
      ::kill(pid, SIGCONT);
  }
  return found;
}

/// Kills all other processes that the cgroup lists, to reach those that /proc
/// does not show: ProtectProc= hides processes that forbid core dumps, such as
/// ssh-agent.
void kill_hidden(const char* service) {
  for (const auto* root : {"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"}) {
    cgroup_text path;
    auto size = std::snprintf(path.data(), path.size(), "%s%s/cgroup.procs",
                              root, service);
    pid_list all;
    if (size > 0 && static_cast<std::size_t>(size) < path.size())
      all.add_listed(path.data());
    for (auto pid : all)
      if (pid != ::getpid())
        ::kill(pid, SIGKILL);
  }
}

time_t uptime_seconds() {
  timespec time{};
  ::clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec;
}

int refuse(const char* text, int code) {
  [[maybe_unused]] auto n = ::write(STDERR_FILENO, text, std::strlen(text));
  return code;
}

} // namespace

int end_service() noexcept {
  cgroup_text text;
  auto service = find_service(text);
  if (std::getenv("SERVICE_RESULT") == nullptr || service.path == nullptr)
    return refuse("lease-guard: --end-service kills the processes of its own "
                  "systemd service; use it only in ExecStopPost=\n",
                  64);
  auto spare_until = uptime_seconds() + guard_timeout_seconds;
  // Two rounds in a row must find nothing, because a process may fork and exit
  // while the list is read.
  for (auto empty_rounds = 0; empty_rounds < 2;) {
    auto now = uptime_seconds();
    if (now > spare_until + kill_timeout_seconds)
      return refuse("lease-guard: some processes of this service cannot be "
                    "killed; systemctl status names them\n",
                    1);
    empty_rounds = kill_rest(service, now < spare_until) ? 0 : empty_rounds + 1;
    if (empty_rounds == 0)
      ::usleep(round_pause);
  }
  kill_hidden(service.path);
  return 0;
}

} // namespace leasehold::process
