// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/pool_program.hpp"

#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/daemon/failure_hook.hpp"
#include "leasehold/daemon/reload.hpp"
#include "leasehold/daemon/running_pools.hpp"
#include "leasehold/daemon/service.hpp"
#include "leasehold/daemon/serving.hpp"
#include "leasehold/daemon/status_log.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/log/certificate_watch.hpp"
#include "leasehold/log/log_files.hpp"
#include "leasehold/log/supervisor_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/quota_watch.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/log_line.hpp"
#include "leasehold/text/quantity.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstring>
#include <functional>
#include <stdexcept>
#include <thread>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

std::vector<int> pool_signals() {
  auto result = deadly_signals();
  result.insert(result.end(),
                {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2});
  return result;
}

bool is_stop_signal(int number) {
  // SIGXCPU is a stop signal too. It means that the soft limit on processor
  // time is reached, and the kernel sends SIGKILL at the hard limit.
  return number == SIGTERM || number == SIGINT || number == SIGQUIT
         || number == SIGXCPU;
}

process::supervisor_options supervision(const config::file& settings,
                                        logger& log) {
  process::supervisor_options options;
  options.max_state_bytes = largest_state(settings, options.max_state_bytes);
  options.on_output_lost = [&log](int code) {
    log.write(
      log_level::warning, "output_lost",
      {{"detail",
        formatted(
          "standard output no longer accepts the output of commands: {}",
          std::strerror(code))}});
  };
  options.on_output_file_error = [&log](const std::string& detail) {
    log.write(log_level::warning, "output_lost", {{"detail", detail}});
  };
  options.owns_all_children = true;
  log_supervisor_problems(options, log);
  return options;
}

/// The longest that a clean stop can take.
duration longest_stop(const config::file& settings) {
  constexpr auto slack = 10s;
  duration result{0};
  for (const auto* group : {&settings.pools, &settings.elections})
    for (const auto& x : *group)
      result = std::max(
        result, longest_finish(x) + time_to_stop(x.stop.grace, true) + x.cleanup
                  + (x.on_failure.empty() ? 0s : 2 * on_failure_limit));
  return result + slack;
}

/// Logs the leases that were not released, which successors have to wait for.
/// Returns whether there are any.
bool report_unreleased(const held_leases& held, steady_clock::time_point since,
                       logger& log) {
  auto left = held.held_at(since);
  for (auto& lease : left) {
    auto wait = std::max(lease.expiry - steady_clock::now(),
                         steady_clock::duration::zero());
    log.write(
      log_level::warning, "release_failed",
      {{"pool", lease.pool},
       {"work", lease.tok.work_id()},
       {"token", std::to_string(lease.tok.number())},
       {"left", elapsed(wait)},
       {"detail", lease.problem.empty() ? "the store did not answer in time"
                                        : lease.problem}});
  }
  return !left.empty();
}

/// The main thread of `leasehold pool`: reacts to signals and to the pools.
class pool_program {
public:
  pool_program(const config::file& settings, const settings_source& origin,
               const backend::store_source& source, logger& log)
    : settings_(settings), origin_(origin), source_(source), log_(log),
      options_(supervision(settings, log)),
      monitor_(settings.node_holder.empty() ? default_holder()
                                            : settings.node_holder,
               source.display(), log, outages_),
      pools_(settings, {source, children_, options_.max_state_bytes, outages_,
                        monitor_, log, is_stopping_,
                        [this](auto task) { loop_.post(std::move(task)); },
                        updater(), problems_, held_}) {
    // nop
  }

  int run() {
    try {
      service_ = start_service(monitor_, held_, pools_.system(), pools_.store(),
                               source_, settings_, log_);
    } catch (const std::runtime_error& x) {
      log_.write(log_level::error, "http_failed", {{"detail", x.what()}});
      return exit_code_of(x);
    }
    try {
      if (!settings_.network.listen.empty())
        node_ = start_serving(pools_.system(), pools_.store(), source_,
                              settings_.network, log_, outages_,
                              monitor_.add_node());
    } catch (const std::runtime_error& x) {
      log_.write(log_level::error, "node_failed", {{"detail", x.what()}});
      return exit_code_of(x);
    }
    pools_.start();
    monitor_.manager().send("READY=1");
    loop_.run();
    pools_.end_waits();
    node_.reset();
    auto unreleased = report_unreleased(
      monitor_.held(), stops_ > 0 ? first_stop_ : steady_clock::now(), log_);
    log_.write(log_level::info, "stopped", {});
    auto code = stops_ > 1 || pools_.failed() ? exit_code::no
                : unreleased                  ? exit_code::store_unavailable
                                              : exit_code::ok;
    end_soon(code, folder_.path());
    return code;
  }

private:
  /// Returns a callback that any thread may call, and that runs `on_updates` on
  /// the main thread.
  std::function<void()> updater() {
    return [this] { loop_.post([this] { on_updates(); }); };
  }

  /// Whether the process is a server: it serves leases to clients, or it has no
  /// pools or elections and so only serves the status pages.
  bool is_node() const {
    return node_ || (settings_.pools.empty() && settings_.elections.empty());
  }

  void on_updates() {
    if (ended_)
      return;
    pools_.apply_updates();
    // Clients still need a node whose own work is done.
    if (!is_stopping_ && !is_node() && !pools_.has_work()) {
      is_stopping_ = true;
      pools_.leave();
    }
    if (is_stopping_ && pools_.is_over()) {
      // The loop still runs its queued tasks, which must not start anything.
      ended_ = true;
      loop_.stop();
    }
  }

  void on_signal(int number) {
    if (ended_)
      return;
    auto is_hup = number == SIGHUP && !is_stopping_;
    if (is_stop_signal(number) || (is_hup && terminal_.is_gone()))
      stop(signal_name(number));
    else if (is_hup)
      reload();
    else if (number == SIGUSR1)
      write_status(monitor_.status(), log_);
    else
      log_.write(log_level::info, "signal_ignored",
                 {{"signal", signal_name(number)}});
  }

  void stop(const std::string& signal) {
    auto now = steady_clock::now();
    if (stops_ == 1 && now - first_stop_ < duplicate_signal_time) {
      log_.write(log_level::debug, "stopping",
                 {{"signal", signal}, {"repeated", "yes"}});
      return;
    }
    is_stopping_ = true;
    if (++stops_ == 1)
      first_stop_ = now;
    log_.write(log_level::info, stops_ == 1 ? "stopping" : "stopping_now",
               {{"signal", signal}});
    monitor_.stopping();
    monitor_.manager().send(
      formatted("EXTEND_TIMEOUT_USEC={}", longest_stop_.count()));
    pools_.stop(stops_ > 1);
    on_updates();
  }

  void reload() {
    streams_.reopen(log_);
    children_.reopen_output_files();
    monitor_.manager().send(formatted(
      "RELOADING=1\nMONOTONIC_USEC={}",
      std::chrono::floor<duration>(steady_clock::now().time_since_epoch())
        .count()));
    source_.reload_credentials();
    auto fresh = origin_.read();
    log_problems(fresh, origin_.name, log_);
    if (fresh.ok()) {
      longest_stop_ = std::max(longest_stop_, longest_stop(fresh.value));
      auto done = pools_.apply(fresh.value);
      log_.write(log_level::info, "reload",
                 {{"file", origin_.name},
                  {"units_added", std::to_string(done.added)},
                  {"units_removed", std::to_string(done.removed)},
                  {"units_tried_again", std::to_string(done.revived)}});
    }
    problems_.set(problem_source::file,
                  {fresh.ok()
                     ? ""
                     : "it has rejected its changed configuration, and "
                       "uses the old one; run leasehold config check"});
    certificates_.remind();
    monitor_.reloaded(fresh.ok());
  }

  const config::file& settings_;
  const settings_source& origin_;
  const backend::store_source& source_;
  logger& log_;
  duration longest_stop_ = longest_stop(settings_);
  int stops_ = 0;
  std::atomic<bool> is_stopping_{false};
  steady_clock::time_point first_stop_;
  bool ended_ = false;
  hangup_watch terminal_;
  log_files streams_;
  // `loop_` blocks the signals, and later threads inherit that mask. So it must
  // be declared before all members that start a thread.
  signal_loop loop_{pool_signals(), [this](int number) { on_signal(number); }};
  process::runtime_folder folder_;
  process::supervisor_options options_;
  outage_log outages_{log_};
  monitor monitor_;
  holdings held_;
  problem_board problems_{updater()};
  // `children_` may still run callbacks while it is destroyed, so it must be
  // declared after all members that those callbacks use.
  process::supervisor children_{folder_, options_};
  internal::token_jump_log jumps_{[this](auto& text) {
    log_.write(log_level::warning, "tokens_jumped", {{"detail", text}});
  }};
  running_pools pools_;
  certificate_watch certificates_{
    source_, settings_.network, log_,
    std::bind_front(&monitor::note_certificates, &monitor_)};
  std::unique_ptr<backend::listener> quota_
    = watch_quota(source_, [this](auto& space, bool warns) {
        monitor_.note_space(space.used_bytes, space.quota_bytes);
        if (warns)
          log_.write(log_level::warning, "store_filling",
                     {{"detail", space.warning}});
      });
  std::shared_ptr<void> service_;
  std::unique_ptr<node> node_;
};

} // namespace

int run_pools(const config::file& settings, const settings_source& origin,
              const backend::store_source& store, logger& log) {
  process::need_threads(std::max(4U, std::thread::hardware_concurrency()) + 10);
  process::allow_many_descriptors();
  return pool_program{settings, origin, store, log}.run();
}

} // namespace leasehold::app
