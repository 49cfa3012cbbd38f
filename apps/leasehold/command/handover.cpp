// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/table.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;
using fleet::handover_result;

struct handover_options {
  fleet::handover_request request;
  std::string finish;
  std::string wait = "60s";
  std::string drain = "1h";
};

using holder_set = std::set<std::string>;

/// Returns the members that were running at `time`, and have reported since.
holder_set members_alive_since(const backend::store_source& source,
                               backend::store& from,
                               std::chrono::steady_clock::time_point time) {
  auto all = try_view(source, from);
  auto age = std::chrono::steady_clock::now() - time;
  auto time_us = all.now_us - std::chrono::floor<duration>(age).count();
  holder_set result;
  for (auto& x : all.members)
    if (x.started_us <= time_us && x.updated_us > time_us)
      result.insert(x.holder_id);
  return result;
}

/// Returns why the handover of the unit `x` has not gone as requested, or an
/// empty string if it has. `alive` names the holders known to be running.
std::string_view handover_problem(const fleet::handed_unit& x,
                                  const fleet::handover_request& request,
                                  const holder_set& alive) {
  if (x.result == handover_result::lapsed && alive.contains(x.from))
    return "the holder was running, but the lease lapsed: its work may not "
           "have stopped, or it may have been cut off; see its log. The next "
           "holder resumes from the last checkpoint";
  switch (x.result) {
    case handover_result::moved:
      return request.to.empty() || x.to == request.to
               ? ""
               : "taken by another holder than --to; check that one's work "
                 "list and max-held";
    case handover_result::not_held:
      return request.from.empty() ? "not held, so there is nothing to hand "
                                    "over; see leasehold list"
                                  : "";
    case handover_result::no_successor:
      return "released, but no other holder took over; start another process, "
             "or check max-held and pauses with leasehold members";
    case handover_result::ignored:
      return "the holder is alive but has not let go; if the work is slow to "
             "stop, use a longer --wait";
    case handover_result::silent:
      return "the holder has neither released nor renewed the lease; if it is "
             "dead or its work hangs, wait for the lease to lapse or use "
             "leasehold break";
    case handover_result::lapsed:
      return "the lease lapsed, so the holder is dead or cut off, or its work "
             "hangs; the next one resumes from the last checkpoint";
    default:
      return "";
  }
}

void print_handover(const globals& flags, const fleet::handover_report& got) {
  using nlohmann::ordered_json;
  auto units = ordered_json::array();
  text_rows lines{{"WORK", "RESULT", "FROM", "TO", "TOOK"}};
  for (auto& x : got.units) {
    auto moved = x.result == handover_result::moved;
    if (wants_document(flags))
      units.push_back(
        {{"work_id", x.work_id},
         {"result", to_string(x.result)},
         {"from", text_or_null(x.from)},
         {"to", text_or_null(x.to)},
         {"took_seconds", moved ? ordered_json(to_seconds(x.took)) : nullptr}});
    else if (flags.output != "name")
      lines.push_back({shown_id(x.work_id), to_string(x.result),
                       x.from.empty() ? "-" : shown_id(x.from),
                       x.to.empty() ? "-" : shown_id(x.to),
                       moved ? short_time(x.took) : "-"});
    else if (moved)
      print(as_name(x.work_id) + '\n');
  }
  if (wants_document(flags))
    print_document(flags, {{"units", std::move(units)}});
  else if (flags.output != "name" && !got.units.empty())
    print_table(lines, !flags.no_headers);
}

/// Prints one line for each kind of problem, and returns the exit code.
int judge_handover(const fleet::handover_report& got,
                   const fleet::handover_request& request,
                   const holder_set& alive) {
  std::map<std::string_view, std::vector<std::string_view>> problems;
  for (auto& x : got.units)
    if (auto why = handover_problem(x, request, alive); !why.empty())
      problems[why].emplace_back(x.work_id);
  for (auto& [why, ids] : problems)
    print_diagnostic(formatted(
      "{}{}: {}", internal::printable(ids.front()),
      ids.size() > 1 ? formatted(" and {} more", ids.size() - 1) : "", why));
  return problems.empty() ? exit_code::ok : exit_code::no;
}

fleet::handover_request checked_handover(const handover_options& options) {
  auto request = options.request;
  if (request.work_ids.empty() && request.from.empty())
    fail(exit_code::usage, "missing WORK; usage: leasehold handover WORK..., "
                           "or: leasehold handover --from HOLDER");
  for (auto& id : request.work_ids)
    require_unit(id);
  require_text("--from", request.from);
  require_text("--to", request.to);
  require_text("--reason", request.reason);
  request.by = operator_name();
  request.timeout = duration_flag("--wait", options.wait, 1s);
  request.drain = duration_flag("--for", options.drain, 1s);
  if (!options.finish.empty())
    request.finish = duration_flag("--finish", options.finish, 1ms);
  return request;
}

int hand_over_work(const globals& flags, const handover_options& options) {
  auto request = checked_handover(options);
  auto source = choose_lease_store(flags, "handover");
  catch_interrupts();
  auto session = source.open();
  for (auto& id : request.work_ids)
    refuse_entity(source, *session, id, entity_verb::handover);
  if (!request.from.empty() && request.finish == 0s && !flags.quiet
      && !wants_document(flags)
      && std::ranges::any_of(try_view(source, *session).members, [&](auto& x) {
           return x.holder_id == request.from && x.schedule_id != 0
                  && x.held != 0;
         }))
    print_stderr("scheduled runs without a checkpoint may first run to their "
                 "end; --finish limits that wait");
  auto began = std::chrono::steady_clock::now();
  auto answer = fleet::hand_over(*session, request, wait_unless_interrupted);
  auto code = interrupted_exit;
  if (answer.matches(ec::cancelled)) {
    print_diagnostic(
      "interrupted; work that was already asked to stop still does");
  } else {
    auto got = require_value(source, std::move(answer));
    print_handover(flags, got);
    holder_set alive;
    if (std::ranges::count(got.units, handover_result::lapsed,
                           &fleet::handed_unit::result)
        > 0)
      alive = members_alive_since(source, *session, began);
    code = judge_handover(got, request, alive);
  }
  if (request.from.empty() || flags.quiet || wants_document(flags))
    return code;
  for (auto& x : try_view(source, *session).wishes)
    if (x.kind == fleet::wish_kind::drain && x.subject == request.from)
      print_stderr(
        formatted("{} leaves its work to others for {}, or until it restarts\n"
                  "  end that with: leasehold resume --holder {}{}",
                  internal::printable(x.subject),
                  internal::format_duration(request.drain),
                  shell_word(as_name(x.subject)), store_flags(flags)));
  return code;
}

} // namespace

void add_handover(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("handover", "Move running work to other holders");
  cmd->footer(R"(Examples:
  leasehold handover shard-7 --to node-c
  leasehold handover --from node-b --reason "kernel update"

The work gets its usual stop signal and grace period, and the successor resumes
from its last checkpoint. handover returns once the successors hold the leases,
or says why they do not and exits 1. For a dead holder, use break.

A scheduled run without a checkpoint would begin again, so --from waits for its
end. --finish limits that wait.)");
  auto& options = set_action(*cmd, flags, run, hand_over_work);
  auto& request = options.request;
  auto* work = cmd->add_option("work", request.work_ids, "The work IDs");
  auto* from = cmd
                 ->add_option("--from", request.from,
                              "Move all work of this holder, and drain it: its "
                              "pools then take only what nobody else does")
                 ->excludes(work);
  cmd->add_option("--to", request.to, "Give this holder a head start of 5s");
  cmd->add_option("--reason", request.reason,
                  "Why; shown in the holders' logs");
  cmd->add_option("--finish", options.finish,
                  "First wait up to this long for the runs to end by "
                  "themselves; meanwhile --from starts nothing");
  cmd->add_option("--wait", options.wait, "How long the work may take to stop")
    ->capture_default_str();
  cmd
    ->add_option("--for", options.drain,
                 "How long the drain lasts, unless the holder restarts")
    ->capture_default_str()
    ->needs(from);
}

} // namespace leasehold::app
