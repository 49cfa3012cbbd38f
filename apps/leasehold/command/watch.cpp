// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/process/interrupt.hpp"
#include "leasehold/store/change_finder.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/table.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

struct watch_options {
  std::string prefix;
  std::string interval = "1s";
  bool changes_only = false;
};

std::string_view state_seen(const seen_row& x) {
  return state_of(x.row, x.at_us);
}

/// The event between two polls, if any. Renewals and checkpoints do not count.
std::string_view event_between(const seen_row& before, const seen_row& after) {
  // `break` first changes the token and then ends the lease.
  auto was_fenced = after.row.acquired_us != 0
                    && after.row.acquired_us == before.row.acquired_us;
  auto is_new_grant = before.row.number != after.row.number && !was_fenced;
  auto state = state_seen(after);
  if (!is_new_grant && state == state_seen(before))
    return {};
  return state == "lapsed" ? "lapsed"
         : state != "held" ? "released"
         : is_new_grant    ? "acquired"
                           : "revived";
}

class watcher {
public:
  watcher(const globals& flags, backend::store& from,
          const watch_options& options)
    : flags_(flags), canvas_(canvas_of(flags)), quiet_(options.changes_only),
      hides_reserved_(!options.prefix.starts_with(internal::reserved_prefix)),
      changes_(from, options.prefix, std::bind_front(&watcher::take, this)) {
    // nop
  }

  backend::listing find_changes() {
    auto got = changes_.find_changes();
    first_ = false;
    return got;
  }

private:
  void take(const seen_row* before, const seen_row* after) {
    if (after == nullptr) {
      auto gone = *before;
      // It has stayed held by renewals that were not read.
      if (state_seen(gone) == "held")
        gone.row.expires_us = std::max(gone.row.expires_us, changes_.now_us());
      print_event("deleted", gone);
    } else if (before == nullptr) {
      print_event(first_                         ? "found"
                  : state_seen(*after) == "held" ? "acquired"
                                                 : "appeared",
                  *after);
    } else if (auto event = event_between(*before, *after); !event.empty()) {
      print_event(event, *after);
    }
  }

  void print_event(std::string_view event, const seen_row& what) {
    auto& x = what.row;
    auto now_us = changes_.now_us();
    if ((first_ && quiet_)
        || (hides_reserved_ && fleet::is_fleet_record(x.work_id)))
      return;
    if (flags_.output == "name") {
      print(as_name(x.work_id) + '\n');
      return;
    }
    if (!wants_document(flags_)) {
      print(formatted("{} {:<9} {}  {}  token {}  {}\n",
                      internal::rfc3339(now_us), event, on_one_line(x.work_id),
                      holder_of(x).empty() ? "-" : on_one_line(holder_of(x)),
                      x.number, text_of(what, now_us)));
      return;
    }
    // A stream: one document a line, or YAML documents.
    auto is_yaml = flags_.output == "yaml";
    if (is_yaml)
      print("---\n");
    document_writer out{is_yaml ? "yaml" : "ndjson"};
    out.begin_object();
    out.text("event", event);
    out.time("at", now_us);
    auto runs = runs_of(x, now_us);
    write_fields(out, x, runs.empty() ? nullptr : &runs.front(), now_us);
    out.end();
    out.print();
  }

  std::string text_of(const seen_row& what, std::int64_t now_us) const {
    auto& x = what.row;
    if (state_seen(what) == "held")
      return formatted("{} left", left_of(x, now_us));
    if (state_seen(what) == "lapsed")
      return to_text(state_cell("lapsed", canvas_), canvas_);
    return release_word(x, now_us);
  }

  const globals& flags_;
  canvas canvas_;
  bool quiet_;
  bool hides_reserved_;
  bool first_ = true;
  change_finder changes_;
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
  watcher what{flags, *session, options};
  auto reached = false;
  auto down = false;
  do {
    auto got = what.find_changes();
    if (finish_output(exit_code::ok) != exit_code::ok)
      return exit_code::io_failed;
    if (got.code != ec::none) {
      // Retry only if the store has been reachable before.
      if (!reached
          || exit_code_of(got.code, got.also) != exit_code::store_unavailable)
        return report(source, internal::to_failure(got));
      if (!down)
        report(source, {got.code, got.also, got.detail + "; trying again"});
      down = true;
      continue;
    }
    if (down)
      print_diagnostic(source, "reachable again");
    reached = true;
    down = false;
  } while (pause_for(interval, open));
  return exit_code::ok;
}

} // namespace

void add_watch(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("watch", "Show lease changes as they happen");
  cmd->footer(R"(Examples:
  leasehold watch shard- -c leasehold.yaml
  leasehold watch --changes-only -o ndjson | jq .work_id

Prints one line or JSON object per change: acquired, released, lapsed,
revived, appeared or deleted. Existing leases are first reported as found.
Several changes between two polls appear as one. Exits 0 on TERM or Ctrl-C.)");
  auto& options = set_action(*cmd, flags, run, watch);
  cmd->add_option("prefix", options.prefix, "Only work IDs with this prefix");
  cmd->add_option("--interval", options.interval,
                  "Polling interval (default: 1s)");
  cmd->add_flag("--changes-only", options.changes_only,
                "Do not list existing leases first");
}

} // namespace leasehold::app
