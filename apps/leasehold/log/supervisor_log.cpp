// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/supervisor_log.hpp"

#include "leasehold/support/format.hpp"

namespace leasehold::app {

void log_supervisor_problems(process::supervisor_options& options,
                             logger& log) {
  options.on_guard_lost = [&log](const std::string& label) {
    log.write(log_level::error, "guard_lost",
              {{"command", label},
               {"detail", "the command's parent process was killed, so the "
                          "command was stopped; its lease will lapse"}});
  };
  options.on_out_of_reach = [&log](const std::string& label, pid_t pid,
                                   const std::string& name) {
    if (pid == 0)
      log.write(
        log_level::error, "out_of_reach",
        {{"command", label},
         {"detail", "its child processes cannot be found or stopped without "
                    "/proc; mount it. The lease is kept while they run"}});
    else
      log.write(
        log_level::error, "out_of_reach",
        {{"command", label},
         {"process", formatted("{} ({})", name, pid)},
         {"detail", "it runs as another user and cannot be stopped; the lease "
                    "is kept while it runs, but if the lease is lost, another "
                    "holder may run at the same time. Have leasehold start it "
                    "as that user (run.user, or sudo leasehold run)"}});
  };
  options.on_left_over = [&log](const std::string& label,
                                const std::vector<std::string>& names) {
    log.write(
      log_level::warning, "left_over",
      {{"command", label},
       {"processes", internal::join(names, ", ")},
       {"detail",
        "stopped, since they outlived the command; end the script with `wait`, "
        "or to keep a process running, start it with: leasehold detach --"}});
  };
  options.on_stop_failed = [&log](const std::string& label,
                                  const std::string& how) {
    log.write(
      log_level::error, "stop_command_failed",
      {{"command", label},
       {"detail",
        "the stop command " + how
          + "; the work may still be running, so the lease is left to lapse"}});
  };
}

} // namespace leasehold::app
