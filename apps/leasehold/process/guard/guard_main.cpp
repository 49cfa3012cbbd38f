// SPDX-License-Identifier: Apache-2.0
//
// lease-guard
//
// Starts the command that its environment describes, and stays its parent; see
// start_order.hpp and guard_loop.hpp. It is a separate program because there
// may be thousands of guards, and it needs far less memory and time than a fork
// of leasehold.
//
// lease-guard COMMAND OWNER KILL-AT RESERVE CGROUP USER [STOP-COMMAND...]
//
// This form serves an older leasehold that is still running after an upgrade.
// That has started the command itself, and has put the control socket on
// descriptor 0.
//
// lease-guard --end-service
//
// This form cleans up after a systemd service; see service_end.hpp.
#include "leasehold/process/guard/guard_start.hpp"
#include "leasehold/process/guard/service_end.hpp"
#include "leasehold/process/guard/start_order.hpp"

#include <elf.h>

#include <cstdlib>
#include <cstring>

using namespace leasehold::process;

namespace {

/// An ELF note with the protocol's signature, by which leasehold recognizes a
/// compatible guard program. Linkers put notes at the start of the file, and
/// `strip` leaves them there.
struct protocol_note {
  Elf32_Nhdr header{sizeof(protocol_signature), 0, NT_VERSION};
  protocol_signature name;
};

[[gnu::used, gnu::section(".note.leasehold"),
  gnu::aligned(4)]] constexpr protocol_note note;

/// Erases the arguments from this process's visible command line, so that a
/// search for them, as by pkill -f, does not match the guard.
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

} // namespace

int main(int argc, char** argv, char** environment) {
  if (argc == 1)
    carry_out_order(environment);
  if (argc == 2 && std::strcmp(argv[1], "--end-service") == 0)
    return end_service();
  constexpr auto fixed = 7;
  if (argc < fixed)
    return 64;
  hide_arguments(argc, argv);
  auto task = read_task(argv + 2);
  task.command = std::atoi(argv[1]);
  if (argc > fixed)
    task.stop_command = argv + fixed;
  task.environment = environment;
  run_guard(task);
}
