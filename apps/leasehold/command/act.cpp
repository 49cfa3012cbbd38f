// SPDX-License-Identifier: Apache-2.0
//
// Commands that act on one lease, or on old ones: verify, break, forget, sweep.
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/process/at_work.hpp"
#include "leasehold/process/checkpoint_client.hpp"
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
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold::app {

namespace {

using backend::op_kind;
using backend::row;
using backend::store_source;

backend::operation operation_of(op_kind kind) {
  backend::operation result;
  result.kind = kind;
  return result;
}

// ---------------------------------------------------------------------------

/// Whether a command that runs under the lease of this work ID asks, and has no
/// store to look into. A runner does not know all that a document says.
bool is_for_runner(const globals& flags, const std::string& work_id) {
  auto* own = std::getenv("LEASEHOLD_WORK_ID");
  return flags.store.empty() && flags.config.empty()
         && (!wants_document(flags)
             || is_exported("LEASEHOLD_OUTPUT", flags.output))
         && std::getenv("LEASEHOLD_SOCKET") != nullptr && own != nullptr
         && work_id == own;
}

int verify_with_runner(const globals& flags, const std::string& work_id,
                       std::int64_t number) {
  auto timeout = timeout_of(flags, std::chrono::seconds{30});
  if (!timeout)
    return exit_code::usage;
  auto runner = process::checkpoint_client::from_environment(*timeout);
  // Reading the state asks the store, which knows of a break before the runner
  // does.
  auto got = runner.get();
  if (got.ok())
    got = runner.window();
  if (!got.ok() && got.exit_code != exit_code::lost) {
    complain(fmt::format("verify: {}", got.message));
    return got.exit_code;
  }
  auto* own = std::getenv("LEASEHOLD_TOKEN");
  auto is_own = own != nullptr && std::to_string(number) == own;
  if (got.ok() && is_own && got.window_left > duration{0})
    return exit_code::ok;
  if (!flags.quiet)
    complain(fmt::format("token {} is not current: {}", number,
                         !got.ok() ? got.message
                         : is_own  ? "the lease has lapsed"
                                   : fmt::format("{} is held under another one",
                                                 printable(work_id))));
  return exit_code::no;
}

int verify(const globals& flags, const std::string& work_id,
           std::int64_t number) {
  if (is_for_runner(flags, work_id))
    return verify_with_runner(flags, work_id, number);
  auto found = find_lease(flags, work_id);
  if (found.exit_code != exit_code::ok)
    return found.exit_code;
  if (found.got.is_replica) {
    complain(fmt::format("store {}: it is a replica, which may be behind and "
                         "cannot tell whether token {} is current; ask its "
                         "primary",
                         found.source().display(), number));
    return exit_code::store_unavailable;
  }
  auto& x = found.lease();
  auto now = found.got.now_us;
  auto current = x.number == number && state_of(x, now) == "held";
  if (wants_document(flags)) {
    auto document = to_json(x, now);
    document["verified_token"] = number;
    document["current"] = current;
    print(to_document(document, flags.output));
  } else if (!current && !flags.quiet) {
    complain(fmt::format("token {} is not current: {} is {}", number,
                         printable(work_id), standing(x, now)));
  }
  return current ? exit_code::ok : exit_code::no;
}

// ---------------------------------------------------------------------------

std::string operator_name() {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  auto* user = getpwuid(getuid());
  return fmt::format("{}@{}",
                     user == nullptr ? std::to_string(getuid())
                                     : std::string{user->pw_name},
                     host.data());
}

struct break_options {
  std::string work_id;
  std::int64_t number = 0;
  std::string reason;
  /// Whether to wait until the lease is over, whatever is known.
  bool waits = false;
};

bool is_over(const backend::listing& got, std::int64_t number) {
  return got.code == ec::none
         && (got.rows.empty() || got.rows.front().number != number
             || got.rows.front().exit != exit_mode::none
             || got.rows.front().expires_us <= got.now_us);
}

/// Holds others off until a holder whose lease was fenced has ended its work:
/// until its lease is over, or earlier if all of that runs on this machine.
/// Returns what there is then. `waited`: there was something to wait for.
backend::listing await_end(finding& found, const globals& flags,
                           const break_options& options, duration left,
                           bool& waited) {
  constexpr auto pause = std::chrono::milliseconds{200};
  auto until = std::chrono::steady_clock::now() + left;
  auto& before = found.lease();
  auto got = list_one(*found.session, before.work_id);
  auto number = got.rows.empty() ? 0 : got.rows.front().number;
  while (!is_over(got, number)) {
    auto at_work
      = process::find_at_work(before.work_id, before.holder_id, before.number);
    // Whoever breaks the lease that it runs under need not wait for itself.
    if (std::find(at_work.begin(), at_work.end(), getpid()) != at_work.end())
      return got;
    if (at_work.empty() && !options.waits) {
      if (number != 0)
        found.session->execute(
          std::array{backend::operation::fence(internal::token_access::make(
            before.work_id, before.holder_id, number, 0))});
      return list_one(*found.session, before.work_id);
    }
    // Of a store that is away the time that was known counts.
    if (std::chrono::steady_clock::now() > until && got.code != ec::none)
      return got;
    if (!std::exchange(waited, true) && !flags.quiet)
      complain(fmt::format("{} may still be at work, for {} at most; waiting "
                           "for its end",
                           printable(before.holder_id), approximate(left)));
    std::this_thread::sleep_for(pause);
    got = list_one(*found.session, before.work_id);
  }
  return got;
}

void print_break(const globals& flags, const row& before,
                 const backend::listing& later, const break_options& options,
                 const std::string& by) {
  auto now = later.now_us;
  if (wants_document(flags)) {
    nlohmann::ordered_json document;
    document["work_id"] = before.work_id;
    document["before"] = to_json(before, now);
    document["after"] = later.rows.empty() ? nlohmann::ordered_json(nullptr)
                                           : to_json(later.rows.front(), now);
    document["by"] = by;
    document["reason"] = options.reason;
    print(to_document(document, flags.output));
    return;
  }
  lease_table style;
  style.headers = !flags.no_headers;
  style.wide = flags.output == "wide";
  style.lead_name = "WHEN";
  style.lead = {"before"};
  std::vector<row> rows{before};
  for (auto& x : later.rows) {
    rows.push_back(x);
    style.lead.emplace_back("after");
  }
  print(to_table(rows, now, style, canvas_of(flags)));
}

int break_lease(const globals& flags, const break_options& options) {
  if (options.reason.empty()) {
    complain("--reason is empty; say why, it goes into the audit line");
    return exit_code::usage;
  }
  auto found = find_lease(flags, options.work_id);
  if (found.exit_code != exit_code::ok)
    return found.exit_code;
  auto& x = found.lease();
  auto now = found.got.now_us;
  if (x.number != options.number)
    return wrong_token(flags, x, now, options.number);
  if (x.exit != exit_mode::none) {
    complain(fmt::format("{} is {} in {}; there is nothing to break",
                         printable(x.work_id), standing(x, now),
                         found.source().display()));
    return exit_code::no;
  }
  auto holder = printable(x.holder_id);
  auto work = printable(x.work_id);
  auto store = found.source().display();
  if (auto code
      = confirm(flags, fmt::format("{} in {} is {}; breaking it takes it away "
                                   "from {}",
                                   work, store, standing(x, now), holder));
      code != exit_code::ok)
    return code;
  auto fence = operation_of(op_kind::fence);
  auto left = std::max(duration{x.expires_us - now}, duration{0});
  // A renewal may just be on its way: the store takes what it has.
  fence.ttl = std::min<duration>(left + std::chrono::hours{1}, max_duration);
  if (auto code = execute(found, std::move(fence)); code != exit_code::ok)
    return code;
  auto by = operator_name();
  // Also with --quiet: somebody will ask who it was.
  logger{log_level::info,
         flags.log_format == "json" ? log_format::json : log_format::text}
    .write(log_level::info, "broken",
           {{"work", x.work_id},
            {"holder", x.holder_id},
            {"token", std::to_string(x.number)},
            {"by", by},
            {"reason", options.reason},
            {"store", store}});
  auto waited = false;
  auto later = await_end(found, flags, options, left, waited);
  if (later.code != ec::none)
    later.now_us = now;
  print_break(flags, x, later, options, by);
  if (!flags.quiet)
    tell(fmt::format("{} {}; its writes under token {} are refused from now "
                     "on.\nWhoever acquires {} next reads that its predecessor "
                     "expired, and goes on from the last checkpoint.",
                     holder,
                     waited ? "has ended its work" : "is not stopped by this",
                     x.number, work));
  return exit_code::ok;
}

// ---------------------------------------------------------------------------

int forget(const globals& flags, const std::string& work_id,
           std::int64_t number) {
  auto found = find_lease(flags, work_id);
  if (found.exit_code != exit_code::ok)
    return found.exit_code;
  auto& x = found.lease();
  auto now = found.got.now_us;
  if (x.number != number)
    return wrong_token(flags, x, now, number);
  if (state_of(x, now) == "held") {
    complain(fmt::format("{} is {}; stop it, or if it is known to be dead: "
                         "leasehold break {} --expect-token {} --reason WHY{}",
                         printable(work_id), standing(x, now),
                         shell_word(as_name(work_id)), number,
                         store_flags(flags)));
    return exit_code::not_acquired;
  }
  if (auto code = confirm(
        flags,
        fmt::format("{} in {} is {}; forgetting it deletes its record "
                    "and its checkpoint ({})",
                    printable(work_id), found.source().display(),
                    standing(x, now), short_size(x.state_bytes.value_or(0))));
      code != exit_code::ok)
    return code;
  if (auto code = execute(found, operation_of(op_kind::forget));
      code != exit_code::ok)
    return code;
  if (wants_document(flags))
    print(to_document({{"forgotten", to_json(x, now)}}, flags.output));
  else if (!flags.quiet)
    tell(fmt::format("{} is forgotten in {}", printable(work_id),
                     found.source().display()));
  return exit_code::ok;
}

// ---------------------------------------------------------------------------

struct sweep_options {
  std::string older;
  bool include_expired = false;
  bool dry_run = false;
};

/// What a sweep would delete now, as store::sweep says.
bool is_swept(const row& x, std::int64_t now_us, duration retention,
              bool include_expired) {
  auto state = state_of(x, now_us);
  return now_us - x.updated_us > retention.count()
         && (state == "retired" || (include_expired && state == "lapsed"));
}

int show_swept(const globals& flags, const store_source& source,
               duration retention, bool include_expired) {
  auto got = list_all(*source.open(), "");
  if (got.code != ec::none)
    return report(source, got.code, got.also, got.detail);
  std::erase_if(got.rows, [&](const row& x) {
    return !is_swept(x, got.now_us, retention, include_expired);
  });
  if (flags.output == "name") {
    for (auto& x : got.rows)
      print(as_name(x.work_id) + '\n');
  } else if (wants_document(flags)) {
    print(to_document({{"deleted", got.rows.size()}, {"dry_run", true}},
                      flags.output));
  } else {
    lease_table style;
    style.headers = !flags.no_headers;
    style.wide = flags.output == "wide";
    print(to_table(got.rows, got.now_us, style, canvas_of(flags)));
    if (!flags.quiet)
      tell(fmt::format("{} would be deleted from {}", got.rows.size(),
                       source.display()));
  }
  return exit_code::ok;
}

/// A call to a store has its time limit; many records take several.
backend::sweep_result sweep_all(const globals& flags,
                                const store_source& source,
                                const backend::sweep_query& query) {
  constexpr int most_in_vain = 3;
  auto session = source.open();
  auto is_live = !flags.quiet && isatty(STDERR_FILENO) != 0;
  std::uint64_t deleted = 0;
  for (auto in_vain = 0;;) {
    auto got = session->sweep(query);
    deleted += got.deleted;
    in_vain = got.deleted > 0 ? 0 : in_vain + 1;
    auto is_over
      = !is_outage(got.code) || deleted == 0 || in_vain == most_in_vain;
    if (is_live && (is_over ? deleted > got.deleted : true))
      fmt::print(
        stderr, "\r\x1b[K{}",
        is_over ? "" : fmt::format("leasehold: {} deleted so far", deleted));
    if (!is_over)
      continue;
    got.deleted = deleted;
    return got;
  }
}

int sweep(const globals& flags, const sweep_options& options) {
  auto retention = parse_duration(options.older);
  if (!retention || *retention <= duration{0}) {
    complain(fmt::format("--older {}: expected {}, above 0",
                         options.older.empty() ? "\"\"" : options.older,
                         duration_hint));
    return exit_code::usage;
  }
  auto choice = choose_store(flags);
  if (!choice.source)
    return choice.exit_code;
  auto& source = *choice.source;
  if (options.dry_run)
    return show_swept(flags, source, *retention, options.include_expired);
  auto what = fmt::format(
    "a sweep of {} deletes leases that are retired{} for more than {}",
    source.display(), options.include_expired ? " or lapsed" : "",
    options.older);
  if (auto code = confirm(flags, what); code != exit_code::ok)
    return code;
  auto got = sweep_all(flags, source, {*retention, options.include_expired});
  if (got.code != ec::none) {
    if (got.deleted > 0)
      complain(fmt::format("{} leases were deleted before that", got.deleted));
    return report(source, got.code, got.also, got.detail);
  }
  if (wants_document(flags))
    print(to_document({{"deleted", got.deleted}, {"dry_run", false}},
                      flags.output));
  else if (!flags.quiet)
    tell(fmt::format("{} lease{} deleted from {}", got.deleted,
                     got.deleted == 1 ? "" : "s", source.display()));
  return exit_code::ok;
}

CLI::App* add_act(CLI::App& app, const std::string& name,
                  const std::string& text, const std::string& notes) {
  auto* cmd = app.add_subcommand(name, text);
  cmd->group("Act");
  cmd->footer(notes);
  return cmd;
}

void add_expected_token(CLI::App& cmd, std::int64_t& number) {
  cmd
    .add_option("--expect-token", number,
                "The token that it must have, from `leasehold show`")
    ->required();
}

} // namespace

void add_verify(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = add_act(
    app, "verify", "Ask whether a token is still the current one",
    "Example, before an effect outside of the store:\n"
    "  leasehold verify \"$LEASEHOLD_WORK_ID\" \"$LEASEHOLD_TOKEN\" && "
    "send-report\n\n"
    "Exits 0 if the lease is held under this token, 1 if it is not or has "
    "lapsed. It may\nstill be lost in the moment after: only who checks the "
    "token itself is safe.\n\n"
    "A command that runs under the lease needs no --store: its runner asks.");
  auto work_id = std::make_shared<std::string>();
  auto number = std::make_shared<std::int64_t>(0);
  cmd->add_option("work", *work_id, "The work ID")->required();
  cmd->add_option("token", *number, "The token")->required();
  cmd->callback([&flags, &run, work_id, number] {
    run
      = [&flags, work_id, number] { return verify(flags, *work_id, *number); };
  });
}

void add_break(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = add_act(
    app, "break", "Take a lease away from a holder that is known to be dead",
    "Example:\n"
    "  leasehold break shard-7 --expect-token 412 --reason \"node-b burnt\" "
    "--yes\n\n"
    "Whatever the holder sends from now on is refused, and the next holder may "
    "acquire at once.\nIf the work still runs on this machine, others are held "
    "off until it has ended, and\nthis command waits. Of other machines it "
    "does not know: there a holder that lives goes on\nuntil its next call. "
    "With --wait nobody gets the lease before its time is over, and the\nwork "
    "with it. The state stays; the next holder reads expired. Exits 77 if the "
    "token is\nanother one, 1 if the lease is not held.");
  auto options = std::make_shared<break_options>();
  cmd->add_option("work", options->work_id, "The work ID")->required();
  add_expected_token(*cmd, options->number);
  cmd
    ->add_option("--reason", options->reason,
                 "Why, for the audit line on standard error")
    ->required();
  cmd->add_flag("--wait", options->waits,
                "The holder may live: hold others off until its lease is over");
  cmd->callback([&flags, &run, options] {
    run = [&flags, options] { return break_lease(flags, *options); };
  });
}

void add_forget(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = add_act(
    app, "forget", "Delete the record of one lease, with its checkpoint",
    "Example:\n  leasehold forget shard-7 --expect-token 412 --yes\n\n"
    "For work that must start anew, or is gone. Exits 75 if it is held, 77 if "
    "the token is\nanother one.");
  auto work_id = std::make_shared<std::string>();
  auto number = std::make_shared<std::int64_t>(0);
  cmd->add_option("work", *work_id, "The work ID")->required();
  add_expected_token(*cmd, *number);
  cmd->callback([&flags, &run, work_id, number] {
    run
      = [&flags, work_id, number] { return forget(flags, *work_id, *number); };
  });
}

void add_sweep(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = add_act(
    app, "sweep", "Delete old records of work that is done for good",
    "Examples:\n  leasehold sweep --older 30d --dry-run\n"
    "  leasehold sweep --older 30d --yes\n\n"
    "What is held is never deleted. A retired work ID that was swept looks "
    "new to whoever\nacquires it.");
  auto options = std::make_shared<sweep_options>();
  cmd
    ->add_option("--older", options->older,
                 "Only what did not change for so long, such as 30d")
    ->required();
  cmd->add_flag("--include-expired", options->include_expired,
                "Also what lapsed and nobody took, with its checkpoint");
  cmd->add_flag("--dry-run", options->dry_run,
                "Show what would be deleted and change nothing");
  cmd->callback([&flags, &run, options] {
    run = [&flags, options] { return sweep(flags, *options); };
  });
}

} // namespace leasehold::app
