// SPDX-License-Identifier: Apache-2.0
//
// `trigger` and `reset`.
#include "leasehold/command/command.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/worker/holder.hpp"

#include <fmt/format.h>

namespace leasehold::app {

namespace {

struct trigger_options {
  fleet::trigger_request request;
  std::string start_within = "30s";
};

int exit_code_after(const fleet::trigger_report& x) {
  switch (x.ending) {
    case run_ending::succeeded:
    case run_ending::retired:
      return exit_code::ok;
    case run_ending::failed:
    case run_ending::quarantined:
      if (x.note.is_overdue)
        return exit_code::timed_out;
      return x.note.signal != 0
               ? 128 + x.note.signal
               : std::clamp(x.note.exit_code.value_or(0), 1, 255);
    case run_ending::paused:
      return exit_code::paused;
    case run_ending::handed_over:
    case run_ending::stopped:
      return exit_code::handed_over;
    default:
      return exit_code::lost;
  }
}

template <class Request>
backend::store_source sign_and_open(const globals& flags, Request& request,
                                    std::string_view verb) {
  require_unit(request.work_id);
  require_text("--reason", request.reason);
  request.by = operator_name();
  auto source = choose_store(flags);
  require_leases(source, verb);
  return source;
}

int trigger_unit(const globals& flags, const trigger_options& options) {
  auto request = options.request;
  request.timeout = duration_flag("--start-within", options.start_within,
                                  std::chrono::seconds{1}, max_duration);
  auto source = sign_and_open(flags, request, "trigger");
  catch_interrupts();
  auto answer
    = fleet::trigger(*source.open(), request, wait_unless_interrupted);
  if (answer.matches(ec::cancelled))
    fail(interrupted_exit, "interrupted; a run that has started goes on");
  if (answer.matches(ec::paused))
    fail(exit_code::paused, answer.why().detail);
  if (answer.why().also == ec::not_delivered)
    fail(exit_code::not_acquired, answer.why().detail);
  auto got = require_value(source, std::move(answer));
  auto& why = got.note.detail;
  if (wants_document(flags)) {
    print_document(flags, {{"work_id", request.work_id},
                           {"holder_id", got.holder_id},
                           {"token", got.number},
                           {"was_running", got.was_running},
                           {"ending", to_string(got.ending)},
                           {"why", text_or_null(why)},
                           {"stderr", text_or_null(got.note.output)}});
  } else if (!flags.quiet) {
    tell(fmt::format("{} {} on {} (token {})", printable(request.work_id),
                     got.was_running ? "was running already" : "started",
                     printable(got.holder_id), got.number));
    if (request.wait)
      tell(ending_text(got.ending)
           + (why.empty() ? "" : ": " + on_one_line(why)));
    if (request.wait && !got.note.output.empty())
      tell(quoted_lines(got.note.output));
  }
  return request.wait ? exit_code_after(got) : exit_code::ok;
}

int reset_unit(const globals& flags, const fleet::reset_request& options) {
  auto request = options;
  auto source = sign_and_open(flags, request, "reset");
  auto answer = fleet::reset(*source.open(), request);
  if (answer.matches(ec::lease_held))
    fail(exit_code::not_acquired, answer.why().detail);
  auto got = require_value(source, std::move(answer));
  if (wants_document(flags))
    print_document(flags, {{"work_id", request.work_id},
                           {"changed", got.is_changed},
                           {"failures", got.failures}});
  else if (!flags.quiet)
    tell(printable(request.work_id)
         + (got.is_changed ? " is reset, and runs when it is due"
                           : " has no failures to clear"));
  return exit_code::ok;
}

} // namespace

void add_trigger(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("trigger", "Have a pool run a unit now");
  cmd->footer(R"(Examples:
  leasehold trigger nightly -c leasehold.yaml
  leasehold trigger nightly --wait --reason "input repaired"

A member runs it with the pool's command, user and environment. That ends a
backoff or a quarantine, and leaves the schedule as it is. If the unit is
running already, no second run starts.

Exits 0 once it has started, 75 if no member started it in time, and 80 if it is
paused. With --wait: 0 for a success, the command's exit code or 128 + signal
for a failure, 124 after a timeout, 79 if its holder crashed, and 80 or 81 if it
was stopped.)");
  auto& options = set_action(*cmd, flags, run, trigger_unit);
  auto& request = options.request;
  cmd->add_option("work", request.work_id, "The work ID")->required();
  cmd->add_flag("--wait", request.wait, "Wait for the end of the run");
  cmd
    ->add_option("--start-within", options.start_within,
                 "Withdraw the request if no member starts it in this time")
    ->capture_default_str();
  cmd->add_option("--reason", request.reason,
                  "Why; shown in the members' logs");
}

void add_reset(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("reset", "Clear the failures of a unit");
  cmd->footer(R"(Example:
  leasehold reset tenant-7 --reason "password renewed"

Ends a backoff or a quarantine; the unit runs when it is due. To run it now, use
trigger. Also forgets due times that were run early because the store's clock
was ahead. The checkpoint stays. Exits 75 while the unit is running.)");
  auto& request = set_action(*cmd, flags, run, reset_unit);
  cmd->add_option("work", request.work_id, "The work ID")->required();
  cmd->add_option("--reason", request.reason, "Why; shown in the history");
}

} // namespace leasehold::app
