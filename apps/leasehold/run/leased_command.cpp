// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/leased_command.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/run/command_input.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <unistd.h>

#include <csignal>
#include <cstring>
#include <utility>

namespace leasehold::app {

using process::child_exit;

leased_command::leased_command(const run_settings& settings,
                               process::supervisor& children,
                               foreground& terminal, wait_display& display,
                               std::vector<process::descriptor> passed,
                               std::vector<int> ignored_signals)
  : settings_(settings), children_(children), terminal_(terminal),
    display_(display),
    passed_(std::make_shared<decltype(passed)>(std::move(passed))),
    ignored_signals_(std::move(ignored_signals)) {
  // nop
}

std::optional<int> leased_command::input() const {
  return find_input(*passed_);
}

child_plan leased_command::plan() {
  child_plan result;
  result.prepare = [this](auto& job) { return prepare_files(job); };
  result.spec = [this](auto& job) { return begin_term(job); };
  result.on_start = [this](auto child) { on_start(child); };
  result.events.on_start = [this](pid_t pid) { terminal_.started(pid); };
  // Take the terminal back as soon as the command has ended, because Ctrl-C
  // must reach us while its leftover processes finish.
  result.events.on_rest = [this](auto& how) { reclaim_terminal(how); };
  result.events.on_exit = [this](auto& how) { on_exit(how); };
  result.result = [this](auto& how) { return collect_result(how); };
  result.state_time = [this] { return state_out_->written(); };
  result.is_stopping = [this] { return stop_signal_ != 0; };
  result.keeps_stderr = settings_.keeps_stderr;
  result.retires_on_success = std::ranges::contains(settings_.retired_codes, 0);
  result.is_lock = settings_.is_lock();
  return result;
}

// -- start --------------------------------------------------------------------

std::string leased_command::prepare_files(const assignment& job) {
  display_.end();
  {
    std::lock_guard guard{mtx_};
    term_.report.due_us = job.info.due_us;
  }
  // The file is written even if there is no checkpoint, so that the command
  // does not mistake an old file for one.
  if (auto& path = settings_.state_in; !path.empty())
    if (auto code = write_state_in(path, job.found.state.value_or("")))
      return file_error("--state-in", path, code);
  if (!settings_.state_out.empty())
    state_out_.emplace(settings_.state_out);
  return {};
}

process::child_spec leased_command::begin_term(const assignment& job) {
  auto is_earlier = job.control->then != internal::sequel::none;
  {
    std::lock_guard guard{mtx_};
    term_ = {};
    term_.report.prior = job.found.exit;
    term_.report.prior_holder = job.found.holder_id;
    term_.report.due_us = job.info.due_us;
    term_.window = job.window;
    term_.control = job.control;
  }
  process::child_spec spec;
  spec.argv = settings_.argv;
  spec.label = settings_.work_id;
  spec.store = settings_.nested_store();
  spec.inherits_input = true;
  spec.output = process::output_mode::inherit;
  spec.terminal = terminal_.for_child();
  spec.notes_interrupts
    = terminal_.exists() && std::ranges::count(ignored_signals_, SIGINT) == 0;
  spec.ignored_signals = ignored_signals_;
  // The last command gets our copies too, so that it can close a pipe.
  spec.passed
    = settings_.repeats() || is_earlier ? passed_ : std::move(passed_);
  spec.stop_signal = settings_.stop_signal;
  spec.spares_children = settings_.spares_children;
  if (!settings_.stop_command.empty())
    spec.stop_command = {"/bin/sh", "-c", settings_.stop_command};
  set_limits(spec, settings_.ttl, settings_.grace);
  if (settings_.is_election && !settings_.quiet && isatty(STDERR_FILENO) != 0)
    print_diagnostic(formatted("leading {} (token {})",
                               internal::printable(settings_.work_id),
                               job.tok.number()));
  if (is_earlier && !settings_.quiet)
    print_diagnostic(earlier_run_notice(settings_.work_id,
                                        internal::to_time(job.info.due_us)));
  return spec;
}

void leased_command::on_start(process::child_id child) {
  std::lock_guard guard{mtx_};
  // The command may have ended before this callback runs.
  if (term_.report.child)
    return;
  term_.child = child;
  for (auto signal : term_.deferred_signals)
    children_.signal(child, signal);
  if (stop_signal_ != 0)
    stop_child();
}

// -- signals ------------------------------------------------------------------

bool leased_command::forward(int signal, bool may_defer) {
  std::lock_guard guard{mtx_};
  if (term_.child)
    children_.signal(*term_.child, signal);
  else if (may_defer && term_.window)
    term_.deferred_signals.push_back(signal);
  if (term_.child && !may_defer && signal != SIGTSTP && signal != SIGTTIN)
    term_.report.was_signalled = true;
  return term_.child.has_value();
}

void leased_command::ask_to_stop(int signal, bool is_from_terminal) {
  std::lock_guard guard{mtx_};
  stop_signal_ = signal;
  has_grace_ = !is_from_terminal;
  if (term_.child)
    stop_child();
}

void leased_command::stop_child() {
  term_.control->request_stop(release_reason::stop);
  if (has_grace_)
    children_.stop(*term_.child, "stop", stop_signal_);
  else
    children_.interrupt(*term_.child);
}

// -- end ----------------------------------------------------------------------

void leased_command::reclaim_terminal(const child_exit& how) {
  if (!terminal_.ended(how.how == child_exit::kind::exited && !how.killed))
    return;
  // Recognize Ctrl-C and Ctrl-\ by the exit code, because a command that is a
  // shell reports the signal that ended its own child that way.
  auto code = process::shell_exit_code(how);
  std::lock_guard guard{mtx_};
  term_.report.had_terminal = true;
  term_.report.stopped = code == 128 + SIGINT || code == 128 + SIGQUIT;
}

void leased_command::on_exit(const child_exit& how) {
  reclaim_terminal(how);
  std::lock_guard guard{mtx_};
  term_.child.reset();
  term_.report.child = how;
  term_.report.lost = term_.window && !term_.window->held();
}

work_result leased_command::collect_result(const child_exit& how) {
  config::command rules;
  rules.retired_codes = settings_.retired_codes;
  rules.completed_codes = settings_.completed_codes;
  auto result = result_of(how, rules);
  if (std::lock_guard guard{mtx_}; result.exit == exit_mode::finished)
    term_.report.is_complete = true;
  // The verdict on a run does not apply to a lock, which is never a success.
  else if (settings_.is_lock() && result.code == ec::none && how.stop_requested
           && (stop_signal_ != 0 || how.is_interrupted))
    result.code = ec::cancelled;
  if (!state_out_ || how.how != child_exit::kind::exited)
    return result;
  if (auto code = state_out_->read(result.state)) {
    auto reason = file_error("--state-out", settings_.state_out, code);
    if (result.code == ec::none || result.code == ec::retire)
      return failed(reason);
    print_diagnostic(reason);
  }
  return result;
}

std::string leased_command::file_error(const char* option,
                                       const std::string& path, int code) {
  std::lock_guard guard{mtx_};
  term_.report.io_failed = true;
  return formatted("{} {}: {}", option, path, std::strerror(code));
}

void leased_command::on_lease_lost(std::string reason) {
  std::lock_guard guard{mtx_};
  term_.why_lost = std::move(reason);
}

term_report leased_command::end_term(const run_report& run) {
  std::lock_guard guard{mtx_};
  auto ended = std::exchange(term_, {});
  auto& x = ended.report;
  x.code = run.code;
  x.also = run.also;
  x.detail = run.detail;
  x.is_earlier = run.then != internal::sequel::none;
  if (x.child || x.code == ec::none) {
    x.number = run.tok.number();
    x.recorded = run.recorded;
  }
  auto is_loss = x.code == ec::fenced || x.code == ec::lease_window_exhausted;
  if (x.code == ec::cancelled)
    x.gave_up = stop_signal_ == 0 && x.child && x.child->is_interrupted
                  ? SIGINT
                  : stop_signal_.load();
  if (!x.child) {
    x.lost = is_loss;
    return x;
  }
  // The supervisor stops a command shortly before its lease runs out, so a
  // stopped command suggests a lost lease. For `lock`, and after a signal, only
  // a stop for that reason counts, even if the release fails.
  auto was_cut_off
    = settings_.is_lock() || stop_signal_ != 0 || x.child->is_interrupted
        ? x.child->is_cut_off
        : x.child->stop_requested || x.child->killed;
  x.lost = x.code != ec::none && !x.obeyed_wish() && !x.timed_out()
           && (x.lost || was_cut_off || is_loss || x.code == ec::lease_expired);
  // Prefer the explanation from `on_lease_lost`, unless the store has rejected
  // our token: `run.detail` then names the new holder.
  if (x.lost && x.code != ec::fenced && !ended.why_lost.empty())
    x.detail = ended.why_lost;
  return x;
}

} // namespace leasehold::app
