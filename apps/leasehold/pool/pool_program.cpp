// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/pool_program.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/log/held_leases.hpp"
#include "leasehold/log/log_files.hpp"
#include "leasehold/log/log_observer.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/pool/running_pools.hpp"
#include "leasehold/pool/service.hpp"
#include "leasehold/pool/status_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/worker/holder.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <thread>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

// Nobody who wants a hard stop is that quick.
constexpr auto repetition = 1s;

/// Signals that this program waits for instead of being interrupted by.
/// Blocked before any thread exists, so that no thread ever gets them.
class awaited_signals {
public:
  awaited_signals() {
    sigemptyset(&set_);
    for (auto number : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2,
                        ended(), listed()})
      sigaddset(&set_, number);
    // Sent by mistake, or as other programs take them: no reason to die.
    for (auto number : deadly_signals())
      sigaddset(&set_, number);
    auto blocked = set_;
    // For the supervisor.
    sigaddset(&blocked, SIGCHLD);
    pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
    ignore_failed_writes();
  }

  /// What we send ourselves when the last pool has ended.
  static int ended() {
    return SIGRTMIN;
  }

  /// What we send ourselves when a command has listed units of work.
  static int listed() {
    return SIGRTMIN + 1;
  }

  int wait() const {
    int number = 0;
    sigwait(&set_, &number);
    return number;
  }

private:
  sigset_t set_{};
};

// Of one file; whoever has more mistakes will look again.
constexpr std::size_t max_problem_lines = 20;

void log_problems(const config::load_result& got, const std::string& name,
                  logger& log) {
  std::size_t lines = 0;
  // What counts comes first.
  for (auto bad : {true, false})
    for (auto& x : got.problems)
      if ((x.level == config::severity::error) == bad
          && ++lines <= max_problem_lines)
        log.write(bad ? log_level::error : log_level::warning,
                  bad ? "config_rejected" : "config_warning",
                  {{"file", name},
                   {"line", std::to_string(x.line)},
                   {"column", std::to_string(x.column)},
                   {"detail", x.text}});
}

void reload(const settings_source& origin, running_pools& pools, monitor& watch,
            logger& log) {
  watch.reloading();
  auto fresh = origin.read();
  log_problems(fresh, origin.name, log);
  auto good = fresh.ok();
  if (good) {
    auto done = pools.apply(fresh.value);
    log.write(log_level::info, "reload",
              {{"file", origin.name},
               {"units_added", std::to_string(done.added)},
               {"units_removed", std::to_string(done.removed)},
               {"units_tried_again", std::to_string(done.revived)}});
  }
  watch.reloaded(good);
}

/// Names the leases that successors have to wait for. Returns whether there
/// are any.
bool report_unreleased(const held_leases& held, steady_clock::time_point since,
                       logger& log) {
  auto left = held.held_at(since);
  for (auto& lease : left) {
    auto wait = std::max(lease.until - steady_clock::now(),
                         steady_clock::duration::zero());
    log.write(
      log_level::warning, "release_failed",
      {{"pool", lease.pool},
       {"work", lease.tok.work_id()},
       {"token", std::to_string(lease.tok.number())},
       {"left", approximate(std::chrono::duration_cast<duration>(wait))},
       {"detail", lease.problem.empty() ? "the store did not answer in time"
                                        : lease.problem}});
  }
  return !left.empty();
}

} // namespace

int run_pools(const config::file& settings, const settings_source& origin,
              const backend::store_source& source, logger& log) {
  const hangup_watch terminal;
  const log_files streams;
  awaited_signals signals;
  process::need_threads(std::max(4U, std::thread::hardware_concurrency()) + 10);
  process::allow_many_descriptors();
  process::runtime_folder folder;
  process::supervisor_options options;
  for (auto* group : {&settings.pools, &settings.elections})
    for (auto& each : *group)
      options.max_state_bytes
        = std::max(options.max_state_bytes,
                   static_cast<std::size_t>(each.max_state_bytes));
  options.on_output_lost = [&log](int code) {
    log.write(log_level::warning, "output_lost",
              {{"detail", fmt::format("standard output takes no more lines of "
                                      "commands: {}",
                                      std::strerror(code))}});
  };
  options.owns_all_children = true;
  tell_of_trouble(options, log);
  options.on_state_too_large
    = [&log, limit = options.max_state_bytes](const std::string& label) {
        log.write(log_level::warning, "checkpoint_refused",
                  {{"command", label},
                   {"error", to_string(ec::state_too_large)},
                   {"detail", fmt::format("the state is larger than {} bytes, "
                                          "which is the limit",
                                          limit)}});
      };
  held_leases held;
  outage_log outages{log};
  monitor watch{settings.node_holder.empty() ? default_holder()
                                             : settings.node_holder,
                source.display(), log, outages};
  // Behind what its last words are for.
  process::supervisor children{folder, options};
  auto send_to_self
    = [](int number) { return [number] { kill(getpid(), number); }; };
  running_pools pools{settings,
                      {source, children, folder, options.max_state_bytes, held,
                       outages, watch, log,
                       send_to_self(awaited_signals::ended()),
                       send_to_self(awaited_signals::listed())}};
  std::optional<service> reports;
  try {
    reports.emplace(watch, pools.system(), pools.store(), settings, log);
  } catch (const std::runtime_error& x) {
    log.write(log_level::error, "http_failed", {{"detail", x.what()}});
    return exit_code::bad_config;
  }
  pools.start();
  watch.running();
  auto stops = 0;
  steady_clock::time_point first_stop;
  for (;;) {
    auto number = signals.wait();
    if (number == awaited_signals::ended()) {
      // A reload may have begun something new since it was sent.
      if (pools.running())
        continue;
      break;
    }
    if (number == awaited_signals::listed()) {
      pools.take_lists();
      continue;
    }
    if (number == SIGUSR1) {
      write_status(watch.status(), log);
      continue;
    }
    auto is_hangup = number == SIGHUP && stops == 0 && terminal.is_gone();
    if (number == SIGHUP && stops == 0 && !is_hangup) {
      streams.reopen(log);
      reload(origin, pools, watch, log);
      continue;
    }
    // More than its limit of processor time soon means KILL.
    if (number != SIGTERM && number != SIGINT && number != SIGQUIT
        && number != SIGXCPU && !is_hangup) {
      log.write(log_level::info, "signal_ignored",
                {{"signal", signal_name(number)}});
      continue;
    }
    auto now = steady_clock::now();
    if (stops == 1 && now - first_stop < repetition) {
      log.write(log_level::debug, "stopping",
                {{"signal", signal_name(number)}, {"repeated", "yes"}});
      continue;
    }
    if (stops == 0)
      first_stop = now;
    ++stops;
    log.write(log_level::info, stops == 1 ? "stopping" : "stopping_now",
              {{"signal", signal_name(number)}});
    watch.stopping();
    pools.stop(stops > 1);
  }
  auto unreleased = report_unreleased(
    held, stops > 0 ? first_stop : steady_clock::now(), log);
  log.write(log_level::info, "stopped", {});
  auto code = stops > 1 || pools.failed() ? exit_code::no
              : unreleased                ? exit_code::store_unavailable
                                          : exit_code::ok;
  end_soon(code, folder.path());
  return code;
}

} // namespace leasehold::app
