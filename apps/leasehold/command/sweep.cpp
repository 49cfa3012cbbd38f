// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/rules.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/records.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <unistd.h>

namespace leasehold::app {

namespace {

struct sweep_options {
  std::string older;
  bool include_expired = false;
  bool dry_run = false;
};

int show_swept(const globals& flags, const backend::store_source& source,
               const backend::sweep_query& sweep) {
  backend::list_query query{.limit = backend::history_page_rows,
                            .with_details = true};
  std::vector<backend::row> rows;
  auto take = [&](backend::listing& page) {
    hide_reserved(page.rows, {});
    backend::record rec;
    for (auto& x : page.rows) {
      rec.exit = x.exit;
      rec.expires_us = x.expires_us;
      rec.updated_us = x.updated_us;
      if (is_swept(x.work_id, rec, sweep, page.now_us))
        rows.push_back(std::move(x));
    }
    return true;
  };
  auto got = list_pages(*source.open(), query, take, {.with_entities = true});
  require_ok(source, got);
  got.rows = std::move(rows);
  if (flags.output == "name") {
    for (auto& x : got.rows)
      print(as_name(x.work_id) + '\n');
  } else if (wants_document(flags)) {
    print_document(flags, {{"deleted", got.rows.size()}, {"dry_run", true}});
  } else {
    print_records(flags, got.rows, got.now_us);
    if (!flags.quiet)
      tell(fmt::format("{} would be deleted from {}", got.rows.size(),
                       source.display()));
  }
  return exit_code::ok;
}

/// Repeats a sweep that times out, for as long as it makes progress.
backend::sweep_result sweep_all(const globals& flags,
                                const backend::store_source& source,
                                const backend::sweep_query& query) {
  constexpr int max_stalls = 3;
  auto session = source.open();
  auto shows_progress = !flags.quiet && isatty(STDERR_FILENO) != 0;
  std::uint64_t deleted = 0;
  for (auto stalls = 0;;) {
    auto got = session->sweep(query);
    deleted += got.deleted;
    stalls = got.deleted > 0 ? 0 : stalls + 1;
    auto done = !is_outage(got.code) || deleted == 0 || stalls == max_stalls;
    if (shows_progress && (!done || deleted > got.deleted))
      fmt::print(stderr, "\r\x1b[K{}",
                 done ? ""
                      : fmt::format("leasehold: {} deleted so far", deleted));
    if (!done)
      continue;
    got.deleted = deleted;
    return got;
  }
}

int sweep(const globals& flags, const sweep_options& options) {
  auto retention = parse_duration(options.older);
  if (!retention || *retention <= duration{0})
    fail(exit_code::usage,
         fmt::format("--older {}: expected {}, above 0",
                     options.older.empty() ? "\"\"" : options.older,
                     duration_hint));
  auto source = choose_store(flags);
  const backend::sweep_query query{*retention, options.include_expired};
  if (options.dry_run)
    return show_swept(flags, source, query);
  auto what = fmt::format(
    "sweeping {} will delete leases that have been retired{} for more than {}",
    source.display(), options.include_expired ? " or lapsed" : "",
    options.older);
  confirm(flags, what);
  auto got = sweep_all(flags, source, query);
  if (got.code != ec::none) {
    if (got.deleted > 0)
      complain(
        fmt::format("{} leases were deleted before the error", got.deleted));
    return report(source, got.code, got.also, got.detail);
  }
  if (wants_document(flags))
    print_document(flags, {{"deleted", got.deleted}, {"dry_run", false}});
  else if (!flags.quiet)
    tell(fmt::format("{} lease{} deleted from {}", got.deleted,
                     got.deleted == 1 ? "" : "s", source.display()));
  return exit_code::ok;
}

} // namespace

void add_sweep(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("sweep", "Delete old records of retired work");
  cmd->footer(
    "Examples:\n"
    "  leasehold sweep --older 30d --dry-run\n"
    "  leasehold sweep --older 30d --yes\n\n"
    "Held leases are never deleted, and entities only if they have retired.\n"
    "Once swept, a retired work ID looks new to its next holder.");
  auto& options = set_action(*cmd, flags, run, sweep);
  cmd
    ->add_option("--older", options.older,
                 "Only records unchanged for this long, such as 30d")
    ->required();
  cmd->add_flag("--include-expired", options.include_expired,
                "Also delete lapsed leases and their checkpoints");
  cmd->add_flag("--dry-run", options.dry_run,
                "Show what would be deleted and change nothing");
}

} // namespace leasehold::app
