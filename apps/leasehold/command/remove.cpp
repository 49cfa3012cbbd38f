// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/support/format.hpp"

namespace leasehold::app {

namespace {

int remove_units(const globals& flags, const fleet::removal_request& options) {
  auto request = options;
  // An unset shell variable must not select all work.
  if (request.work_ids.empty() && request.prefix.empty()
      && request.pool.empty())
    fail(exit_code::usage, "missing WORK; usage: leasehold remove WORK..., or "
                           "leasehold remove --prefix PREFIX or --pool NAME");
  for (auto& id : request.work_ids)
    require_unit(id);
  require_text("--prefix", request.prefix);
  require_text("--pool", request.pool);
  require_text("--reason", request.reason);
  request.by = operator_name();
  auto source = choose_lease_store(flags, "remove");
  auto done = nlohmann::ordered_json::array();
  auto refused = done;
  int result = exit_code::ok;
  int changed = 0;
  auto tells = !wants_document(flags) && !flags.quiet;
  for (auto& x :
       require_value(source, fleet::declare_removed(*source.open(), request))) {
    if (x.code != ec::none) {
      if (result == exit_code::ok)
        result = x.code == ec::lease_held ? exit_code::not_acquired
                                          : exit_code::usage;
      print_diagnostic(x.detail);
      refused.push_back({{"work_id", x.work_id}, {"why", x.detail}});
      continue;
    }
    done.push_back({{"work_id", x.work_id}, {"changed", x.is_changed}});
    changed += x.is_changed ? 1 : 0;
    if (tells && (x.is_changed || !request.work_ids.empty()))
      print_stderr(internal::printable(x.work_id)
                   + (x.is_changed ? " is recorded as removed"
                                   : " is not expected to run anyway"));
  }
  if (tells && request.work_ids.empty())
    print_stderr(formatted(
      "{} recorded as removed; units that a member lists stay", changed));
  if (wants_document(flags))
    print_document(flags, {{"units", done}, {"refused", refused}});
  return result;
}

} // namespace

void add_remove(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("remove",
                                 "Record that units were taken off their list");
  cmd->footer(R"(Examples:
  leasehold remove tenant-7 --reason "contract ended"
  leasehold remove --pool import-2026

Members record that themselves. Use this if none could: the whole pool is gone,
or cron no longer starts the job. Then check expects no more runs, until a
member lists the unit or it runs again. Nothing is deleted; for that, see forget
and sweep.

Exits 64 for a unit that a member lists, and 75 while it is running. --prefix
and --pool pass over the units that a member lists.)");
  auto& request = set_action(*cmd, flags, run, remove_units);
  auto* work = cmd->add_option("work", request.work_ids, "The work IDs");
  cmd->add_option("--prefix", request.prefix, "All units with this prefix")
    ->excludes(work);
  cmd->add_option("--pool", request.pool, "All units that this pool had last")
    ->excludes(work);
  cmd->add_option("--reason", request.reason, "Why; shown in the history");
}

} // namespace leasehold::app
