// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/run_program.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/log/log_observer.hpp"
#include "leasehold/process/checkpoint_client.hpp"
#include "leasehold/process/runtime_folder.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/process/supervisor.hpp"
#include "leasehold/run/foreground.hpp"
#include "leasehold/run/run_driver.hpp"
#include "leasehold/run/term_report.hpp"
#include "leasehold/run/wait_display.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/worker/child_environment.hpp"
#include "leasehold/worker/child_worker.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <ctime>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <utility>

namespace leasehold::app {

namespace {

using process::child_exit;
using std::chrono::steady_clock;
using namespace std::chrono_literals;

// Nobody who wants a hard stop is that quick.
constexpr auto repetition = 1s;

// File systems may tell no smaller differences between two times.
constexpr time_t file_clock = 2;

// A hook that takes longer is killed.
constexpr duration hook_limit = 10s;

using program_config
  = config_base<caf::id_block::leasehold, caf::id_block::leasehold_app>;

/// Signals that the main thread waits for. Blocked before any thread exists, so
/// that no thread is ever interrupted by one.
class awaited_signals {
public:
  awaited_signals() {
    sigemptyset(&set_);
    for (auto number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2,
                        SIGWINCH, SIGTSTP, SIGTTIN, SIGRTMIN + 1})
      add(number);
    for (auto number : deadly_signals())
      add(number);
    sigaddset(&set_, woken());
    auto blocked = set_;
    // The first is for the supervisor. Whoever writes to the terminal in the
    // background may.
    for (auto number : {SIGCHLD, SIGTTOU})
      sigaddset(&blocked, number);
    pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
    ignore_failed_writes();
  }

  /// Those that we were told to ignore (nohup), and so are the child.
  const std::vector<int>& ignored() const {
    return ignored_;
  }

  /// What our own threads send.
  static int woken() {
    return SIGRTMIN;
  }

  static void wake() {
    kill(getpid(), woken());
  }

  int wait() const {
    int number = 0;
    sigwait(&set_, &number);
    return number;
  }

private:
  void add(int number) {
    struct sigaction action {};

    sigaction(number, nullptr, &action);
    if (action.sa_handler == SIG_IGN)
      ignored_.push_back(number);
    else
      sigaddset(&set_, number);
  }

  sigset_t set_{};
  std::vector<int> ignored_;
};

/// What is known of the present term; shared by all threads.
class term_state {
public:
  void begin(const assignment& job) {
    std::lock_guard guard{mtx_};
    ended_.reset();
    is_starting_ = true;
    early_signals_.clear();
    by_window_ = false;
    number_ = job.tok.number();
    prior_ = job.found.exit;
    prior_holder_ = job.found.holder_id;
    window_ = job.window;
    recorded_ = exit_mode::none;
    why_lost_.clear();
  }

  /// It may have ended already. Returns the signals that came for it before.
  std::vector<int> set_child(process::child_id child) {
    std::lock_guard guard{mtx_};
    is_starting_ = false;
    if (!ended_)
      child_ = child;
    return std::exchange(early_signals_, {});
  }

  void end(const child_exit& how) {
    std::lock_guard guard{mtx_};
    ended_ = how;
    child_.reset();
    by_window_ = window_ && !window_->held();
  }

  void lose(std::int64_t number, std::string why) {
    std::lock_guard guard{mtx_};
    lost_ = number;
    why_lost_ = std::move(why);
  }

  /// What the next holder reads.
  void record(exit_mode exit) {
    std::lock_guard guard{mtx_};
    recorded_ = exit;
  }

  /// The token that was lost since the last call; 0 if none was.
  std::int64_t take_lost() {
    std::lock_guard guard{mtx_};
    return std::exchange(lost_, 0);
  }

  std::optional<process::child_id> child() const {
    std::lock_guard guard{mtx_};
    return child_;
  }

  /// For a signal that means nothing to us: one that comes while the child
  /// starts, of which others may know already, is kept for it.
  std::optional<process::child_id> child_or_keep(int number) {
    std::lock_guard guard{mtx_};
    if (!child_ && is_starting_)
      early_signals_.push_back(number);
    return child_;
  }

  void complete(term_report& x, bool killed_by_user) {
    std::lock_guard guard{mtx_};
    x.child = std::exchange(ended_, std::nullopt);
    if (!x.child)
      return;
    x.number = number_;
    x.prior = prior_;
    x.prior_holder = prior_holder_;
    x.recorded = recorded_;
    // Stopped before its window ended, because renewals failed.
    auto stopped = (x.child->stop_requested || x.child->killed)
                   && !killed_by_user && x.code != ec::none;
    x.lost = x.code != ec::none
             && (by_window_ || stopped || x.code == ec::fenced
                 || x.code == ec::lease_expired
                 || x.code == ec::lease_window_exhausted);
    if (x.lost && !why_lost_.empty())
      x.detail = why_lost_;
  }

private:
  mutable std::mutex mtx_;
  std::optional<process::child_id> child_;
  bool is_starting_ = false;
  std::vector<int> early_signals_;
  std::optional<child_exit> ended_;
  bool by_window_ = false;
  std::int64_t number_ = 0;
  std::int64_t lost_ = 0;
  std::string why_lost_;
  exit_mode recorded_ = exit_mode::none;
  exit_mode prior_ = exit_mode::none;
  std::string prior_holder_;
  lease_window_ptr window_;
};

/// Tells of outages while there is a lease, and of the loss as soon as it is
/// known.
class run_observer : public lease_observer {
public:
  run_observer(outage_log& outages, term_state& state)
    : outages_(outages), state_(state) {
    // nop
  }

  void on_checkpoint(const token&, std::size_t,
                     const result_info& info) override {
    outages_.note(outage_log::call::checkpoint, info);
  }

  void on_renew(const token&, int, duration, const result_info& info) override {
    outages_.note(outage_log::call::other, info);
  }

  void on_release(const token&, exit_mode exit,
                  const result_info& info) override {
    outages_.note(outage_log::call::other, info);
    if (info.code == ec::none)
      state_.record(exit);
  }

  void on_lost(const token& tok, const loss_report& report) override {
    state_.lose(tok.number(), explain_loss(report));
    awaited_signals::wake();
  }

private:
  outage_log& outages_;
  term_state& state_;
};

/// Appends lines to a file that was opened before the work.
class report_file {
public:
  explicit report_file(const std::string& path) {
    if (!path.empty())
      fd_ = process::above_stdio(process::descriptor{
        open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)});
    if (!path.empty() && !fd_)
      error_ = errno;
  }

  /// Why it could not be opened: an errno value, or 0.
  int error() const {
    return error_;
  }

  void append(const std::string& line) {
    if (fd_
        && write(fd_.get(), line.data(), line.size())
             != static_cast<ssize_t>(line.size()))
      complain(
        fmt::format("cannot write the report: {}", std::strerror(errno)));
  }

private:
  process::descriptor fd_;
  int error_ = 0;
};

/// Writes a file that only we can read: it holds a state. Returns an errno
/// value.
int write_state_file(const std::string& path, const std::string& bytes) {
  auto fd = process::above_stdio(process::descriptor{
    open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)});
  if (!fd)
    return errno;

  struct stat info {};

  // One that was there before keeps its mode.
  if (fstat(fd.get(), &info) == 0 && S_ISREG(info.st_mode)
      && (info.st_mode & 077) != 0 && fchmod(fd.get(), 0600) != 0)
    return errno;
  for (std::size_t done = 0; done < bytes.size();) {
    auto n = write(fd.get(), bytes.data() + done, bytes.size() - done);
    if (n < 0 && errno != EINTR)
      return errno;
    if (n > 0)
      done += static_cast<std::size_t>(n);
  }
  return 0;
}

class run_program {
public:
  run_program(const run_settings& settings, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed)
    : settings_(settings), source_(source),
      passed_(std::make_shared<const std::vector<process::descriptor>>(
        std::move(passed))),
      folder_(), outages_(log), report_(settings.report),
      display_(settings.quiet), children_(folder_, supervisor_options_of(log)) {
    // nop
  }

  ~run_program() {
    if (driver_)
      caf::anon_send_exit(driver_, caf::exit_reason::user_shutdown);
    if (runner_)
      caf::anon_send_exit(runner_, caf::exit_reason::user_shutdown);
    if (leader_)
      caf::anon_send_exit(leader_, caf::exit_reason::user_shutdown);
    if (lease_)
      caf::anon_send_exit(lease_, caf::exit_reason::user_shutdown);
    if (store_)
      caf::anon_send_exit(store_, caf::exit_reason::user_shutdown);
    driver_ = nullptr;
    runner_ = nullptr;
    leader_ = nullptr;
    lease_ = nullptr;
    store_ = nullptr;
    sys_.reset();
  }

  int run() {
    if (report_.error() != 0) {
      complain(fmt::format("--report {}: {}", settings_.report,
                           std::strerror(report_.error())));
      return exit_code::io_failed;
    }
    start();
    while (!exit_code_known())
      handle(signals_.wait());
    start_hook();
    await_hook();
    end_soon(result_, folder_.path());
    return result_;
  }

private:
  process::supervisor_options supervisor_options_of(logger& log) {
    process::supervisor_options options;
    options.max_state_bytes = default_max_state_bytes;
    options.owns_all_children = true;
    if (!settings_.quiet && isatty(STDERR_FILENO) != 0)
      options.on_rest_waits = [](const std::string& label, duration left) {
        complain(fmt::format("the command of {} has ended; what it has left "
                             "behind may take another {}. Ctrl-C ends it",
                             printable(label), format_duration(left)));
      };
    tell_of_trouble(options, log);
    return options;
  }

  void start() {
    if (auto err = cfg_.apply(
          {"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=2"}))
      throw std::runtime_error("cannot configure the actor system: "
                               + render(err));
    sys_ = std::make_unique<caf::actor_system>(cfg_);
    store_ = source_.single_writer()
               ? spawn_backend(*sys_, source_.open())
               : spawn_backends(
                 *sys_, [this] { return source_.open(); }, 1);
    lease_ = checked(spawn_lease(*sys_, store_, lease_options_of()));
    if (settings_.is_election) {
      leader_options options;
      options.lease = lease_;
      options.work = run_child(plan(), children_);
      // The driver looks once, to tell who leads, and then waits. It pauses
      // itself, after it has told of the end.
      options.idle = 1ms;
      options.grace = settings_.grace;
      leader_ = checked(spawn_leader(*sys_, options));
    } else {
      runner_options options;
      options.lease = lease_;
      options.work = run_child(plan(), children_);
      options.grace = settings_.grace;
      runner_ = checked(spawn_runner(*sys_, options));
    }
    driver_events events;
    events.on_child = [this](term_report& x) { state_.complete(x, killed_); };
    events.on_term = [this](term_report& x) { return on_term(x); };
    events.on_end = [this](int code) {
      {
        std::lock_guard guard{mtx_};
        result_ = code;
        done_ = true;
      }
      awaited_signals::wake();
    };
    driver_
      = sys_->spawn<run_driver>(std::cref(settings_), runner_, leader_, lease_,
                                store_, std::ref(display_), std::move(events));
  }

  template <class T>
  static T checked(caf::expected<T> got) {
    if (!got)
      throw std::runtime_error(render(got.error()));
    return std::move(*got);
  }

  lease_options lease_options_of() {
    lease_options options;
    options.holder_id = settings_.holder;
    options.ttl = settings_.ttl;
    options.renew = settings_.renew;
    options.margin = settings_.margin;
    options.store_timeout = settings_.store_timeout;
    options.observer = std::make_shared<run_observer>(outages_, state_);
    return options;
  }

  // -- the child --------------------------------------------------------------

  child_plan plan() {
    child_plan result;
    result.prepare = [this](const assignment& job) { return prepare(job); };
    result.spec = [this](const assignment& job) { return spec_of(job); };
    result.result
      = [this](const child_exit& how) { return result_of_run(how); };
    result.on_start = [this](process::child_id child) { on_start(child); };
    result.on_running = [this](pid_t pid) { front_.started(pid); };
    result.on_stopped = [this](int number) {
      front_.stopped(number);
      awaited_signals::wake();
    };
    // Keys are for us again, while something else is still at work.
    result.on_rest = [this](const child_exit& how) { take_terminal(how); };
    result.on_exit = [this](const child_exit& how) {
      take_terminal(how);
      state_.end(how);
    };
    result.has_tokens = has_fencing_tokens(source_);
    result.keep_retired = !settings_.retired_codes.empty();
    result.leaves_lease = settings_.is_lock;
    return result;
  }

  void take_terminal(const child_exit& how) {
    if (!front_.has_child())
      return;
    auto by_itself = how.how == child_exit::kind::exited && !how.killed;
    // Also as a shell says it of what it ran.
    auto code = process::shell_exit_code(how);
    had_terminal_ = front_.ended(by_itself);
    if (had_terminal_ && (code == 128 + SIGINT || code == 128 + SIGQUIT))
      interrupted_ = code - 128;
  }

  std::string prepare(const assignment& job) {
    display_.end();
    had_terminal_ = false;
    auto problem
      = settings_.state_in.empty() ? std::string{} : write_state_in(job);
    if (!settings_.state_out.empty())
      old_state_out_ = look_at_state_out();
    return problem;
  }

  // A file that an earlier run has left is nothing that this one has to say:
  // whatever writes to it changes its time, once that is old enough.
  struct stat look_at_state_out() const {
    auto* path = settings_.state_out.c_str();
    auto now = std::time(nullptr);

    struct stat info {};

    if (stat(path, &info) != 0 || !S_ISREG(info.st_mode)
        || info.st_mtim.tv_sec < now - file_clock)
      return info;
    std::array<timespec, 2> times{{{0, UTIME_OMIT}, {now - file_clock, 0}}};
    utimensat(AT_FDCWD, path, times.data(), 0);
    stat(path, &info);
    return info;
  }

  bool is_unchanged(const struct stat& info) const {
    auto& old = old_state_out_;
    return info.st_ino == old.st_ino && info.st_dev == old.st_dev
           && info.st_size == old.st_size
           && info.st_mtim.tv_sec == old.st_mtim.tv_sec
           && info.st_mtim.tv_nsec == old.st_mtim.tv_nsec;
  }

  std::string write_state_in(const assignment& job) {
    // Empty means none, so that no file of an earlier run is taken for it.
    auto code
      = write_state_file(settings_.state_in, job.found.state.value_or(""));
    if (code == 0)
      return {};
    std::lock_guard guard{mtx_};
    io_failed_ = true;
    return fmt::format("--state-in {}: {}", settings_.state_in,
                       std::strerror(code));
  }

  process::child_spec spec_of(const assignment& job) {
    state_.begin(job);
    process::child_spec spec;
    spec.argv = settings_.argv;
    spec.label = settings_.work_id;
    spec.input = process::input_mode::inherit;
    spec.output = process::output_mode::inherit;
    spec.terminal = front_.for_child();
    spec.ignored_signals = signals_.ignored();
    // Who leads again needs them again.
    spec.passed
      = settings_.is_election && !settings_.once ? passed_ : std::move(passed_);
    spec.stop_signal = settings_.stop_signal;
    if (!settings_.stop_command.empty())
      spec.stop_command = {"/bin/sh", "-c", settings_.stop_command};
    set_limits(spec, settings_.ttl, settings_.grace);
    if (settings_.is_election && !settings_.quiet && isatty(STDERR_FILENO) != 0)
      complain(fmt::format("leading {} (token {})",
                           printable(settings_.work_id), job.tok.number()));
    return spec;
  }

  void on_start(process::child_id child) {
    std::lock_guard guard{mtx_};
    for (auto number : state_.set_child(child))
      children_.signal(child, number);
    // Asked to stop while it was on its way.
    if (first_stop_ != 0)
      children_.ask_to_stop(child, first_stop_);
  }

  work_result result_of_run(const child_exit& how) {
    config::command rules;
    rules.retired_codes = settings_.retired_codes;
    auto result = result_of(how, rules);
    if (!settings_.state_out.empty() && how.how == child_exit::kind::exited)
      read_state_file(result);
    return result;
  }

  // A file that is not there, or empty, says nothing: what is stored stays.
  void read_state_file(work_result& result) {
    process::descriptor fd{
      open(settings_.state_out.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    std::string state;

    struct stat info {};

    if ((!fd && errno == ENOENT)
        || (fd && fstat(fd.get(), &info) == 0 && is_unchanged(info)))
      return;
    if (fd
        && process::read_state(fd.get(), default_max_state_bytes, state)
             != process::read_result::failed) {
      if (!state.empty())
        result.state = std::move(state);
      return;
    }
    auto reason = fmt::format("--state-out {}: {}", settings_.state_out,
                              std::strerror(errno));
    {
      std::lock_guard guard{mtx_};
      io_failed_ = true;
    }
    if (result.code == ec::none || result.code == ec::retire)
      result = failed(reason);
    else
      complain(reason);
  }

  // -- the end of a term ------------------------------------------------------

  verdict on_term(term_report& x) {
    x.work_id = settings_.work_id;
    x.holder_id = settings_.holder;
    {
      std::lock_guard guard{mtx_};
      x.io_failed = std::exchange(io_failed_, false);
      if (!x.child && x.code == ec::cancelled)
        x.gave_up = first_stop_;
    }
    auto code = exit_code_of(x, settings_.held_exit);
    // A key on the terminal reaches the child only; it means us, too.
    auto stopped = first_stop_ != 0 || interrupted_ != 0;
    // A leader that is stopped has done what it was to do, whoever leads now.
    if (settings_.is_election && !settings_.once && stopped)
      code = killed_ ? exit_code::no : exit_code::ok;
    say(x, stopped);
    report_.append(to_json_line(x, code));
    return {code, stopped};
  }

  bool waited() const {
    return settings_.wait && *settings_.wait > 0s;
  }

  void say(const term_report& x, bool stopped) {
    auto work = printable(settings_.work_id);
    auto cause = cause_of(x);
    if (cause == "lost")
      say_lost(x);
    else if (cause == "held" && !settings_.quiet)
      complain(fmt::format(
        "{}\n  wait {} with --wait {}, or look with: "
        "leasehold show {}{}",
        x.detail, waited() ? "longer" : "for it",
        format_duration(waited() ? *settings_.wait * 2 : 1min),
        shell_word(as_name(settings_.work_id)), settings_.store_flags));
    else if (cause == "not_started")
      complain(x.child->detail);
    else if (cause == "already_retired" && !settings_.quiet)
      complain(fmt::format("{} is retired, which is for good; to run it again: "
                           "leasehold forget {} --expect-token {}{}",
                           work, shell_word(as_name(settings_.work_id)),
                           x.number, settings_.store_flags));
    else if (cause == "state_file")
      complain(x.detail);
    else if (cause == "store") {
      if (x.child)
        complain(fmt::format("the command has ended with 0; only the release "
                             "of {} (token {}) failed{}",
                             work, x.number,
                             settings_.state_out.empty()
                               ? ""
                               : ", and with it what --state-out stores"));
      report(source_, x.code, x.also, x.detail);
    } else if (settings_.is_election && !settings_.once && !stopped && x.child
               && !settings_.quiet)
      complain(
        fmt::format("{} (token {}): {}; standing by again{}", work, x.number,
                    x.detail.empty() ? "the command is done" : x.detail,
                    // Nobody tells us of a key that the command has handled.
                    had_terminal_ ? " (Ctrl-C now ends that)" : ""));
  }

  static void say_lost(const term_report& x) {
    auto work = printable(x.work_id);
    auto& end = *x.child;
    // What comes too late for the work must not look as if it had cost it.
    auto was_stopped = end.stop_requested || end.killed
                       || end.how == child_exit::kind::not_started;
    auto what = was_stopped
                  ? "the command was stopped"
                  : fmt::format("the command had ended by itself, with {}",
                                process::shell_exit_code(end));
    auto why = x.detail.empty() ? std::string{explain(x.code)} : x.detail;
    if (x.recorded != exit_mode::none)
      complain(
        fmt::format("the lease of {} (token {}) was about to end: {}; {}, "
                    "and the lease was released",
                    work, x.number, why, what));
    else
      complain(fmt::format("the lease of {} (token {}) is lost: {}; {}", work,
                           x.number, why, what));
  }

  // -- signals ----------------------------------------------------------------

  bool exit_code_known() {
    std::lock_guard guard{mtx_};
    return done_;
  }

  void handle(int number) {
    if (number == awaited_signals::woken()) {
      start_hook();
      front_.follow_child();
    } else if (number == SIGTERM || number == SIGINT)
      stop(number);
    else if (number == SIGHUP && settings_.is_election && terminal_.is_gone())
      // The command alone would be started again, for nobody.
      stop(SIGTERM);
    else if (auto child = state_.child())
      children_.signal(*child, number);
    else if (number == SIGTSTP || number == SIGTTIN)
      front_.suspend(number);
    else if (number != SIGUSR1 && number != SIGUSR2 && number != SIGWINCH)
      stop(number);
    else if (auto started = state_.child_or_keep(number))
      children_.signal(*started, number);
  }

  void stop(int number) {
    auto now = steady_clock::now();
    std::lock_guard guard{mtx_};
    if (first_stop_ == 0) {
      first_stop_ = number;
      stopped_at_ = now;
      post_anon(driver_, slot_stop{stop_mode::drain});
      if (auto child = state_.child())
        children_.ask_to_stop(*child, number);
    } else if (now - stopped_at_ >= repetition) {
      killed_ = true;
      post_anon(driver_, slot_stop{stop_mode::now});
    }
  }

  // -- the hook ---------------------------------------------------------------

  void start_hook() {
    auto number = state_.take_lost();
    if (number == 0 || settings_.on_lost.empty())
      return;
    process::child_spec spec;
    spec.argv = {"/bin/sh", "-c", settings_.on_lost};
    spec.output = process::output_mode::inherit;
    spec.environment = {{"LEASEHOLD_WORK_ID", settings_.work_id},
                        {"LEASEHOLD_HOLDER_ID", settings_.holder},
                        {"LEASEHOLD_TOKEN", std::to_string(number)}};
    spec.removed_environment = {"LEASEHOLD_STORE"};
    // A window of its own ends it, whatever it does.
    auto& clock = system_window_clock();
    spec.window
      = std::make_shared<lease_window>(clock, clock.now() + hook_limit);
    process::child_events events;
    events.on_exit = [this](const child_exit&) {
      std::lock_guard guard{mtx_};
      --hooks_;
      changed_.notify_all();
    };
    {
      std::lock_guard guard{mtx_};
      ++hooks_;
    }
    children_.start(std::move(spec), std::move(events));
  }

  void await_hook() {
    std::unique_lock lock{mtx_};
    changed_.wait(lock, [this] { return hooks_ == 0; });
  }

  const run_settings& settings_;
  const backend::store_source& source_;
  std::shared_ptr<const std::vector<process::descriptor>> passed_;
  awaited_signals signals_;
  process::runtime_folder folder_;
  outage_log outages_;
  term_state state_;
  foreground front_;
  hangup_watch terminal_;
  report_file report_;
  wait_display display_;

  std::mutex mtx_;
  std::condition_variable changed_;
  int result_ = 0;
  bool done_ = false;
  /// The signal that asked us to stop; 0 if none has.
  std::atomic<int> first_stop_{0};
  steady_clock::time_point stopped_at_;
  std::atomic<bool> killed_{false};
  bool io_failed_ = false;

  struct stat old_state_out_ {};

  int hooks_ = 0;
  std::atomic<int> interrupted_{0};
  /// The last command had the terminal, and so its keys, to itself.
  std::atomic<bool> had_terminal_{false};

  process::supervisor children_;
  program_config cfg_;
  std::unique_ptr<caf::actor_system> sys_;
  backend_actor store_;
  lease_actor lease_;
  runner_actor runner_;
  leader_actor leader_;
  caf::actor driver_;
};

} // namespace

int run_command(const run_settings& settings,
                const backend::store_source& source, logger& log,
                std::vector<process::descriptor> passed) {
  // With the processes of the command.
  process::need_threads(10);
  run_program program{settings, source, log, std::move(passed)};
  return program.run();
}

} // namespace leasehold::app
