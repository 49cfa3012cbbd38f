// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/detach.hpp"

#include "leasehold/command/command.hpp"

namespace leasehold::app {

void add_detach(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "detach", "Start a program that outlives the current run");
  cmd->footer(R"(Examples:
  leasehold detach -- /usr/sbin/mydaemon
  leasehold detach -- ./server --port 8080 >>server.log 2>&1 &

When a command under a lease ends, so does everything it started. Use detach for
a program that must keep running, such as a service that a deployment restarts.
It gets its own session and does not hold the lease. detach waits for it and
exits with its exit code.

Redirect its output to a file: a pipe to leasehold does not stay open.
Services started by systemctl do not need detach.)");
  set_action(*cmd, run, [&flags] {
    if (flags.command.empty())
      fail(exit_code::usage,
           "missing command; usage: leasehold detach -- COMMAND...");
    return process::run_detached(flags.command);
  });
}

} // namespace leasehold::app
