// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/support/format.hpp"

namespace leasehold::app {

namespace {

struct cancel_options {
  fleet::cancel_request request;
  std::string wait = "60s";
};

void tell_cancelled(const std::string& work_id,
                    const fleet::cancel_report& got) {
  auto due = got.due_us == 0 ? "" : " due at " + internal::due_text(got.due_us);
  print_stderr(
    got.holder_id.empty()
      ? formatted("cancelled the run of {}{}; it is not tried again",
                  internal::printable(work_id), due)
      : formatted("stopped the run of {}{} on {}; it is not tried again",
                  internal::printable(work_id), due,
                  internal::printable(got.holder_id)));
}

int cancel_unit(const globals& flags, const cancel_options& options) {
  auto request = options.request;
  require_unit(request.work_id);
  require_text("--reason", request.reason);
  request.by = operator_name();
  request.timeout
    = duration_flag("--wait", options.wait, std::chrono::seconds{1});
  auto source = choose_lease_store(flags, "cancel");
  auto store = source.open();
  refuse_entity(source, *store, request.work_id, entity_verb::pause);
  catch_interrupts();
  auto answer = fleet::cancel_run(*store, request, wait_unless_interrupted);
  if (answer.matches(ec::cancelled))
    fail(interrupted_exit, "interrupted; nothing is cancelled, and a run that "
                           "was stopped resumes");
  if (answer.why().code == ec::lease_held)
    fail(exit_code::not_acquired, answer.why().detail);
  auto got = require_value(source, std::move(answer));
  if (wants_document(flags))
    print_document(flags, {{"work_id", request.work_id},
                           {"changed", got.is_changed},
                           {"due_at", time_or_null(got.due_us)},
                           {"holder_id", text_or_null(got.holder_id)}});
  else if (!got.is_changed)
    print_diagnostic(
      formatted("{} has no run to cancel, or it has just ended by "
                "itself; see: {}",
                internal::printable(request.work_id),
                unit_command("history", request.work_id)));
  else if (!flags.quiet)
    tell_cancelled(request.work_id, got);
  return got.is_changed ? exit_code::ok : exit_code::no;
}

} // namespace

void add_cancel(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("cancel", "Stop a scheduled run, and do not retry it");
  cmd->footer(R"(Example:
  leasehold cancel nightly --reason "wrong input"

Stops the current run with its usual grace period, or ends its retries. Its due
time is given up without on-failure, and the next one runs as usual. The
checkpoint stays, so trigger or run --due can finish the run later.

This is for pools with a schedule or only-triggered, and for work that runs with
--every. Other work would start again, so use pause. Exits 1 if there is no run
to cancel, and 75 if the run has not stopped in time.)");
  auto& options = set_action(*cmd, flags, run, cancel_unit);
  cmd->add_option("work", options.request.work_id, "The work ID")->required();
  cmd->add_option("--reason", options.request.reason,
                  "Why; shown in the history");
  cmd->add_option("--wait", options.wait, "How long to wait for it to stop")
    ->capture_default_str();
}

} // namespace leasehold::app
