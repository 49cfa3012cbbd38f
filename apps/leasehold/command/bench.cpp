// SPDX-License-Identifier: Apache-2.0
#include "leasehold/bench/load.hpp"
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/table.hpp"

#include <algorithm>
#include <vector>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t most_leases = 10'000'000;

struct bench_options {
  std::vector<std::string> operations;
  std::string span = "5s";
  load_options load;
};

/// Fails if an existing record has the prefix.
void check_prefix(const backend::store_source& source,
                  const std::string& prefix) {
  // Numbers are appended to it.
  require_work_id(prefix + std::string(20, '0'));
  backend::list_query query;
  query.prefix = prefix;
  query.limit = 1;
  auto got = source.open()->list(query);
  require_ok(source, got);
  if (!got.rows.empty())
    fail(exit_code::refused,
         formatted("{} already contains {}, which bench must not touch; "
                   "choose another --prefix or omit it",
                   source.display(),
                   internal::printable(got.rows.front().work_id)));
}

std::vector<load_kind> kinds_of(const std::vector<std::string>& operations) {
  std::vector<load_kind> result;
  auto wanted = [&](std::string_view name) {
    return operations.empty() || std::ranges::count(operations, name) > 0;
  };
  if (wanted("acquire") || wanted("release"))
    result.push_back(load_kind::cycle);
  if (wanted("renew"))
    result.push_back(load_kind::renew);
  if (wanted("checkpoint"))
    result.push_back(load_kind::checkpoint);
  if (wanted("handoff"))
    result.push_back(load_kind::handoff);
  return result;
}

/// `part` is a fraction from 0 to 1.
duration percentile(const load_figures& x, double part) {
  if (x.took.empty())
    return duration{0};
  auto last = static_cast<double>(x.took.size() - 1);
  return x.took[static_cast<std::size_t>(last * part)];
}

double rate(const load_figures& x) {
  return x.seconds > 0 ? static_cast<double>(x.took.size()) / x.seconds : 0;
}

nlohmann::ordered_json figures_json(const load_figures& x) {
  auto seconds = [&](double part) -> nlohmann::ordered_json {
    if (x.took.empty())
      return nullptr;
    return to_seconds(percentile(x, part));
  };
  return {{"operation", x.operation},    {"calls", x.took.size()},
          {"failed", x.failed},          {"per_second", rate(x)},
          {"p50_seconds", seconds(0.5)}, {"p99_seconds", seconds(0.99)},
          {"max_seconds", seconds(1)},   {"measured_seconds", x.seconds},
          {"cpu_seconds", x.cpu_seconds}};
}

void print_figures(const std::vector<load_figures>& all,
                   const backend::store_source& source,
                   const load_options& load, const globals& flags) {
  if (wants_document(flags)) {
    auto list = nlohmann::ordered_json::array();
    for (auto& x : all)
      list.push_back(figures_json(x));
    print_document(flags, {{"store", source.display()},
                           {"callers", load.callers},
                           {"batch", load.batch},
                           {"leases", load.leases},
                           {"state_bytes", load.state_bytes},
                           {"operations", std::move(list)}});
    return;
  }
  text_rows lines{{"OPERATION", "PER SECOND", "P50", "P99", "MAX", "FAILED"}};
  auto time = [](duration x) {
    return formatted("{:.2f} ms", static_cast<double>(x.count()) / 1000);
  };
  for (auto& x : all)
    lines.push_back({x.operation, formatted("{:.0f}", rate(x)),
                     time(percentile(x, 0.5)), time(percentile(x, 0.99)),
                     time(percentile(x, 1)), std::to_string(x.failed)});
  print_table(lines, !flags.no_headers);
}

int bench(const globals& flags, const bench_options& options) {
  auto span = duration_flag("--for", options.span, 10ms, 1h);
  auto source = choose_store(flags);
  auto load = options.load;
  load.span = span;
  load.leases = std::max(load.leases, load.callers * load.batch);
  if (load.leases > most_leases)
    fail(exit_code::usage,
         formatted("--callers {} times --batch {} is more than {} leases",
                   load.callers, load.batch, most_leases));
  load.holder_id = default_holder();
  if (load.prefix.empty())
    load.prefix = "leasehold-bench/" + load.holder_id + '/';
  check_prefix(source, load.prefix);
  catch_interrupts();
  std::vector<load_figures> all;
  auto code = exit_code::ok;
  for (auto kind : kinds_of(options.operations)) {
    if (interrupted)
      break;
    auto got = run_load(source, kind, load, interrupted);
    std::move(got.figures.begin(), got.figures.end(), std::back_inserter(all));
    if (!got.why.ok())
      code = report(source, internal::to_failure(got.why));
    if (got.left_behind > 0)
      print_diagnostic(formatted(
        "{} leases could not be deleted and will lapse; to "
        "see them: leasehold list {}{}",
        got.left_behind, shell_word(load.prefix), store_flags(flags)));
    if (code != exit_code::ok)
      break;
  }
  print_figures(all, source, load, flags);
  return interrupted && code == exit_code::ok ? exit_code::no : code;
}

} // namespace

void add_bench(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("bench", "Measure how fast a store is");
  cmd->footer(R"(Examples:
  leasehold bench -c leasehold.yaml
  leasehold bench renew --callers 2 --batch 256 --leases 10000
  leasehold bench checkpoint --callers 64 --state-bytes 4096 -o json

Creates its own leases, uses them as a pool would, and deletes them; other
leases are not touched. handoff is the time from a release until a waiter in
another process is granted the lease. The store is put under full load, which
affects its other users. TERM or Ctrl-C stops it early, with exit code 1.)");
  auto& options = set_action(*cmd, flags, run, bench);
  auto& load = options.load;
  cmd
    ->add_option("operation", options.operations,
                 "What to measure (default: all)")
    ->check(
      CLI::IsMember({"acquire", "renew", "checkpoint", "release", "handoff"}));
  cmd->add_option("--for", options.span,
                  "How long to measure each operation (default: 5s)");
  cmd
    ->add_option(
      "--callers", load.callers,
      "Concurrent callers, each waiting for its replies (default: 1)")
    ->check(CLI::Range(1, 100'000));
  cmd
    ->add_option("--batch", load.batch,
                 "Calls in flight per caller (default: 1)")
    ->check(CLI::Range(1, 100'000));
  cmd
    ->add_option("--leases", load.leases,
                 "Leases to cycle through; at least one per call")
    ->check(CLI::Range(std::size_t{1}, most_leases));
  cmd
    ->add_option("--state-bytes", load.state_bytes,
                 "Size of each checkpoint (default: 100)")
    ->check(CLI::Range(1, 16 * 1024 * 1024));
  cmd->add_flag(
    "--json-states", load.has_json_states,
    "Checkpoints are like JSON, which compresses (default: random bytes)");
  cmd
    ->add_option("--sessions", load.sessions,
                 "Connections for ordinary calls (default: 2)")
    ->check(CLI::Range(1, 64));
  cmd->add_option("--prefix", load.prefix,
                  "Prefix for the work IDs; must be unused");
}

} // namespace leasehold::app
