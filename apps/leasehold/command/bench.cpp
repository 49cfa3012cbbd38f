// SPDX-License-Identifier: Apache-2.0
#include "leasehold/bench/load.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/table.hpp"
#include "leasehold/worker/holder.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <csignal>
#include <memory>
#include <vector>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr duration shortest_span = 10ms;
constexpr duration longest_span = 1h;
constexpr std::size_t most_leases = 10'000'000;

struct bench_options {
  std::vector<std::string> operations;
  std::string span = "5s";
  load_options load;
};

std::atomic<bool> interrupted{false};

// The second signal finds its default action again.
void end_early_on_signals() {
  struct sigaction how {};

  how.sa_handler = [](int) { interrupted = true; };
  how.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (auto number : {SIGTERM, SIGINT, SIGHUP})
    sigaction(number, &how, nullptr);
}

/// Whether all rows with the prefix will be ours; returns the exit code of what
/// it complained about.
int check_prefix(const backend::store_source& source,
                 const std::string& prefix) {
  // Numbers come behind it.
  if (!is_work_id(prefix + std::string(20, '0')))
    return exit_code::usage;
  backend::list_query query;
  query.prefix = prefix;
  query.limit = 1;
  auto got = source.open()->list(query);
  if (got.code != ec::none)
    return report(source, got.code, got.also, got.detail);
  if (got.rows.empty())
    return exit_code::ok;
  complain(fmt::format("{} has {} already, which is not ours to use: choose "
                       "another --prefix, or none",
                       source.display(), printable(got.rows.front().work_id)));
  return exit_code::refused;
}

std::vector<load_kind> kinds_of(const std::vector<std::string>& operations) {
  std::vector<load_kind> result;
  auto wanted = [&](std::string_view name) {
    return operations.empty()
           || std::find(operations.begin(), operations.end(), name)
                != operations.end();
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

/// What this part of all calls was faster than.
duration at(const load_figures& x, double part) {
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
    return std::chrono::duration<double>(at(x, part)).count();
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
    print(to_document({{"store", source.display()},
                       {"callers", load.callers},
                       {"batch", load.batch},
                       {"leases", load.leases},
                       {"state_bytes", load.state_bytes},
                       {"operations", std::move(list)}},
                      flags.output));
    return;
  }
  std::vector<std::vector<std::string>> lines;
  if (!flags.no_headers)
    lines.push_back({"OPERATION", "PER SECOND", "P50", "P99", "MAX", "FAILED"});
  auto time = [](duration x) {
    return fmt::format("{:.2f} ms", static_cast<double>(x.count()) / 1000);
  };
  for (auto& x : all)
    lines.push_back({x.operation, fmt::format("{:.0f}", rate(x)),
                     time(at(x, 0.5)), time(at(x, 0.99)), time(at(x, 1)),
                     std::to_string(x.failed)});
  if (!lines.empty())
    print_table(lines);
}

int bench(const globals& flags, bench_options options) {
  auto span = parse_duration(options.span);
  if (!span || *span < shortest_span || *span > longest_span) {
    complain(fmt::format("--for {}: expected {}, from {} to {}", options.span,
                         duration_hint, format_duration(shortest_span),
                         format_duration(longest_span)));
    return exit_code::usage;
  }
  auto choice = choose_store(flags);
  if (!choice.source)
    return choice.exit_code;
  auto& source = *choice.source;
  auto& load = options.load;
  load.span = *span;
  load.leases = std::max(load.leases, load.callers * load.batch);
  if (load.leases > most_leases) {
    complain(fmt::format("--callers {} times --batch {} is more than {} leases",
                         load.callers, load.batch, most_leases));
    return exit_code::usage;
  }
  load.holder_id = default_holder();
  if (load.prefix.empty())
    load.prefix = "leasehold-bench/" + load.holder_id + '/';
  if (auto code = check_prefix(source, load.prefix); code != exit_code::ok)
    return code;
  end_early_on_signals();
  std::vector<load_figures> all;
  auto code = exit_code::ok;
  for (auto kind : kinds_of(options.operations)) {
    if (interrupted)
      break;
    auto got = run_load(source, kind, load, interrupted);
    std::move(got.figures.begin(), got.figures.end(), std::back_inserter(all));
    if (got.code != ec::none)
      code = report(source, got.code, got.also, got.detail);
    if (got.left_behind > 0)
      complain(fmt::format("{} leases could not be deleted and will lapse; "
                           "they are: leasehold list {}{}",
                           got.left_behind, shell_word(load.prefix),
                           store_flags(flags)));
    if (code != exit_code::ok)
      break;
  }
  print_figures(all, source, load, flags);
  return interrupted && code == exit_code::ok ? exit_code::no : code;
}

} // namespace

void add_bench(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("bench", "Measure how fast a store is");
  cmd->group("Set up");
  cmd->footer(
    "Examples:\n  leasehold bench -c leasehold.yaml\n"
    "  leasehold bench renew --callers 2 --batch 256 --leases 10000\n"
    "  leasehold bench checkpoint --callers 64 --state-bytes 4096 -o json\n\n"
    "Makes leases of its own, uses them as a pool does, and deletes them; all "
    "others are left\nalone. handoff is the time from a release to the grant "
    "of who waits in another process.\nIt loads the store as much as it can: "
    "others feel that. Ends early on TERM or Ctrl-C,\nthen with 1.");
  auto options = std::make_shared<bench_options>();
  auto& load = options->load;
  cmd
    ->add_option("operation", options->operations,
                 "What to measure; all if left out")
    ->check(
      CLI::IsMember({"acquire", "renew", "checkpoint", "release", "handoff"}));
  cmd->add_option("--for", options->span, "How long to measure each (5s)");
  cmd
    ->add_option("--callers", load.callers,
                 "Callers at a time, each waiting for its answers (1)")
    ->check(CLI::Range(1, 100'000));
  cmd
    ->add_option("--batch", load.batch,
                 "Calls that each of them makes at once (1)")
    ->check(CLI::Range(1, 100'000));
  cmd
    ->add_option("--leases", load.leases,
                 "Leases that are used in turn; at least one for each call")
    ->check(CLI::Range(std::size_t{1}, most_leases));
  cmd
    ->add_option("--state-bytes", load.state_bytes,
                 "Size of each checkpoint (100)")
    ->check(CLI::Range(1, 16 * 1024 * 1024));
  cmd
    ->add_option("--sessions", load.sessions,
                 "Connections for ordinary calls (2)")
    ->check(CLI::Range(1, 64));
  cmd->add_option("--prefix", load.prefix,
                  "What the work IDs start with; nobody else may have such");
  cmd->callback([&flags, &run, options] {
    run = [&flags, options] { return bench(flags, *options); };
  });
}

} // namespace leasehold::app
