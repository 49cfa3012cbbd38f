// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/command/interrupt.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/table.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <unordered_map>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

struct watch_options {
  std::string prefix;
  std::string interval = "1s";
  bool changes_only = false;
};

/// What was seen of one lease.
struct snapshot {
  backend::row row;
  std::string_view state;
};

using snapshots = std::unordered_map<std::string, snapshot>;

/// The event between two polls, if any. Renewals and checkpoints do not count.
std::string_view event_between(const snapshot& before, const snapshot& after) {
  // `break` first changes the token and then ends the lease.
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
    snapshots seen;
    seen.reserve(got.rows.size());
    for (auto& x : got.rows) {
      auto state = state_of(x, now_us_);
      auto key = x.work_id;
      snapshot now{std::move(x), state};
      auto before = known_.find(key);
      if (before == known_.end())
        print_event(first_            ? "found"
                    : state == "held" ? "acquired"
                                      : "appeared",
                    now);
      else if (auto event = event_between(before->second, now); !event.empty())
        print_event(event, now);
      seen.emplace(std::move(key), std::move(now));
    }
    for (auto& [key, gone] : known_)
      if (!seen.contains(key))
        print_event("deleted", gone);
    known_ = std::move(seen);
    first_ = false;
  }

private:
  void print_event(std::string_view event, const snapshot& what) {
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

  std::string text_of(const snapshot& what) const {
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
  snapshots known_;
};

/// Returns false if it was stopped, or if nobody reads any more.
bool pause_for(duration time, const sigset_t& open) {
  pollfd reader{STDOUT_FILENO, 0, 0};
  auto us = time.count();
  timespec limit{us / 1'000'000, us % 1'000'000 * 1000};
  auto got = ppoll(&reader, 1, &limit, &open);
  return !interrupted && (got <= 0 || (reader.revents & POLLERR) == 0);
}

int watch(const globals& flags, const watch_options& options) {
  auto interval = duration_flag("--interval", options.interval, 50ms, 1h);
  auto source = choose_store(flags);
  // Signals are delivered only during the pause, so none is missed before it.
  auto caught = catch_interrupts();
  sigset_t open;
  pthread_sigmask(SIG_BLOCK, &caught, &open);
  auto session = source.open();
  watcher what{flags, options.changes_only};
  auto reached = false;
  auto down = false;
  do {
    auto got = list_all(*session, options.prefix);
    if (got.code != ec::none) {
      // Retry only if the store has been reachable before.
      if (!reached
          || exit_code_of(got.code, got.also) != exit_code::store_unavailable)
        return report(source, got.code, got.also, got.detail);
      if (!down)
        report(source, got.code, got.also, got.detail + "; trying again");
      down = true;
      continue;
    }
    if (down)
      complain(source, "reachable again");
    reached = true;
    down = false;
    what.take(std::move(got));
    if (finish_output(exit_code::ok) != exit_code::ok)
      return exit_code::io_failed;
  } while (pause_for(interval, open));
  return exit_code::ok;
}

} // namespace

void add_watch(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("watch", "Show lease changes as they happen");
  cmd->group("Look");
  cmd->footer(
    "Examples:\n"
    "  leasehold watch shard- -c leasehold.yaml\n"
    "  leasehold watch --changes-only -o ndjson | jq .work_id\n\n"
    "Prints one line or JSON object per change: acquired, released,\n"
    "lapsed, revived, appeared or deleted. Existing leases are first\n"
    "reported as found. Several changes between two polls appear as one.\n"
    "Exits 0 on TERM or Ctrl-C.");
  auto& options = set_action(*cmd, flags, run, watch);
  cmd->add_option("prefix", options.prefix, "Only work IDs with this prefix");
  cmd->add_option("--interval", options.interval,
                  "Polling interval (default: 1s)");
  cmd->add_flag("--changes-only", options.changes_only,
                "Do not list existing leases first");
}

} // namespace leasehold::app
