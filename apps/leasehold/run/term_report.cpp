// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/term_report.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/done.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app {

namespace {

using exit_kind = process::child_exit::kind;

/// Returns the value of the field `cause` in the line for `--report`.
std::string cause_of(const term_report& x) {
  if (x.lost)
    return "lost";
  if (x.timed_out())
    return "timed_out";
  if (x.obeyed_wish() || x.code == ec::not_due)
    return to_string(x.code);
  if (x.was_cut_short())
    return "stopped";
  if (x.gave_up != 0 && !x.child)
    return "gave_up";
  if (x.io_failed)
    return "state_file";
  if (x.child)
    switch (x.child->how) {
      case exit_kind::not_started:
        return "not_started";
      case exit_kind::signalled:
        return "signalled";
      default:
        if (x.code == ec::work_failed && !x.child->cut_process.empty())
          return "left_over";
        return x.child->code == 0 && x.code != ec::none ? "store" : "exited";
    }
  if (x.code == ec::none)
    return "already_retired";
  if (x.code == ec::invalid_argument)
    return "refused";
  return x.number == 0 && x.code == ec::lease_held ? "held" : "store";
}

std::string loss_message(const term_report& x, const process::child_exit& end,
                         const std::string& work) {
  // If the lease was lost after the command had ended, the message must not
  // suggest that the command was interrupted.
  auto effect
    = end.stop_requested || end.killed || end.how == exit_kind::not_started
        ? "the command was stopped"
        : formatted("the command had already exited with {}",
                    process::shell_exit_code(end));
  auto why = x.detail.empty() ? std::string{explain(x.code)} : x.detail;
  if (x.recorded != exit_mode::none)
    return formatted("the lease on {} (token {}) was about to expire: {}; "
                     "{}, and the lease was released",
                     work, x.number, why, effect);
  return formatted("the lease on {} (token {}) is lost: {}; {}", work, x.number,
                   why, effect);
}

/// Prints the message for an outcome that is not an error. `--quiet` suppresses
/// these messages.
void print_notice(const term_report& x, const run_settings& settings) {
  auto cause = cause_of(x);
  auto work = internal::printable(settings.work_id);
  auto argument = shell_word(as_name(settings.work_id));
  auto wait = settings.wait_limit().value_or(duration{0});
  auto has_waited = wait > duration{0};
  if (cause == "held")
    print_diagnostic(formatted(
      "{}\n  wait {} with --wait {}, or inspect it with: leasehold {} {}{}",
      x.detail, has_waited ? "longer" : "for it",
      internal::format_duration(has_waited ? wait * 2
                                           : std::chrono::minutes{1}),
      settings.spec.places() == 0 ? "show" : "list", argument,
      settings.store_flags));
  else if (cause == "already_retired")
    print_diagnostic(formatted(
      "{} is retired; to run it again: leasehold reset {} --retired{}", work,
      argument, settings.store_flags));
  else if (settings.repeats() && !x.stopped && x.child)
    print_diagnostic(
      formatted("{} (token {}): {}; standing by again{}", work, x.number,
                x.detail.empty() ? "the command finished" : x.detail,
                // A Ctrl-C that the command has handled never reached us, so
                // tell the user how to quit.
                x.had_terminal ? " (press Ctrl-C now to quit)" : ""));
  else if (x.obeyed_wish() && x.child)
    print_diagnostic(x.detail + "; the command was stopped");
  else if (cause == "stopped" && !settings.is_lock())
    print_diagnostic(work
                     + " was stopped, so the command's exit code 0 is no "
                       "success; if it exits with 0 only when its work is "
                       "done, add --completed-exit 0");
  else if (cause == "paused" || cause == "not_due")
    print_diagnostic(x.detail);
}

/// Later output, or its absence, would not explain the exit code of the call.
void print_earlier_failure(const term_report& x, const run_settings& settings) {
  auto text
    = formatted("{} has failed for {}", internal::printable(settings.work_id),
                internal::night_name(internal::to_time(x.due_us)));
  if (settings.request.missed == fleet::missed_mode::all)
    text += "; later times wait until it succeeds, or until: leasehold cancel "
            + shell_word(as_name(settings.work_id)) + settings.store_flags;
  print_diagnostic(text);
}

bool lacked_resources(const process::child_exit& x) {
  return x.how == process::child_exit::kind::not_started
         && process::may_start_later(x);
}

} // namespace

int exit_code_of(const term_report& x, int held_exit) {
  if (x.lost)
    return exit_code::lost;
  if (x.timed_out())
    return exit_code::timed_out;
  if (x.child && !x.obeyed_wish() && !x.is_complete)
    if (auto code = process::shell_exit_code(*x.child); code != 0)
      return lacked_resources(*x.child) ? exit_code::shortage : code;
  if (x.gave_up != 0)
    return 128 + x.gave_up;
  if (x.io_failed)
    return exit_code::io_failed;
  if (x.number == 0 && x.code == ec::lease_held)
    return held_exit;
  return exit_code_of(x.code, x.also);
}

bool should_repeat(const term_report& x, const run_settings& settings) {
  if (!settings.is_election || x.stopped)
    return false;
  if (!x.child)
    // The command was never started. Another attempt makes sense only after a
    // lost lease or an outage.
    return x.lost || (x.number == 0 && is_outage(x.code));
  return !settings.has_one_term && x.recorded != exit_mode::retired
         && (x.lost || process::may_start_later(*x.child));
}

std::string earlier_run_notice(const std::string& work_id,
                               internal::store_time due) {
  return formatted("{} first runs for {}", internal::printable(work_id),
                   internal::night_name(due));
}

void print_outcome(const term_report& x, const run_settings& settings,
                   const backend::store_source& source) {
  auto cause = cause_of(x);
  auto work = internal::printable(settings.work_id);
  if (cause == "lost" && x.child) {
    print_diagnostic(loss_message(x, *x.child, work));
  } else if (cause == "lost") {
    print_diagnostic(
      formatted("the lease on {} is lost: {}; the command was not started",
                work, x.detail));
  } else if (x.child && !x.child->detail.empty()) {
    print_diagnostic(x.child->detail);
  } else if (cause == "timed_out") {
    print_diagnostic(work + " was stopped: " + x.detail);
  } else if (cause == "state_file" || cause == "left_over" || cause == "refused"
             || x.also == ec::already_locked) {
    print_diagnostic(x.detail);
  } else if (cause == "store") {
    if (x.child && x.recorded == exit_mode::none)
      print_diagnostic(
        formatted("the command has ended with 0; only the release of {} "
                  "(token {}) failed{}",
                  work, x.number,
                  settings.state_out.empty()
                    ? ""
                    : ", so the --state-out file may not have been stored"));
    report(source, internal::to_failure(x));
  } else if (!settings.quiet) {
    print_notice(x, settings);
  }
  if (x.is_earlier && x.code == ec::work_failed && !x.stopped && !x.lost)
    print_earlier_failure(x, settings);
}

std::string to_json_line(const term_report& x, const run_settings& settings,
                         int exit_code) {
  nlohmann::ordered_json line;
  line["work_id"] = settings.work_id;
  line["holder_id"] = settings.holder;
  line["token"] = x.number != 0 ? nlohmann::ordered_json(x.number) : nullptr;
  line["due_at"] = time_or_null(x.due_us);
  line["cause"] = cause_of(x);
  line["exit_code"] = exit_code;
  auto code_if = [&x](exit_kind how) {
    return x.child && x.child->how == how
             ? nlohmann::ordered_json(x.child->code)
             : nullptr;
  };
  line["child_exit_code"] = code_if(exit_kind::exited);
  line["child_signal"] = code_if(exit_kind::signalled);
  line["prior_exit"] = to_string(x.prior);
  line["prior_holder"] = x.prior_holder;
  line["recorded_exit"] = to_string(x.recorded);
  line["error"] = to_string(x.code);
  line["detail"] = x.detail;
  run_record run{.began_us = x.began_us,
                 .ended_us = x.began_us + x.took.count()};
  line.update(
    make_object([&run](document_writer& out) { write_times(out, &run, 0); }));
  // Valid JSON on one line, whatever bytes a message contains.
  return to_json_text(line, -1) + '\n';
}

} // namespace leasehold::app
