// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/log_observer.hpp"

#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

// Sessions come back one by one: the store is up when no call has failed for
// as long as one of them may wait before it connects again.
constexpr auto calm = 1s;

} // namespace

std::string explain_loss(const loss_report& report, duration ttl) {
  if (report.cause == ec::fenced)
    return "someone else holds it now, it was revoked (leasehold break), or "
           "its record was deleted; see leasehold show";
  // It was renewed after all, and its worker has given it up.
  if (report.also == ec::none && report.attempts.empty()
      && report.silent_for < ttl - ttl / 4)
    return "the store confirmed a renewal only after the command had to be "
           "stopped; a longer ttl tolerates such delays";
  auto time = approximate(report.silent_for);
  // Attempts that fail, or are not answered, are counted.
  if (report.attempts.empty())
    return fmt::format(
      "the machine was asleep, or leasehold was stopped: nothing was renewed "
      "for {}; a longer ttl tolerates such pauses",
      time);
  return fmt::format("no renewal was confirmed for {}: {}", time,
                     report.last_error);
}

void tell_of_trouble(process::supervisor_options& options, logger& log) {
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
         {"process", fmt::format("{} ({})", name, pid)},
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
       {"processes", fmt::format("{}", fmt::join(names, ", "))},
       {"detail", "still running after the command had exited and the grace "
                  "period had passed, so they were stopped; to keep a process "
                  "running, start it with: leasehold detach --"}});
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

void outage_log::note(call what, const result_info& info) {
  // A claim that is refused for good will be so for every unit of work; other
  // calls may have a reason of their own.
  auto failed = is_outage(info.code)
                || (what == call::acquire && info.code == ec::store_failed);
  // The common case, thousands of times a second, takes no lock.
  if (!failed && !doubtful_.load(std::memory_order_relaxed))
    return;
  std::lock_guard guard{mtx_};
  auto now = steady_clock::now();
  if (failed) {
    if (failures_++ == 0)
      since_ = now;
    last_failure_ = now;
    doubtful_ = true;
    // A disk that is nearly full refuses a big state and nothing else.
    auto may_be_alone = what == call::checkpoint && failures_ == 1;
    if (!may_be_alone)
      go_down(info);
  } else if (!down_) {
    doubtful_ = false;
    failures_ = 0;
  } else if (now - last_failure_ >= calm) {
    doubtful_ = down_ = false;
    log_.write(log_level::info, "store_up",
               {{"after", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)}});
    failures_ = 0;
  }
}

void outage_log::note_good_look() {
  {
    // What can be read need not take writes.
    std::lock_guard guard{mtx_};
    if (refused_ || steady_clock::now() - last_failure_ < settled_)
      return;
  }
  note(call::other, {});
}

void outage_log::go_down(const result_info& info) {
  auto refused = info.code == ec::store_failed;
  auto level = refused ? log_level::error : log_level::warning;
  auto was_down = down_.exchange(true);
  if (!was_down || refused != refused_) {
    refused_ = refused;
    last_line_ = last_failure_;
    log_.write(
      level, "store_down",
      {{"error", to_string(info.code)}, {"detail", std::string{info.detail}}});
  } else if (last_failure_ - last_line_ >= std::chrono::minutes{1}) {
    last_line_ = last_failure_;
    log_.write(level, "store_down",
               {{"for", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)},
                {"detail", std::string{info.detail}}});
  }
}

} // namespace leasehold::app
