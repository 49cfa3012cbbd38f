// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/history_text.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/transfer/moving_store.hpp"
#include "leasehold/vacuum/record_sweep.hpp"

#include <unistd.h>

#include <cstdio>

namespace leasehold::app {

namespace {

struct sweep_options {
  std::string older;
  bool include_expired = false;
  bool dry_run = false;
  std::string prefix;
  bool takes_all = false;
};

int show_swept(const globals& flags, const backend::store_source& source,
               fleet::sweep_plan plan) {
  backend::listing got;
  plan.on_found = [&got](backend::row&& x, std::int64_t now_us) {
    x.state.reset();
    if (x.history)
      x.history = std::string{internal::first_lines(*x.history, 2)};
    got.rows.push_back(std::move(x));
    got.now_us = now_us;
  };
  require_ok(source, fleet::sweep_records(*source.open(), std::move(plan)));
  if (flags.output == "name") {
    for (auto& x : got.rows)
      print(as_name(x.work_id) + '\n');
  } else if (wants_document(flags)) {
    print_document(flags, {{"deleted", got.rows.size()}, {"dry_run", true}});
  } else {
    print_records(flags, got.rows, got.now_us);
    if (!flags.quiet)
      print_stderr(formatted("{} would be deleted from {}", got.rows.size(),
                             source.display()));
  }
  return exit_code::ok;
}

/// Repeats a sweep that times out, for as long as it makes progress.
backend::sweep_result sweep_all(const globals& flags, backend::store& from,
                                const backend::sweep_query& query) {
  constexpr int max_stalls = 3;
  auto shows_progress = !flags.quiet && isatty(STDERR_FILENO) != 0;
  std::uint64_t deleted = 0;
  for (auto stalls = 0;;) {
    auto got = from.sweep(query);
    deleted += got.deleted;
    stalls = got.deleted > 0 ? 0 : stalls + 1;
    auto done = !is_outage(got.code) || deleted == 0 || stalls == max_stalls;
    if (shows_progress && (!done || deleted > got.deleted))
      std::fprintf(
        stderr, "\r\x1b[K%s",
        done ? "" : formatted("leasehold: {} deleted so far", deleted).c_str());
    if (!done)
      continue;
    got.deleted = deleted;
    return got;
  }
}

int sweep(const globals& flags, const sweep_options& options) {
  auto retention = internal::parse_duration(options.older);
  if (!retention || *retention <= duration{0})
    fail(exit_code::usage,
         formatted("--older {}: expected {}, above 0",
                   options.older.empty() ? "\"\"" : options.older,
                   internal::duration_hint));
  auto& prefix = options.prefix;
  require_text("--prefix", prefix);
  fleet::sweep_plan plan{.query = {*retention, options.include_expired},
                         .prefix = prefix,
                         .replaces_store_sweep
                         = options.dry_run || !prefix.empty(),
                         .dry_run = options.dry_run};
  if (options.takes_all) {
    if (auto checked = fleet::check_sweep_prefix(prefix); !checked)
      fail(exit_code::usage,
           formatted("--all with --prefix {} {}", internal::printable(prefix),
                     checked.error().detail));
    plan.all_under = {prefix};
  }
  auto source = choose_store(flags);
  if (!prefix.empty())
    require_leases(source, "sweep --prefix");
  if (options.dry_run)
    return show_swept(flags, source, std::move(plan));
  if (auto why = options.takes_all ? seal_warning(source) : ""; !why.empty())
    return report(source, {ec::store_failed, ec::none, why});
  auto under = prefix.empty() ? "" : " under " + internal::printable(prefix);
  confirm(flags,
          options.takes_all
            ? formatted("sweeping {} will delete leases{} that have not "
                        "changed for more than {}, with their checkpoints",
                        source.display(), under, options.older)
            : formatted("sweeping {} will delete leases{} that have been "
                        "retired{} for more than {}",
                        source.display(), under,
                        options.include_expired ? " or lapsed" : "",
                        options.older));
  auto session = source.open();
  backend::sweep_result got;
  if (!plan.replaces_store_sweep)
    got = sweep_all(flags, *session, plan.query);
  if (auto before = got.deleted;
      got.code == ec::none && has_fencing_tokens(source)) {
    got = fleet::sweep_records(*session, std::move(plan));
    got.deleted += before;
  }
  if (got.code != ec::none) {
    if (got.deleted > 0)
      print_diagnostic(
        formatted("{} leases were deleted before the error", got.deleted));
    return report(source, internal::to_failure(got));
  }
  print_result(flags, {{"deleted", got.deleted}, {"dry_run", false}},
               formatted("{} deleted from {}", counted(got.deleted, "lease"),
                         source.display()));
  return exit_code::ok;
}

} // namespace

void add_sweep(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("sweep", "Delete old records");
  cmd->footer(
    "Examples:\n"
    "  leasehold sweep --older 30d --dry-run\n"
    "  leasehold sweep --older 30d --yes\n"
    "  leasehold sweep --older 30d --prefix upload- --all --dry-run\n\n"
    "Deletes retired work, and leasehold's own records that are empty. --all\n"
    "takes any work under a prefix, except units of pools that are not "
    "removed.\n"
    "Held leases are never deleted, and entities only if they have retired.\n"
    "Once swept, a work ID looks new to its next holder.");
  auto& options = set_action(*cmd, flags, run, sweep);
  cmd
    ->add_option("--older", options.older,
                 "Only records unchanged for this long, such as 30d")
    ->required();
  cmd->add_flag("--include-expired", options.include_expired,
                "Also delete lapsed leases and their checkpoints");
  auto* prefix = cmd->add_option("--prefix", options.prefix,
                                 "Only work IDs with this prefix");
  cmd
    ->add_flag("--all", options.takes_all,
               "Delete them and their checkpoints whatever their exit")
    ->needs(prefix);
  cmd->add_flag("--dry-run", options.dry_run,
                "Show what would be deleted and change nothing");
}

} // namespace leasehold::app
