// SPDX-License-Identifier: Apache-2.0
//
// lease-guard COMMAND OWNER KILL-AT RESERVE CGROUP USER [STOP-COMMAND...]
//
// The parent process of one command; see guard_loop.hpp. leasehold starts it,
// with the control socket on descriptor 0. It is a separate program because
// there may be thousands, and it needs far less memory than a fork of
// leasehold. CGROUP and USER (numbers: user:group:more groups) are "-" if there
// are none.
//
// lease-guard --end-service
//
// See service_end.hpp.
#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/process/guard/service_end.hpp"

#include <climits>
#include <cstdlib>
#include <cstring>

using namespace leasehold::process;

namespace {

constexpr std::size_t most_groups = NGROUPS_MAX;

const char* unless_dash(const char* text) {
  return std::strcmp(text, "-") == 0 ? nullptr : text;
}

/// A search for the command's arguments, as by pkill -f, must not match the
/// guard.
void hide_arguments(int argc, char** argv) {
  for (auto i = 1; i < argc; ++i) {
    auto size = std::strlen(argv[i]);
    auto* copy = static_cast<char*>(std::malloc(size + 1));
    if (copy == nullptr)
      return;
    std::memcpy(copy, argv[i], size + 1);
    std::memset(argv[i], 0, size);
    argv[i] = copy;
  }
}

numeric_identity read_identity(const char* text, gid_t (&groups)[most_groups]) {
  numeric_identity result;
  std::size_t count = 0;
  unsigned long fields[2] = {};
  for (std::size_t at = 0; *text != '\0'; ++at) {
    char* end = nullptr;
    auto number = std::strtoul(text, &end, 10);
    if (at < 2)
      fields[at] = number;
    else if (count < most_groups)
      groups[count++] = static_cast<gid_t>(number);
    text = *end == ':' ? end + 1 : "";
  }
  result.user = static_cast<uid_t>(fields[0]);
  result.group = static_cast<gid_t>(fields[1]);
  result.groups = groups;
  result.group_count = count;
  return result;
}

} // namespace

int main(int argc, char** argv, char** environment) {
  if (argc == 2 && std::strcmp(argv[1], "--end-service") == 0)
    return end_service();
  constexpr auto fixed = 7;
  if (argc < fixed)
    return 64;
  guard_task task;
  task.command = std::atoi(argv[1]);
  task.owner = std::atoi(argv[2]);
  task.kill_at = std::atoll(argv[3]);
  task.reserve = std::atoll(argv[4]);
  hide_arguments(argc, argv);
  task.cgroup = unless_dash(argv[5]);
  static gid_t groups[most_groups];
  numeric_identity user;
  if (unless_dash(argv[6]) != nullptr) {
    user = read_identity(argv[6], groups);
    task.user = &user;
  }
  if (argc > fixed)
    task.stop_command = argv + fixed;
  task.environment = environment;
  run_guard(task);
}
