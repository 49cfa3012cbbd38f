// SPDX-License-Identifier: Apache-2.0
//
// `trigger` and `reset`.
#include "leasehold/backend/calls.hpp"
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/runs.hpp"

namespace leasehold::app {

namespace {

struct trigger_options {
  fleet::trigger_request request;
  std::string start_within = "30s";
};

int exit_code_after(const fleet::triggered_unit& x) {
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
  // An unset shell variable must not select all work.
  if (request.work_ids.empty() && request.prefix.empty())
    fail(exit_code::usage,
         formatted("missing WORK; usage: leasehold {0} WORK..., or leasehold "
                   "{0} --prefix PREFIX",
                   verb));
  for (auto& id : request.work_ids)
    require_unit(id);
  require_text("--prefix", request.prefix);
  require_text("--reason", request.reason);
  request.by = operator_name();
  return choose_lease_store(flags, verb);
}

nlohmann::ordered_json unit_document(const fleet::triggered_unit& x) {
  return {{"work_id", x.work_id},
          {"holder_id", x.holder_id},
          {"token", x.number},
          {"was_running", x.was_running},
          {"due_at", time_or_null(x.note.due_us)},
          {"ending", to_string(x.ending)},
          {"why", text_or_null(x.note.detail)},
          {"stderr", text_or_null(x.note.output)}};
}

nlohmann::ordered_json unit_document(const fleet::reset_unit& x) {
  return {{"work_id", x.work_id},
          {"changed", x.is_changed},
          {"failures", x.failures}};
}

void tell_result(const fleet::triggered_unit& x,
                 const fleet::trigger_request& request) {
  print_stderr(formatted(
    "{} {} on {}{}{}", internal::printable(x.work_id),
    x.was_running ? "was running already" : "started",
    internal::printable(x.holder_id),
    x.number == 0 ? "" : formatted(" (token {})", x.number),
    x.note.due_us == 0 ? "" : ", for " + internal::due_text(x.note.due_us)));
  if (x.note.discarded_us != 0)
    print_stderr("it discarded the unfinished checkpoint of "
                 + internal::due_text(x.note.discarded_us));
  auto& why = x.note.detail;
  auto has_attempts_left = x.ending == run_ending::failed && x.note.standing
                           && x.note.standing->attempts != 0
                           && !x.note.standing->has_given_up;
  if (request.wait)
    print_stderr(ending_text(x.ending)
                 + (why.empty() ? "" : ": " + on_one_line(why))
                 + (has_attempts_left ? "; its pool will try again" : ""));
  if (request.wait && !x.note.output.empty())
    print_stderr(quoted_lines(x.note.output));
}

void tell_result(const fleet::reset_unit& x,
                 const fleet::reset_request& request) {
  if (x.is_changed || request.prefix.empty())
    print_stderr(
      internal::printable(x.work_id)
      + (x.is_changed ? " is reset, and runs when it is due or triggered"
         : request.retired
           ? " is not retired, and has no failures to clear"
           : " has no failures to clear; to end a retirement, add --retired"));
}

/// Prints the result for each unit. Returns the exit code for the first unit
/// that was refused, or 0 if none was.
template <class Request, class Unit>
int print_results(const globals& flags, const Request& request,
                  const std::vector<Unit>& units) {
  auto is_single = request.work_ids.size() == 1;
  auto done = nlohmann::ordered_json::array();
  auto refused = done;
  int result = exit_code::ok;
  for (auto& x : units) {
    if (x.code == ec::none) {
      done.push_back(unit_document(x));
      if (!wants_document(flags) && !flags.quiet)
        tell_result(x, request);
      continue;
    }
    if (result == exit_code::ok)
      result = x.code == ec::paused             ? exit_code::paused
               : x.code == ec::invalid_argument ? exit_code::usage
               : x.code == ec::not_due          ? exit_code::refused
                                                : exit_code::not_acquired;
    if (is_single)
      fail(result, x.detail);
    print_diagnostic(x.detail);
    refused.push_back({{"work_id", x.work_id}, {"why", x.detail}});
  }
  if (wants_document(flags))
    print_document(flags, is_single ? done.front()
                                    : nlohmann::ordered_json{
                                      {"units", done}, {"refused", refused}});
  return result;
}

template <class Request>
void add_unit_choice(CLI::App& cmd, Request& request) {
  auto* work = cmd.add_option("work", request.work_ids, "The work IDs");
  cmd.add_option("--prefix", request.prefix, "All units with this prefix")
    ->excludes(work);
}

int trigger_units(const globals& flags, const trigger_options& options) {
  auto request = options.request;
  request.timeout = duration_flag("--start-within", options.start_within,
                                  std::chrono::seconds{1});
  auto source = sign_and_open(flags, request, "trigger");
  auto store = source.open();
  // The URL may be wrong, so this first wait is announced.
  if (request.wait)
    require_ok(source,
               prepare_within(request.timeout,
                              restart_allowance(source, request.timeout),
                              flags.quiet, [&] {
                                return internal::result_of<backend::failure>(
                                  store->list(fleet::view_query()));
                              }));
  catch_interrupts();
  auto answer = fleet::trigger(*store, request, wait_unless_interrupted);
  if (answer.matches(ec::cancelled))
    fail(interrupted_exit, "interrupted; a run that has started goes on");
  auto got = require_value(source, std::move(answer));
  auto code = print_results(flags, request, got.units);
  for (auto& x : got.units)
    if (request.wait && code == exit_code::ok)
      code = exit_code_after(x);
  if (request.wait && got.units.size() > 1 && !wants_document(flags)
      && !flags.quiet)
    print_stderr(
      formatted("{} of {} units succeeded",
                std::ranges::count_if(
                  got.units, [](auto& x) { return is_success(x.ending); }),
                got.units.size()));
  return code;
}

int reset_units(const globals& flags, const fleet::reset_request& options) {
  auto request = options;
  auto source = sign_and_open(flags, request, "reset");
  auto store = source.open();
  refuse_entity(source, *store, request.prefix, entity_verb::reset, true);
  for (auto& id : request.work_ids)
    refuse_entity(source, *store, id, entity_verb::reset);
  auto got = require_value(source, fleet::reset(*store, request));
  auto code = print_results(flags, request, got.units);
  if (!request.prefix.empty() && !wants_document(flags) && !flags.quiet)
    print_stderr(formatted(
      "reset {} of {} units",
      std::ranges::count(got.units, true, &fleet::reset_unit::is_changed),
      got.units.size()));
  return code;
}

} // namespace

void add_trigger(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("trigger", "Have a pool run units now");
  cmd->footer(R"(Examples:
  leasehold trigger nightly -c leasehold.yaml
  leasehold trigger nightly --wait --reason "input repaired"
  leasehold trigger nightly --due 2027-03-01 --wait
  leasehold trigger --prefix tenant-

A member runs it with the pool's command, user and environment. That ends a
backoff or a quarantine, and leaves the schedule as it is. If the unit is
running already, no second run starts. For an entity, write TYPE:ID or --prefix
TYPE: to have failing alarms tried now.

Exits 0 once it has started, 75 if no member started it in time, 80 if it is
paused, and 77 if it has succeeded for the time in --due and --again is not set.
With --wait: 0 for a success, the command's exit code or 128 + signal for a
failure, 124 after a timeout, 79 if its holder crashed, and 80 or 81 if it was
stopped. Of several units, the first that did not start decides, or else the
first without a success.)");
  auto& options = set_action(*cmd, flags, run, trigger_units);
  auto& request = options.request;
  add_unit_choice(*cmd, request);
  cmd->add_flag("--wait", request.wait, "Wait for the end of the run");
  auto* due = cmd->add_option(
    "--due", request.due,
    "Run it for this past due time, such as 2027-03-01T02:00:00Z; a date means "
    "the due time of that day");
  cmd
    ->add_flag("--discard", request.discards,
               "Discard the unfinished checkpoint of another due time")
    ->needs(due);
  cmd
    ->add_flag("--again", request.again,
               "Run that time even if it has succeeded, is forgotten, or its "
               "checkpoint was discarded")
    ->needs(due);
  cmd
    ->add_option("--start-within", options.start_within,
                 "Withdraw the request if no member starts it in this time")
    ->capture_default_str();
  cmd->add_option("--reason", request.reason,
                  "Why; shown in the members' logs");
}

void add_reset(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("reset", "Clear the failures of units");
  cmd->footer(R"(Examples:
  leasehold reset tenant-7 --reason "password renewed"
  leasehold reset --prefix tenant-
  leasehold reset migration --retired

Ends a backoff or a quarantine; the unit runs when it is due. To run it now, use
trigger. Also forgets due times that were run early because a clock was ahead,
rebuilds a damaged list of due times from the history, and ends check's warning
of a discarded checkpoint. The checkpoint stays. Exits 75 while the unit is
running.)");
  auto& request = set_action(*cmd, flags, run, reset_units);
  add_unit_choice(*cmd, request);
  cmd->add_option("--reason", request.reason, "Why; shown in the history");
  cmd->add_flag("--retired", request.retired,
                "Also let retired work start again");
}

} // namespace leasehold::app
