// SPDX-License-Identifier: Apache-2.0
//
// `pause` and `resume`.
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/fleet_actor/namesakes.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/table.hpp"

#include <algorithm>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

struct pause_options {
  fleet::pause_request request;
  bool is_prefix = false;
  bool all = false;
  std::string period;
  std::string finish;
  std::string wait = "60s";
};

struct resume_options {
  fleet::resume_request request;
  bool is_exact = false;
  bool all = false;
};

/// Fails on an empty prefix without --all, so that an unset shell variable does
/// not select all work.
void require_prefix(std::string_view verb, const std::string& prefix,
                    bool all) {
  if (prefix.empty() && !all)
    fail(exit_code::usage,
         formatted("missing NAME; usage: leasehold {0} NAME, or for all "
                   "work: leasehold {0} --all",
                   verb));
  if (!prefix.empty())
    require_unit(prefix);
}

std::string resume_command(const globals& flags, const std::string& prefix) {
  return formatted("leasehold resume{} {}{}", store_flags(flags),
                   prefix.starts_with('-') ? "-- " : "",
                   prefix.empty() ? "--all" : shell_word(as_name(prefix)));
}

void print_running(const globals& flags, const fleet::pause_report& got) {
  if (wants_document(flags)) {
    auto running = nlohmann::ordered_json::array();
    for (auto& x : got.running)
      running.push_back({{"work_id", x.work_id},
                         {"holder_id", x.holder_id},
                         {"is_member", x.is_member}});
    print_document(flags, {{"pause", to_object(got.written)},
                           {"stopped", got.stopped},
                           {"running", std::move(running)}});
  } else if (flags.output == "name") {
    for (auto& x : got.running)
      print(as_name(x.work_id) + '\n');
  } else if (!got.running.empty()) {
    text_rows lines{{"STILL RUNNING", "HOLDER", "OBEYS"}};
    for (auto& x : got.running)
      lines.push_back({shown_id(x.work_id), shown_id(x.holder_id),
                       x.is_member ? "yes" : "unknown"});
    print_table(lines, !flags.no_headers);
  }
}

void explain_pause(const globals& flags, const fleet::pause_report& got) {
  auto& prefix = got.written.subject;
  print_stderr(wish_text(got.written));
  if (prefix.ends_with('*'))
    print_stderr(
      "* is no wildcard here; the prefix alone matches all that follows it");
  if (got.written.stop)
    print_stderr(formatted("{} stopped, {} still running", got.stopped,
                           got.running.size()));
  else if (!got.running.empty())
    print_stderr("running work continues to its end; add --stop to stop it");
  if (!std::ranges::all_of(got.running, &fleet::running_unit::is_member))
    print_stderr(
      "unknown: not a pool. run, lead, lock, elections, Python and C obey; "
      "plain C++ leases and locks do not");
  print_stderr("end the pause with: " + resume_command(flags, prefix));
}

/// Fails unless a name without --exact or --prefix can only mean one unit.
void require_plain_name(const globals& flags,
                        const backend::store_source& source,
                        backend::store& store, const pause_options& options) {
  const auto& name = options.request.prefix;
  auto others = store_flags(flags) + (options.request.stop ? " --stop" : "");
  for (const auto& [flag, value] : {std::pair{" --for ", options.period},
                                    {" --finish ", options.finish},
                                    {" --reason ", options.request.reason}})
    others += value.empty() ? "" : flag + shell_word(value);
  auto got = require_value(source, fleet::read_namesakes(store, name));
  auto line = [&](std::string_view flag) {
    return formatted("leasehold pause{} {} {}{}", others, flag,
                     name.starts_with('-') ? "-- " : "",
                     shell_word(as_name(name)));
  };
  if (got.longer.empty()
      && (got.is_known || internal::is_alphanumeric(name.back())
          || static_cast<unsigned char>(name.back()) > 127))
    return;
  fail(exit_code::usage,
       formatted("{}, so nothing is paused; choose one:\n"
                 "  {}  # only this name\n"
                 "  {}  # all names that begin with it",
                 got.longer.empty()
                   ? formatted("no unit is named {}, which looks like a prefix",
                               internal::printable(name))
                   : formatted("{} also begins the name of {}",
                               internal::printable(name),
                               internal::printable(got.longer)),
                 line("--exact"), line("--prefix")));
}

int pause_work(const globals& flags, const pause_options& options) {
  auto request = options.request;
  require_prefix("pause", request.prefix, options.all);
  require_text("--reason", request.reason);
  request.by = operator_name();
  request.timeout = duration_flag("--wait", options.wait, 1ms);
  if (!options.finish.empty())
    request.finish = duration_flag("--finish", options.finish, 1ms);
  if (!options.period.empty())
    request.period = duration_flag("--for", options.period, 1s);
  auto source = choose_lease_store(flags, "pause");
  auto store = source.open();
  refuse_entity(source, *store, request.prefix, entity_verb::pause,
                !request.is_exact);
  if (!request.is_exact && !options.is_prefix && !options.all) {
    require_plain_name(flags, source, *store, options);
    request.is_exact = true;
  }
  catch_interrupts();
  auto answer = fleet::pause(*store, request, wait_unless_interrupted);
  if (answer.matches(ec::cancelled))
    fail(interrupted_exit, "interrupted; to end the pause too: "
                             + resume_command(flags, request.prefix));
  auto got = require_value(source, std::move(answer));
  print_running(flags, got);
  if (!flags.quiet && !wants_document(flags))
    explain_pause(flags, got);
  return (request.stop || request.finish > 0s) && !got.running.empty()
           ? exit_code::no
           : exit_code::ok;
}

void reject_drained_holder(const globals& flags, const fleet::view& all,
                           const std::string& prefix) {
  for (auto& x : all.wishes)
    if (x.kind == fleet::wish_kind::drain && x.subject == prefix)
      fail(exit_code::usage,
           formatted("{} is a drained holder, not a paused prefix; use: "
                     "leasehold resume{} --holder {}",
                     internal::printable(prefix), store_flags(flags),
                     shell_word(as_name(prefix))));
}

int resume_work(const globals& flags, const resume_options& options) {
  auto& [prefix, holder] = options.request;
  require_text("--holder", holder);
  if (holder.empty())
    require_prefix("resume", prefix, options.all);
  auto source = choose_lease_store(flags, "resume");
  auto store = source.open();
  auto got = require_value(source, options.is_exact
                                     ? fleet::resume_exactly(*store, prefix)
                                     : fleet::resume(*store, options.request));
  if (!prefix.empty() && got.withdrawn.empty())
    reject_drained_holder(flags, try_view(source, *store), prefix);
  if (wants_document(flags)) {
    print_document(flags, {{"withdrawn", to_json(got.withdrawn)},
                           {"remaining", to_json(got.remaining)}});
  } else if (!flags.quiet) {
    auto what = [&options](const fleet::wish& x) {
      const auto& drained = options.request.holder_id;
      return drained.empty() ? "pause of " + paused_text(x)
                             : "drain of " + internal::printable(drained);
    };
    if (got.withdrawn.empty())
      print_stderr("there was no "
                   + what({.subject = prefix, .is_exact = !options.all}));
    for (auto& x : got.withdrawn)
      print_stderr("ended the " + what(x));
    for (auto& x : got.remaining)
      print_stderr(formatted("{}\n  end that with: {}", wish_text(x),
                             resume_command(flags, x.subject)));
  }
  // Repeating `resume` is harmless. But it fails if it has withdrawn nothing
  // and another pause remains in force.
  return holder.empty() && got.withdrawn.empty() && !got.remaining.empty()
           ? exit_code::no
           : exit_code::ok;
}

} // namespace

void add_pause(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("pause", "Keep all processes from starting some work");
  cmd->footer(R"(Examples:
  leasehold pause orders --finish 10m
  leasehold pause --prefix shard- --for 2h --reason "database migration"
  leasehold pause --all --stop

Pools, elections, run, lead and lock obey a pause, even if they start later.
Work that is still running is listed. With --stop or --finish, that makes pause
exit 1. A second pause of the same name or prefix replaces the first. A name
that begins the names of other units needs --exact or --prefix.)");
  auto& options = set_action(*cmd, flags, run, pause_work);
  auto& request = options.request;
  auto* prefix
    = cmd->add_option("name", request.prefix, "The work ID to pause");
  cmd->add_flag("--all", options.all, "Pause all work")->excludes(prefix);
  cmd
    ->add_flag("--prefix", options.is_prefix,
               "Pause all work IDs that begin with the name")
    ->needs(prefix);
  cmd
    ->add_flag("--exact", request.is_exact,
               "Pause only this work ID, even if it begins others")
    ->needs(prefix)
    ->excludes("--prefix");
  cmd->add_option("--finish", options.finish,
                  "Wait up to this long for running work to end by itself; "
                  "--stop then stops the rest");
  cmd->add_option("--for", options.period,
                  "End the pause after this long (default: at resume)");
  cmd->add_option("--reason", request.reason,
                  "Why; shown wherever the pause is");
  auto* stop
    = cmd->add_flag("--stop", request.stop,
                    "Also stop running work, with its usual grace period");
  cmd->add_option("--wait", options.wait, "How long to wait for it to stop")
    ->capture_default_str()
    ->needs(stop);
}

void add_resume(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("resume", "End a pause, or the drain of a holder");
  cmd->footer(R"(Examples:
  leasehold resume shard-
  leasehold resume --holder node-b

Ends the pause of exactly this name or prefix, and lists other pauses that apply
to the same work. Exits 1 if there are only such others.)");
  auto& options = set_action(*cmd, flags, run, resume_work);
  auto* prefix = cmd->add_option("name", options.request.prefix,
                                 "The prefix or work ID that was paused");
  cmd
    ->add_flag("--exact", options.is_exact,
               "Undo only the pause of this one work ID")
    ->needs(prefix);
  cmd->add_flag("--prefix")
    ->description("Accepted as in pause; it changes nothing")
    ->needs(prefix)
    ->excludes("--exact");
  auto* all
    = cmd->add_flag("--all", options.all, "Undo pause --all")->excludes(prefix);
  cmd
    ->add_option("--holder", options.request.holder_id,
                 "Let this holder take work again after handover --from")
    ->excludes(prefix)
    ->excludes(all);
}

} // namespace leasehold::app
