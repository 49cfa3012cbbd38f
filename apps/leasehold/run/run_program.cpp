// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/run_program.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/log/certificate_watch.hpp"
#include "leasehold/log/event_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/run/choices.hpp"
#include "leasehold/run/command_actors.hpp"
#include "leasehold/run/command_input.hpp"
#include "leasehold/run/leased_command.hpp"
#include "leasehold/run/poller.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/quota_watch.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr duration hook_timeout = 10s;

// The pause between two attempts to acquire a lease whose holder stays, between
// two runs of the command under `lead`, and between two updates of the display.
constexpr duration poll_interval = 1s;

/// Connects the command to the actors, and runs the main thread's event loop.
class run_program {
public:
  run_program(const run_settings& settings, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed,
              process::descriptor report_file)
    : settings_(settings), source_(source),
      report_file_(std::move(report_file)),
      loop_(signals_.handled, [this](int number) { on_signal(number); }),
      outages_(log), display_(settings.work_id, settings.quiet),
      command_(settings, children_, terminal_, display_, std::move(passed),
               signals_.ignored),
      children_(folder_, supervisor_options_for(settings, log)) {
    // nop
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
    auto& all = actors_.emplace(source_, lease_setup());
    auto& sys = all.system();
    const auto& store = all.store();
    auto spec = std::make_shared<internal::run_spec>(settings_.spec);
    spec->spell = std::bind_front(command_with, std::cref(settings_));
    // This is the last moment, by which cron has closed its empty pipe.
    if (auto* offer = std::get_if<internal::when::each_period>(&spec->when);
        offer != nullptr && offer->missed != fleet::missed_mode::all) {
      input_ = command_.input();
      offer->may_repeat = !input_;
    }
    auto waits = spec->wait.waits_at_all();
    auto& timeout = spec->wait.timeout;
    if (timeout > duration::zero())
      timeout = std::max(timeout - settings_.waited, duration{1});
    auto end = [this] { loop_.post([this] { on_end(); }); };
    auto on_reply = [this, end](const caf::error&) {
      // The RUNNER does not report a sequel that a stop has prevented.
      if (awaits_sequel_)
        on_term(internal::stopped_before_start());
      if (was_granted_
          && (settings_.spec.places() == 0 || exit_code_ != exit_code::lost))
        return end();
      // A grant may be on its way, which the LEASE gives back. It also gives
      // back the name of a place that was revoked.
      actors_->after_releases(end);
    };
    if (settings_.is_election) {
      caller_ = all.own(spawn_caller<elect, resign>(
        sys, all.own(*spawn_leader(sys, setup<leader_options>(store))),
        on_reply));
      post_anon(caller_,
                elect{settings_.work_id, waits, poll_interval, timeout});
    } else {
      auto runner
        = internal::spawn_runner_impl(sys, setup<runner_options>(store));
      caller_ = all.own(spawn_caller<internal::run_once, stop_runs>(
        sys, all.own(std::move(runner)), on_reply));
      post_anon(caller_,
                internal::run_once{settings_.work_id, std::move(spec)});
    }
    if (waits && settings_.spec.places() == 0 && isatty(STDERR_FILENO) != 0)
      // The display shows the time that the current holder's lease has left.
      all.own(spawn_poller(
        sys, store,
        {.query = {.work_id = settings_.work_id},
         .timeout = 2 * settings_.store_timeout,
         .pause = poll_interval,
         .take = [this](auto& got, duration) { display_.update(got); },
         .is_wanted = [this] { return display_.shows_record(); }}));
  }

  lease_options lease_setup() {
    auto options = lease_options_for(settings_);
    options.observer = stream_events_to({[this](auto& x) { on_event(x); }});
    options.on_release_wait = [this](auto& text) { tell_of_wait(text); };
    return options;
  }

  /// Builds the options of the actor that acquires the lease and runs the work:
  /// leader_options for `lead`, and runner_options for `run` and `lock`.
  template <class Options>
  Options setup(const backend_actor& store) {
    auto plan = command_.plan();
    plan.has_tokens = has_fencing_tokens(source_);
    plan.store = store;
    plan.on_state_waits = [this] {
      tell_of_wait("waiting for the store, to store --state-out and release "
                   + internal::printable(settings_.work_id));
    };
    plan.on_killed = [this](auto&) {
      if (!killed_)
        print_diagnostic(
          formatted("the command was killed, since it did not stop within "
                    "{}; raise --grace if it needs longer",
                    internal::format_duration(settings_.grace)));
    };
    plan.events.on_stopped = [this](int number) {
      loop_.post([this, number] { terminal_.follow_child(number); });
    };
    Options options;
    options.lease = actors_->lease();
    options.cleanup = internal::longest_release_wait;
    options.work = [this, plan](caf::actor_system& sys, assignment job) {
      if (settings_.spec.places() != 0)
        job.info.place = job.tok;
      return spawn_child_worker(sys, std::move(job), plan, children_);
    };
    options.grace
      = time_to_stop(settings_.grace, !settings_.stop_command.empty());
    options.policy = {
      .reads_wishes_first = true,
      .waits_out_outages = true,
      .explains_losses = true,
      .on_wait = [this](auto&, ec why, auto& x) { display_.on_wait(why, x); },
      .repeat = [this](auto&, auto& run, bool) { return on_term(run); },
      .on_old_state = [this](auto& text) { tell_of_old_state(text); },
      .slowest_poll = poll_interval,
      .keeps_schedule
      = plan.has_tokens && !settings_.is_lock() && !settings_.is_election,
    };
    return options;
  }

  // -- in the actors' threads -------------------------------------------------

  void tell_of_wait(const std::string& text) const {
    if (!settings_.quiet)
      print_diagnostic(text
                       + (stop_signal_ == 0 ? "; two stop signals end"
                                            : "; a second stop signal ends")
                       + " the wait");
  }

  void tell_of_old_state(std::string text) const {
    if (input_)
      text += "\n  a command with input never finishes an earlier run; "
              + advice_on_input(*input_);
    print_diagnostic(text);
  }

  void on_event(const event_view& x) {
    // Acquires are left out, because the wait display already reports the
    // outages that they meet.
    if (x.kind != event_kind::acquire && !done_)
      outages_.read(x);
    if (x.kind == event_kind::acquire && x.result.code == ec::none) {
      granted_at_ = steady_clock::now();
      began_us_ = x.tok.expires_us() - settings_.ttl.count();
    } else if (x.kind == event_kind::lost) {
      command_.on_lease_lost(explain_loss(x, settings_.ttl));
      if (!settings_.on_lost.empty())
        loop_.post([this, number = x.tok.number()] { start_hook(number); });
    }
  }

  /// Reports the outcome of a term: one attempt to get the lease and run the
  /// command. Returns the pause before the next term, if there is one.
  std::optional<duration> on_term(const run_report& run) {
    auto x = command_.end_term(run);
    if (auto holder = display_.holder_text();
        holder && x.code == ec::deadline_exceeded && stop_signal_ == 0) {
      x.code = ec::lease_held;
      x.detail = *holder;
    }
    display_.end();
    was_granted_ = !run.tok.empty();
    x.stopped = x.stopped || stop_signal_ != 0;
    if (auto began_us = began_us_.exchange(0); x.number != 0) {
      x.began_us = began_us;
      x.took = std::chrono::duration_cast<duration>(steady_clock::now()
                                                    - granted_at_.load());
    }
    auto code = exit_code_of(x, settings_.held_exit);
    // Being stopped is how `lead` normally ends.
    if (settings_.repeats() && x.stopped)
      code = killed_ ? exit_code::no : exit_code::ok;
    print_outcome(x, settings_, source_);
    if (report_file_)
      if (auto error = process::write_all(report_file_.get(),
                                          to_json_line(x, settings_, code)))
        print_diagnostic(
          formatted("cannot write the report: {}", std::strerror(error)));
    auto repeats = should_repeat(x, settings_);
    // If a stop signal comes before the next term, the program exits with this
    // code.
    if (repeats && !settings_.has_one_term)
      exit_code_ = exit_code::ok;
    else if (x.was_cut_short())
      exit_code_ = exit_code::by_signal(x.gave_up);
    else if (!has_failed_earlier_ || (x.child && code != exit_code::ok))
      exit_code_ = code;
    has_failed_earlier_ |= x.is_earlier && code != exit_code::ok;
    awaits_sequel_ = internal::has_sequel(run) && goes_on_after(x);
    if (awaits_sequel_)
      return duration{0};
    if (!repeats)
      return std::nullopt;
    // If the store has rejected our token, try again at once. Only another
    // process can cause that, so this cannot become a busy loop.
    return x.code == ec::fenced ? duration{0} : poll_interval;
  }

  /// Whether the call goes on after a run for an earlier time. It does not if
  /// the user has ended that run with a signal that only the command has got.
  /// Nor does it if the command could not start: the next run would discard
  /// the checkpoint, and fail in the same way.
  bool goes_on_after(const term_report& x) {
    if (stop_signal_ != 0)
      return true;
    if (!x.child || x.child->how == process::child_exit::kind::not_started)
      return false;
    if (x.code != ec::none)
      return !x.stopped && !x.was_signalled;
    if (x.child->is_interrupted)
      exit_code_ = exit_code::by_signal(SIGINT);
    return !x.child->is_interrupted;
  }

  // -- in the main thread -----------------------------------------------------

  void on_signal(int number) {
    if (done_ || number == SIGTTOU)
      return;
    if (number == SIGTERM || number == SIGINT)
      stop(number);
    else if (number == SIGHUP && settings_.is_election && hangup_.is_gone())
      // The terminal is gone, so stop. A forwarded HUP would end only the
      // command, and `lead` would restart it with nobody watching.
      stop(SIGTERM);
    else
      forward(number);
  }

  /// Forwards a signal to the command. While no command runs, the signal acts
  /// on this process instead.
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
      // The command must know of the signal before its term can end.
      command_.ask_to_stop(number,
                           number == SIGINT && loop_.is_from_terminal());
      post_anon(caller_, stop_mode::drain);
    } else if (now - stopped_at_ >= duplicate_signal_time) {
      killed_ = true;
      post_anon(caller_, stop_mode::now);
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
    spec.set_time_limit(hook_timeout);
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

  void on_end() {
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
  /// The input that keeps a command with `--every` from running twice.
  std::optional<int> input_;

  /// The signal that asked us to stop; 0 if none has.
  std::atomic<int> stop_signal_{0};
  std::atomic<bool> killed_{false};
  /// Whether the last term got the lease.
  std::atomic<bool> was_granted_{false};
  /// When the lease was last granted, by the store's clock and by ours.
  std::atomic<std::int64_t> began_us_{0};
  std::atomic<steady_clock::time_point> granted_at_{};
  steady_clock::time_point stopped_at_;
  int running_hooks_ = 0;
  /// `on_term` sets these three in an actor's thread. They need no mutex,
  /// because others read them only after the last run.
  int exit_code_ = 0;
  bool has_failed_earlier_ = false;
  bool awaits_sequel_ = false;
  std::atomic<bool> done_{false};

  // These members start threads that use all members above, so they are
  // declared last.
  process::supervisor children_;
  std::optional<command_actors> actors_;
  caf::actor caller_;
};

} // namespace

int run_command(const run_settings& settings,
                const backend::store_source& source, logger& log,
                std::vector<process::descriptor> passed) {
  // Our threads rarely run at the same time, so a malloc arena for each would
  // only slow their start.
  mallopt(M_ARENA_MAX, 1);
  // The count includes the processes of the guard and the command, which fall
  // under the same limit.
  process::need_threads(10);
  process::descriptor report_file;
  if (auto& path = settings.report; !path.empty()) {
    report_file = process::above_stdio(process::descriptor{
      open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)});
    if (!report_file) {
      print_diagnostic(
        formatted("--report {}: {}", path, std::strerror(errno)));
      return exit_code::io_failed;
    }
  }
  run_program program{settings, source, log, std::move(passed),
                      std::move(report_file)};
  auto quota = watch_quota(source, [&log](auto& space, bool warns) {
    if (warns)
      log.write(log_level::warning, "store_filling",
                {{"detail", space.warning}});
  });
  // `run` and `lock` delay the first check of certificates, since cron would
  // otherwise mail a warning for each short run.
  const certificate_watch certificates{
    source,
    {},
    log,
    {},
    settings.is_election ? duration::zero() : std::chrono::minutes{10}};
  return program.run();
}

} // namespace leasehold::app
