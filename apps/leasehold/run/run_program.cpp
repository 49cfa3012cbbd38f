// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/run_program.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/log/event_log.hpp"
#include "leasehold/log/supervisor_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/run/leased_command.hpp"
#include "leasehold/run/run_driver.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/text/output.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

// A second stop signal within this time is a duplicate, not a request to kill.
constexpr auto debounce = 1s;

constexpr duration hook_timeout = 10s;

/// Signals that our parent left ignored (nohup) stay so, for the command too.
struct signal_sets {
  signal_sets() {
    auto all = deadly_signals();
    for (auto number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2,
                        SIGWINCH, SIGTSTP, SIGTTIN})
      all.push_back(number);
    for (auto number : all)
      (is_signal_ignored(number) ? ignored : handled).push_back(number);
  }

  /// With TTOU blocked we may use the terminal from the background.
  std::vector<int> handled{SIGTTOU};
  std::vector<int> ignored;
};

template <class T>
T value_or_throw(caf::expected<T> got) {
  if (!got)
    throw std::runtime_error(render(got.error()));
  return std::move(*got);
}

process::supervisor_options supervisor_options_for(const run_settings& settings,
                                                   logger& log) {
  process::supervisor_options options;
  options.max_state_bytes = default_max_state_bytes;
  options.owns_all_children = true;
  if (!settings.quiet && isatty(STDERR_FILENO) != 0)
    options.on_rest_waits = [](const std::string& label, duration left) {
      complain(
        fmt::format("the command for {} has exited; waiting up to {} for the "
                    "processes it left behind (Ctrl-C stops them)",
                    printable(label), format_duration(left)));
    };
  log_supervisor_problems(options, log);
  return options;
}

/// Connects the command to the actors, and runs the main thread's event loop.
class run_program {
public:
  run_program(const run_settings& settings, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed,
              process::descriptor report_file)
    : settings_(settings), source_(source),
      report_file_(std::move(report_file)),
      loop_(signals_.handled, [this](int number) { on_signal(number); }),
      outages_(log), display_(settings.quiet),
      command_(settings, children_, terminal_, display_, std::move(passed),
               signals_.ignored),
      children_(folder_, supervisor_options_for(settings, log)) {
    // nop
  }

  ~run_program() {
    for (; !actors_.empty(); actors_.pop_back())
      caf::anon_send_exit(actors_.back(), caf::exit_reason::user_shutdown);
    driver_ = nullptr;
    sys_.reset();
  }

  int run() {
    spawn_actors();
    loop_.run();
    end_soon(exit_code_, folder_.path());
    return exit_code_;
  }

private:
  // -- setup ------------------------------------------------------------------

  void spawn_actors() {
    if (auto err = cfg_.apply(
          {"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=2"}))
      throw std::runtime_error("cannot configure the actor system: "
                               + render(err));
    auto& sys = sys_.emplace(cfg_);
    auto open = [this] { return source_.open(); };
    auto store = own(source_.single_writer() ? spawn_backend(sys, open())
                                             : spawn_backends(sys, open, 1));
    auto lease = own(value_or_throw(spawn_lease(sys, store, lease_setup())));
    auto runner
      = own(value_or_throw(spawn_runner(sys, runner_setup(lease, store))));
    driver_events events;
    events.on_child = [this](term_report& x) { command_.complete(x, killed_); };
    events.on_term = [this](term_report& x) { return on_term(x); };
    events.on_end
      = [this](int code) { loop_.post([this, code] { on_end(code); }); };
    driver_
      = own(sys.spawn<run_driver>(std::cref(settings_), runner, lease, store,
                                  std::ref(display_), std::move(events)));
  }

  template <class Handle>
  Handle own(Handle actor) {
    actors_.push_back(caf::actor_cast<caf::actor>(actor));
    return actor;
  }

  lease_options lease_setup() {
    lease_options options;
    options.holder_id = settings_.holder;
    options.contact = settings_.contact;
    options.ttl = settings_.ttl;
    options.renew = settings_.renew;
    options.margin = settings_.margin;
    options.store_timeout = settings_.store_timeout;
    options.observer = stream_events_to({[this](auto& x) { on_event(x); }});
    return options;
  }

  runner_options runner_setup(const lease_actor& lease,
                              const backend_actor& store) {
    auto plan = command_.plan();
    plan.has_tokens = has_fencing_tokens(source_);
    plan.store = store;
    plan.on_stopped = [this](int number) {
      loop_.post([this, number] { terminal_.follow_child(number); });
    };
    runner_options options;
    options.lease = lease;
    options.work = run_child(std::move(plan), children_);
    options.grace
      = time_to_stop(settings_.grace, !settings_.stop_command.empty());
    return options;
  }

  // -- in the actors' threads -------------------------------------------------

  void on_event(const event_view& x) {
    // The wait display reports the outages that an acquire meets.
    if (x.kind != event_kind::acquire)
      outages_.read(x);
    if (x.kind == event_kind::acquire && x.result.code == ec::none) {
      granted_at_ = steady_clock::now();
      began_us_ = x.tok.expires_us() - settings_.ttl.count();
    } else if (x.kind == event_kind::release && x.result.code == ec::none) {
      command_.on_lease_released(x.exit);
    } else if (x.kind == event_kind::lost) {
      command_.on_lease_lost(explain_loss(x, settings_.ttl));
      if (!settings_.on_lost.empty())
        loop_.post([this, number = x.tok.number()] { start_hook(number); });
    }
  }

  int on_term(term_report& x) {
    x.stopped = x.stopped || stop_signal_ != 0;
    if (auto began_us = began_us_.exchange(0); x.number != 0) {
      x.began_us = began_us;
      x.took = std::chrono::duration_cast<duration>(steady_clock::now()
                                                    - granted_at_.load());
    }
    if (!x.child && x.code == ec::cancelled)
      x.gave_up = stop_signal_;
    auto code = exit_code_of(x, settings_.held_exit);
    // Being stopped is how `lead` normally ends.
    if (settings_.repeats() && x.stopped)
      code = killed_ ? exit_code::no : exit_code::ok;
    print_outcome(x, settings_, source_);
    if (report_file_)
      if (auto error
          = process::write_all(report_file_, to_json_line(x, settings_, code)))
        complain(
          fmt::format("cannot write the report: {}", std::strerror(error)));
    return code;
  }

  // -- in the main thread -----------------------------------------------------

  void on_signal(int number) {
    if (done_ || number == SIGTTOU)
      return;
    if (number == SIGTERM || number == SIGINT)
      stop(number);
    else if (number == SIGHUP && settings_.is_election && hangup_.is_gone())
      // Forwarding would only restart the command, with nobody watching.
      stop(SIGTERM);
    else
      forward(number);
  }

  /// While no command runs, the signal applies to us.
  void forward(int number) {
    auto is_harmless
      = number == SIGUSR1 || number == SIGUSR2 || number == SIGWINCH;
    if (command_.forward(number, is_harmless) || is_harmless)
      return;
    if (number == SIGTSTP || number == SIGTTIN)
      terminal_.suspend(number);
    else
      stop(number);
  }

  void stop(int number) {
    auto now = steady_clock::now();
    if (stop_signal_ == 0) {
      stop_signal_ = number;
      stopped_at_ = now;
      post_anon(driver_, slot_stop{stop_mode::drain});
      command_.ask_to_stop(number);
    } else if (now - stopped_at_ >= debounce) {
      killed_ = true;
      post_anon(driver_, slot_stop{stop_mode::now});
    }
  }

  /// Runs `--on-lost`.
  void start_hook(std::int64_t lost_token) {
    process::child_spec spec;
    spec.argv = {"/bin/sh", "-c", settings_.on_lost};
    spec.output = process::output_mode::inherit;
    spec.environment = {{"LEASEHOLD_WORK_ID", settings_.work_id},
                        {"LEASEHOLD_HOLDER_ID", settings_.holder},
                        {"LEASEHOLD_TOKEN", std::to_string(lost_token)}};
    spec.removed_environment = {"LEASEHOLD_STORE"};
    // A window that is never extended serves as its timeout.
    auto& clock = system_window_clock();
    spec.window
      = std::make_shared<lease_window>(clock, clock.now() + hook_timeout);
    process::child_events events;
    events.on_exit = [this](const process::child_exit&) {
      loop_.post([this] {
        if (--running_hooks_ == 0 && done_)
          loop_.stop();
      });
    };
    ++running_hooks_;
    children_.start(std::move(spec), std::move(events));
  }

  void on_end(int code) {
    exit_code_ = code;
    done_ = true;
    if (running_hooks_ == 0)
      loop_.stop();
  }

  const run_settings& settings_;
  const backend::store_source& source_;
  process::descriptor report_file_;
  signal_sets signals_;
  signal_loop loop_;
  process::runtime_folder folder_;
  outage_log outages_;
  foreground terminal_;
  hangup_watch hangup_;
  wait_display display_;
  leased_command command_;

  /// The signal that asked us to stop; 0 if none has.
  std::atomic<int> stop_signal_{0};
  std::atomic<bool> killed_{false};
  /// The last grant, by the store's clock and by ours.
  std::atomic<std::int64_t> began_us_{0};
  std::atomic<steady_clock::time_point> granted_at_{};
  steady_clock::time_point stopped_at_;
  int running_hooks_ = 0;
  int exit_code_ = 0;
  bool done_ = false;

  // These start threads, which use everything above.
  process::supervisor children_;
  config_base<caf::id_block::leasehold, caf::id_block::leasehold_app> cfg_;
  std::optional<caf::actor_system> sys_;
  std::vector<caf::actor> actors_;
  caf::actor driver_;
};

} // namespace

int run_command(const run_settings& settings,
                const backend::store_source& source, logger& log,
                std::vector<process::descriptor> passed) {
  // Includes the guard and the command.
  process::need_threads(10);
  process::descriptor report_file;
  if (auto& path = settings.report; !path.empty()) {
    report_file = process::above_stdio(process::descriptor{
      open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)});
    if (!report_file) {
      complain(fmt::format("--report {}: {}", path, std::strerror(errno)));
      return exit_code::io_failed;
    }
  }
  run_program program{settings, source, log, std::move(passed),
                      std::move(report_file)};
  return program.run();
}

} // namespace leasehold::app
