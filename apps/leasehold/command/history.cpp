// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/runs.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

namespace leasehold::app {

namespace {

// How many runs a table of several units shows, unless --limit is given.
constexpr std::size_t default_shown_runs = 50;

struct history_options {
  std::string work_id;
  std::string prefix;
  std::string holder;
  std::string since;
  /// The value of --limit. It is signed because, for an unsigned type, some
  /// versions of CLI11 would read -1 as the largest value, and others would
  /// not.
  std::optional<std::int64_t> limit;
  bool only_failed = false;
};

/// Keeps the newest runs that the options select.
class run_collector {
public:
  run_collector(const history_options& options, std::size_t limit)
    : options_(options), limit_(limit) {
    if (!options.since.empty())
      since_ = duration_flag("--since", options.since, duration{1000});
  }

  void take(backend::listing& page) {
    for (auto& x : page.rows) {
      lacks_history = lacks_history || !x.history;
      for (auto& run : runs_of(x, page.now_us))
        if (is_wanted(run, page.now_us)) {
          runs_.push_back({x.work_id, std::move(run)});
          ++total;
        }
    }
    if (limit_ != 0 && runs_.size() / 2 > limit_)
      finish();
  }

  const std::vector<unit_run>& finish() {
    auto is_one_unit = !options_.work_id.empty();
    // The runs of a single unit are already in order. Sorting them by time
    // would be wrong if the clock was set back.
    if (!is_one_unit)
      std::ranges::stable_sort(runs_, std::greater{}, [](const unit_run& x) {
        return std::tie(x.run.began_us, x.run.number);
      });
    if (limit_ != 0 && runs_.size() > limit_)
      runs_.resize(limit_);
    return runs_;
  }

  std::size_t total = 0;
  bool lacks_history = false;

private:
  bool is_wanted(const run_record& x, std::int64_t now_us) const {
    return (!options_.only_failed || is_failure(x.ending))
           && (options_.holder.empty() || x.holder_id == options_.holder)
           && (x.ended_us == 0 || now_us - x.ended_us <= since_.count());
  }

  const history_options& options_;
  std::size_t limit_;
  duration since_ = internal::max_duration;
  std::vector<unit_run> runs_;
};

void print_runs(const globals& flags, const std::vector<unit_run>& runs,
                std::int64_t now_us, bool with_work) {
  if (flags.output == "name") {
    for (auto& x : runs)
      print(as_name(x.work_id) + '\n');
  } else if (wants_document(flags)) {
    list_printer out{flags.output, "runs"};
    for (auto& x : runs)
      out.add(x.work_id, x.run, now_us);
    out.finish();
  } else if (!runs.empty()) {
    auto on = canvas_of(flags);
    if (flags.output == "wide")
      on.width = 0;
    print(runs_table(runs, now_us, with_work, !flags.no_headers, on));
    // Show the error output of only the newest run of each unit, since retries
    // tend to print the same. The wide format shows it for all runs.
    std::set<std::string_view> shown;
    for (auto& [work_id, run] : runs)
      if (!run.note.output.empty() && !flags.no_headers
          && (shown.insert(work_id).second || flags.output == "wide"))
        print(formatted("\nThe end of standard error of {} (token {}):\n{}\n",
                        shown_id(work_id), run.number,
                        quoted_lines(run.note.output)));
  }
}

int show_history(const globals& flags, const history_options& options) {
  auto is_table = !wants_document(flags) && flags.output != "name";
  auto is_one_unit = !options.work_id.empty();
  run_collector found{options,
                      static_cast<std::size_t>(options.limit.value_or(
                        is_table && !is_one_unit ? default_shown_runs : 0))};
  if (is_one_unit)
    require_work_id(options.work_id);
  auto source = choose_lease_store(flags, "history");
  auto query = fleet::overview_query(options.prefix);
  auto session = source.open();
  query.work_id = options.work_id;
  query.with_state = query.only_small_states = false;
  auto take = [&](backend::listing& page) {
    hide_reserved(page.rows, options.prefix);
    found.take(page);
    return true;
  };
  auto got = is_one_unit
               ? list_work_or_entity(*session, query)
               : list_pages(*session, query, take, {.fits_histories = true});
  warn_of_search_path(source, got);
  // A missing table is no error here: it only means that nothing has run.
  if (got.also != ec::schema_missing) {
    require_ok(source, got);
    warn_about(flags, source, got);
  }
  if (is_one_unit && got.rows.empty()) {
    auto why = awaited_text(source, *session, options.work_id);
    if (why.empty())
      why = "it never ran, or its record was deleted\n  for all work that "
            "starts with it: leasehold history --prefix "
            + shell_word(as_name(options.work_id)) + store_flags(flags);
    fail(exit_code::no, formatted("{} has no history in {}; {}",
                                  internal::printable(options.work_id),
                                  source.display(), why));
  }
  found.take(got);
  auto& runs = found.finish();
  print_runs(flags, runs, got.now_us, !is_one_unit);
  if (flags.quiet)
    return exit_code::ok;
  if (found.lacks_history)
    print_diagnostic(source,
                     "it keeps no history, so only the last run of a unit is "
                     "known; run leasehold schema apply");
  if (is_table && runs.empty())
    print_stderr("no runs");
  if (is_table && runs.size() < found.total)
    print_stderr(formatted("the newest {} of {} runs; --limit 0 shows all",
                           runs.size(), found.total));
  return exit_code::ok;
}

} // namespace

void add_history(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("history", "List the last runs, and how they ended");
  cmd->footer(R"(Examples:
  leasehold history nightly -c leasehold.yaml
  leasehold history --failed --since 24h
  leasehold history --prefix shard- -o json | jq

Newest first. The store keeps the last 10 runs of each unit, and its last
failure; ?history=N in the store's URL changes that. -o wide cuts nothing.
Exits 1 if WORK has no record.

crashed: the lease lapsed, and its holder was never heard of again. lost: it
lapsed, and its holder lived to report that. broken: by leasehold break. No work
ran for the lines gave_up, skipped, reset, scheduled, removed, cancelled and
corrected.)");
  auto& options = set_action(*cmd, flags, run, show_history);
  auto* work = cmd->add_option("work", options.work_id,
                               "The work ID (default: all work)");
  cmd->add_option("--prefix", options.prefix, "Only work IDs with this prefix")
    ->excludes(work);
  cmd->add_flag("--failed", options.only_failed,
                "Only runs that failed, crashed, or were quarantined, lost or "
                "broken");
  cmd->add_option("--since", options.since,
                  "Only runs that had not ended this long ago, such as 24h");
  cmd->add_option("--holder", options.holder, "Only this holder's runs");
  cmd->add_option("-n,--limit", options.limit,
                  "At most this many runs; 0 for all (default: 50 in a table "
                  "of several units)");
}

} // namespace leasehold::app
