// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/store/readers.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/text/warnings.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::app {

namespace {

struct show_options {
  std::string work_id;
  bool whole_state = false;
  bool hide_state = false;
};

void print_details(const backend::row& x, const fleet::unit_report& unit,
                   const fleet::alarm_record& alarm, bool all, const canvas& on,
                   const fleet::view& view) {
  auto now_us = view.now_us;
  auto line = [](std::string_view name, std::string_view value) {
    print(formatted("{:<17}{}\n", name, value));
  };
  auto ago = [&](std::int64_t when) {
    // Lock tables do not record times.
    if (when == 0)
      return std::string{"-"};
    return formatted("{} ({})", internal::rfc3339(when),
                     time_ago(when, now_us));
  };
  line("work", shown_id(x.work_id));
  line("state", to_text(state_cell(state_of(unit, now_us), on), on));
  if (internal::is_trouble(unit.condition))
    line("problem", on_one_line(condition_text(unit, view)));
  if (unit.has_warning())
    line("warning", on_one_line(warning_text(unit, view)));
  auto is_running = !unit.runs.empty() && unit.runs.front().ended_us == 0;
  if (auto* run = is_running ? &unit.runs.front() : trouble_run(unit);
      run != nullptr && run->note.due_us != 0)
    line(is_running ? "running for" : "failed for",
         internal::due_text(run->note.due_us));
  if (auto times = schedule_of(view, unit.pool); !times.empty())
    line("schedule", on_one_line(times));
  if (auto wait = wait_of(view, unit.pool); !wait.empty())
    line("its pool", on_one_line(wait));
  if (unit.standing.failures != 0)
    line("failures", formatted("{} in a row", unit.standing.failures));
  if (unit.standing.owed_us != 0 && unit.due_us != 0)
    line("due", internal::rfc3339(unit.due_us));
  if (unit.shard || unit.progress)
    line(unit.shard ? "entities" : "progress", activity_text(unit));
  if (!alarm.times.empty()) {
    auto at_us = alarm.times.front();
    line("alarm",
         at_us <= now_us
           ? ago(at_us)
           : formatted("{} (in {})", internal::rfc3339(at_us),
                       internal::approximate(duration{at_us - now_us})));
    if (alarm.failures != 0)
      line("  failures", formatted("{} in a row since {}", alarm.failures,
                                   ago(alarm.due_us)));
    if (!alarm.error.empty())
      line("  last error", on_one_line(alarm.error));
  }
  auto* ended = ended_run(unit);
  const auto& readers = unit.readers;
  const std::string role
    = internal::is_shared_holder(x.holder_id) ? "reader" : "holder";
  line(x.exit == exit_mode::none ? "holder" : "last holder",
       !readers.empty()   ? "shared by " + counted(readers.size(), role)
       : ended != nullptr ? shown_id(ended->holder_id)
                          : shown_id(x.holder_id));
  for (const auto& holder_id : readers)
    line("  " + role, shown_id(holder_id));
  if (!x.details.contact.empty())
    line("contact", shown_id(x.details.contact));
  line("token", std::to_string(x.number));
  line("left", left_of(x, now_us));
  line("acquired", ago(x.acquired_us));
  line("updated", ago(x.updated_us));
  line("exit",
       ended == nullptr ? "-" : to_text(ending_cell(ended->ending, on), on));
  if (auto why = ended == nullptr ? "" : why_text(*ended); !why.empty())
    line("exit reason", on_one_line(why));
  if (ended != nullptr && !ended->note.output.empty())
    print(quoted_lines(ended->note.output) + '\n');
  if (x.details.success_ended_us != 0)
    line("last success", ago(x.details.success_ended_us));
  for (auto* wish : {pause_of(view, x.work_id), handover_of(view, x.work_id)}) {
    if (wish == nullptr)
      continue;
    line(to_string(wish->kind), "by " + on_one_line(wish->by));
    line("  reason", wish->reason.empty() ? "-" : on_one_line(wish->reason));
    line("  since", ago(wish->since_us));
    if (wish->kind == fleet::wish_kind::pause) {
      line("  until", wish->until_us == 0 ? "it is resumed"
                                          : internal::rfc3339(wish->until_us));
      line("  applies to", paused_text(*wish));
    }
  }
  line("previous exit", to_text(previous_ending_cell(unit, on), on));
  line("previous holder",
       x.previous_holder_id.empty() ? "-" : shown_holder(x.previous_holder_id));
  line("checkpoint", x.state_bytes ? formatted("{} bytes", *x.state_bytes)
                                   : std::string{"none"});
  if (x.state) {
    auto shown = internal::utf8_prefix(*x.state, all ? x.state->size() : 200);
    print(formatted("\n{}{}\n", on_one_line(shown),
                    shown.size() < x.state->size() ? " ... (--state shows all)"
                                                   : ""));
  }
}

int show_lease(const globals& flags, const show_options& options) {
  auto found = find_lease(flags, options.work_id, !options.hide_state, true);
  warn_about(flags, found.source, found.got);
  auto& x = found.lease();
  auto view = try_view(found.source, *found.session);
  view.now_us = found.got.now_us;
  auto unit = internal::unit_reporter{view}.judge(x, view.now_us);
  name_readers(*found.session, unit);
  auto own = list_alarm(*found.session, x.work_id);
  require_ok(found.source, own);
  auto alarm = own.rows.empty() || x.exit == exit_mode::retired
                 ? fleet::alarm_record{}
                 : fleet::decode_alarm(own.rows.front().state);
  if (wants_document(flags)) {
    auto document = to_object(unit, view);
    if (has_readers(unit))
      document["readers"] = unit.readers;
    if (!alarm.times.empty())
      document["alarm"] = {{"at", internal::rfc3339(alarm.times.front())},
                           {"failures", alarm.failures},
                           {"error", text_or_null(alarm.error)}};
    document["state_base64"] = base64_or_null(x.state);
    print_document(flags, document);
  } else if (flags.output == "name") {
    print(as_name(x.work_id) + '\n');
  } else {
    print_details(x, unit, alarm, options.whole_state, canvas_of(flags), view);
  }
  return exit_code::ok;
}

} // namespace

void add_show(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("show", "Show one lease in full");
  cmd->footer(R"(Example:
  leasehold show shard-7 -c leasehold.yaml

Prints the first 200 bytes of the checkpoint by default. Exits 1 if there is
no such lease. TYPE:ID, such as customer:17, shows that entity and its next
alarm, unless a unit has this work ID.)");
  auto& options = set_action(*cmd, flags, run, show_lease);
  cmd->add_option("work", options.work_id, "The work ID")->required();
  auto* state = cmd->add_flag("--state", options.whole_state,
                              "Print the whole checkpoint");
  cmd
    ->add_flag("--hide-state", options.hide_state,
               "Do not print the checkpoint")
    ->excludes(state);
}

} // namespace leasehold::app
