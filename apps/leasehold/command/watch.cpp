// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/table.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <memory>
#include <unordered_map>
#include <vector>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr duration shortest_interval = 50ms;
constexpr duration longest_interval = 1h;

struct watch_options {
  std::string prefix;
  std::string interval = "1s";
  bool changes_only = false;
};

/// What was seen of one lease.
struct sight {
  backend::row row;
  std::string_view state;
};

using sights = std::unordered_map<std::string, sight>;

/// What happened between two looks; empty if nothing did that people want to
/// hear of: renewals and checkpoints are not told.
std::string_view event_between(const sight& before, const sight& after) {
  // Who breaks a lease gives it another number first, and ends it then.
  auto was_fenced = after.row.acquired_us != 0
                    && after.row.acquired_us == before.row.acquired_us;
  if (before.row.number != after.row.number && !was_fenced)
    return after.state == "held"     ? "acquired"
           : after.state == "lapsed" ? "lapsed"
                                     : "released";
  if (before.state == after.state)
    return {};
  return after.state == "held"     ? "revived"
         : after.state == "lapsed" ? "lapsed"
                                   : "released";
}

class watcher {
public:
  watcher(const globals& flags, bool changes_only)
    : flags_(flags), canvas_(canvas_of(flags)), quiet_(changes_only) {
    // nop
  }

  void take(backend::listing got) {
    now_us_ = got.now_us;
    sights seen;
    seen.reserve(got.rows.size());
    for (auto& x : got.rows) {
      auto state = state_of(x, now_us_);
      auto key = x.work_id;
      sight now{std::move(x), state};
      auto before = known_.find(key);
      if (before == known_.end())
        tell_of(first_            ? "found"
                : state == "held" ? "acquired"
                                  : "appeared",
                now);
      else if (auto event = event_between(before->second, now); !event.empty())
        tell_of(event, now);
      seen.emplace(std::move(key), std::move(now));
    }
    for (auto& [key, gone] : known_)
      if (!seen.contains(key))
        tell_of("deleted", gone);
    known_ = std::move(seen);
    first_ = false;
  }

private:
  void tell_of(std::string_view event, const sight& what) {
    if (first_ && quiet_)
      return;
    auto& x = what.row;
    if (flags_.output == "name") {
      print(as_name(x.work_id) + '\n');
      return;
    }
    if (!wants_document(flags_)) {
      print(fmt::format("{} {:<9} {}  {}  token {}  {}\n", rfc3339(now_us_),
                        event, on_one_line(x.work_id),
                        holder_of(x).empty() ? "-" : on_one_line(holder_of(x)),
                        x.number, text_of(what)));
      return;
    }
    nlohmann::ordered_json document;
    document["event"] = event;
    document["at"] = rfc3339(now_us_);
    document.update(to_json(x, now_us_));
    // A stream: one document a line, or YAML documents.
    print(flags_.output == "yaml" ? "---\n" + to_yaml(document)
                                  : to_document(document, "ndjson"));
  }

  std::string text_of(const sight& what) const {
    auto& x = what.row;
    if (what.state == "held")
      return fmt::format("{} left", left_of(x, now_us_));
    if (what.state == "lapsed")
      return to_text(state_cell("lapsed", canvas_), canvas_);
    return to_string(x.exit);
  }

  const globals& flags_;
  canvas canvas_;
  bool quiet_;
  bool first_ = true;
  std::int64_t now_us_ = 0;
  sights known_;
};

volatile std::sig_atomic_t stopped = 0;

void on_stop(int) {
  stopped = 1;
}

// Signals arrive in the pause only, so that none is lost just before it.
sigset_t hold_stop_signals() {
  struct sigaction how {};

  how.sa_handler = on_stop;
  sigset_t ours;
  sigemptyset(&ours);
  for (auto number : {SIGTERM, SIGINT, SIGHUP}) {
    sigaction(number, &how, nullptr);
    sigaddset(&ours, number);
  }
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &ours, &before);
  return before;
}

/// Returns false if it was stopped, or if nobody reads any more.
bool pause_for(duration time, const sigset_t& open) {
  pollfd reader{STDOUT_FILENO, 0, 0};
  auto us = time.count();
  timespec limit{us / 1'000'000, us % 1'000'000 * 1000};
  auto got = ppoll(&reader, 1, &limit, &open);
  return stopped == 0 && (got <= 0 || (reader.revents & POLLERR) == 0);
}

int watch(const globals& flags, const watch_options& options) {
  auto interval = parse_duration(options.interval);
  if (!interval || *interval < shortest_interval
      || *interval > longest_interval) {
    complain(fmt::format("--interval {}: expected {}, from {} to {}",
                         options.interval, duration_hint,
                         format_duration(shortest_interval),
                         format_duration(longest_interval)));
    return exit_code::usage;
  }
  auto choice = choose_store(flags);
  if (!choice.source)
    return choice.exit_code;
  auto open = hold_stop_signals();
  auto session = choice.source->open();
  watcher what{flags, options.changes_only};
  auto reached = false;
  auto down = false;
  do {
    auto got = list_all(*session, options.prefix);
    if (got.code != ec::none) {
      // What never worked will not; what did comes back.
      if (!reached
          || exit_code_of(got.code, got.also) != exit_code::store_unavailable)
        return report(*choice.source, got.code, got.also, got.detail);
      if (!down)
        report(*choice.source, got.code, got.also,
               got.detail + "; trying again");
      down = true;
      continue;
    }
    if (down)
      complain(
        fmt::format("store {}: answers again", choice.source->display()));
    reached = true;
    down = false;
    what.take(std::move(got));
    if (finish_output(exit_code::ok) != exit_code::ok)
      return exit_code::io_failed;
  } while (pause_for(*interval, open));
  return exit_code::ok;
}

} // namespace

void add_watch(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("watch", "Show what happens to leases, as it happens");
  cmd->group("Look");
  cmd->footer("Examples:\n  leasehold watch shard- -c leasehold.yaml\n"
              "  leasehold watch --changes-only -o ndjson | jq .work_id\n\n"
              "One line, or JSON object, for each change: acquired, released, "
              "lapsed, revived,\nappeared, deleted; at the start, found for "
              "what is there. What begins and ends between\ntwo looks is "
              "seen as one change. Ends on TERM or Ctrl-C with 0.");
  auto options = std::make_shared<watch_options>();
  cmd->add_option("prefix", options->prefix, "Only work IDs that start so");
  cmd->add_option("--interval", options->interval,
                  "Time between two looks (1s)");
  cmd->add_flag("--changes-only", options->changes_only,
                "Do not begin with what is there already");
  cmd->callback([&flags, &run, options] {
    run = [&flags, options] { return watch(flags, *options); };
  });
}

} // namespace leasehold::app
