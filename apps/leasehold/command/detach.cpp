// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/detach.hpp"

#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/text/output.hpp"

#include <CLI/CLI.hpp>

namespace leasehold::app {

void add_detach(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "detach", "Start a program that may outlive the run it is started in");
  cmd->group("Work");
  cmd->footer(
    "Examples:\n"
    "  leasehold detach -- /usr/sbin/mydaemon\n"
    "  leasehold detach -- ./server --port 8080 >>server.log 2>&1 &\n\n"
    "When the command of a run, or of a pool, has ended, all that it has "
    "started ends, too.\nThis is for what is to stay: a service that a deploy "
    "starts anew. It has a session of\nits own and does not keep the lease. "
    "Exits when the program does, with its code. Send\nits output to a file: "
    "a pipe that the run reads ends with the run. What systemctl starts is no\n"
    "part of the run and needs none of this.");
  cmd->callback([&flags, &run] {
    run = [&flags] {
      if (!flags.command.empty())
        return process::run_detached(flags.command);
      complain("detach what? Write: leasehold detach -- COMMAND...");
      return exit_code::usage;
    };
  });
}

} // namespace leasehold::app
