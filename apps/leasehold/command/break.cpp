// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/process/at_work.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/waiting/whose_turn.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

struct break_options {
  std::string work_id;
  std::int64_t number = 0;
  std::string reason;
  /// Wait for the lease to expire even if no local process uses it.
  bool waits = false;
};

bool is_over(const backend::listing& got, std::int64_t number) {
  return got.code == ec::none
         && (got.rows.empty() || got.rows.front().number != number
             || got.rows.front().exit != exit_mode::none
             || got.rows.front().expires_us <= got.now_us);
}

/// Revokes the places of the holder of the record `of`, and returns them. A
/// unit whose work ID looks like that of a place is none, nor is such a lock of
/// another holder, unless the name is held for places.
std::vector<backend::row> revoke_places(backend::store& from,
                                        const backend::row& of) {
  auto got = from.list(internal::line_query({of.work_id, 1}));
  auto held = internal::held_places({of.work_id}, got);
  auto is_semaphore = of.holder_id.ends_with(internal::places_suffix);
  std::erase_if(got.rows, [&](auto& x) {
    return !held.contains(x.work_id)
           || !(is_semaphore || x.holder_id == of.holder_id);
  });
  for (const auto& x : got.rows)
    from.execute(std::array{backend::operation::fence(fleet::token_of_row(x))});
  return std::move(got.rows);
}

/// Keeps a revoked lease unavailable until its work has stopped: until it
/// expires or, without --wait, until no local process runs under it. Returns
/// the record at that point, and sets `waited` if it had to wait.
backend::listing await_end(found_lease& found, const globals& flags,
                           const break_options& options, duration left,
                           bool& waited) {
  constexpr auto pause = std::chrono::milliseconds{200};
  auto until = std::chrono::steady_clock::now() + left;
  auto& before = found.lease();
  auto got = list_one(*found.session, before.work_id);
  auto number = got.rows.empty() ? 0 : got.rows.front().number;
  // The commands that hold places of this name know only those.
  auto leases = revoke_places(*found.session, before);
  leases.push_back(before);
  while (!is_over(got, number)) {
    std::vector<pid_t> at_work;
    for (const auto& x : leases)
      at_work.append_range(
        process::find_at_work(x.work_id, x.holder_id, x.number));
    // A command that breaks its own lease must not wait for itself.
    if (std::find(at_work.begin(), at_work.end(), getpid()) != at_work.end())
      return got;
    if (at_work.empty() && !options.waits) {
      if (number != 0)
        found.session->execute(
          std::array{backend::operation::fence(internal::token_access::make(
            before.work_id, before.holder_id, number, 0))});
      return list_one(*found.session, before.work_id);
    }
    // While the store is unreachable, go by the last known expiry.
    if (std::chrono::steady_clock::now() > until && got.code != ec::none)
      return got;
    if (!std::exchange(waited, true) && !flags.quiet)
      print_diagnostic(formatted(
        "{} may still be running, for up to {}; waiting for it to stop",
        fleet::holder_in_words(before.holder_id), internal::approximate(left)));
    std::this_thread::sleep_for(pause);
    got = list_one(*found.session, before.work_id);
  }
  return got;
}

void print_break(const globals& flags, const found_lease& found,
                 const backend::listing& later, const break_options& options,
                 const std::string& by) {
  auto before = found.lease();
  auto now = later.now_us;
  if (wants_document(flags)) {
    nlohmann::ordered_json document;
    document["work_id"] = before.work_id;
    document["before"] = to_json(before, found.got.now_us);
    document["after"] = later.rows.empty() ? nlohmann::ordered_json(nullptr)
                                           : to_json(later.rows.front(), now);
    document["by"] = by;
    document["reason"] = options.reason;
    print_document(flags, document);
    return;
  }
  // The output shows both rows relative to `now`. Shift the old expiry, so that
  // its row shows the time that was left before the break.
  before.expires_us += now - found.got.now_us;
  auto rows = later.rows;
  rows.insert(rows.begin(), before);
  print_records(flags, rows, now, {"before", "after"});
}

int end_quarantine(const globals& flags, const found_lease& found,
                   const break_options& options) {
  // The expected token may also be that of the last run, and not the record's.
  // Other members may have acquired and released the lease since that run,
  // without running the unit.
  if (auto runs = runs_of(found.lease(), found.got.now_us);
      runs.empty() || runs.front().number != options.number)
    require_token(flags, found, options.number);
  auto& id = found.lease().work_id;
  confirm(flags, internal::printable(id)
                   + " is quarantined; this will let it run again");
  auto by = operator_name();
  require_value(found.source,
                fleet::reset(*found.session, {id, by, options.reason}));
  print_break(flags, found, list_one(*found.session, id), options, by);
  return exit_code::ok;
}

int break_lease(const globals& flags, const break_options& options) {
  if (options.reason.empty())
    fail(exit_code::usage,
         "--reason is empty; give a reason for the audit line");
  auto found = find_lease(flags, options.work_id);
  auto& x = found.lease();
  auto now = found.got.now_us;
  if (x.exit != exit_mode::none
      && internal::past_of(x, internal::to_time(now))
           .standing.counts.is_quarantined)
    return end_quarantine(flags, found, options);
  require_token(flags, found, options.number);
  if (x.exit != exit_mode::none)
    fail(exit_code::no,
         formatted("{} is {} in {}; there is nothing to break",
                   internal::printable(x.work_id), describe_lease(x, now),
                   found.source.display()));
  auto holder = fleet::holder_in_words(x.holder_id);
  auto work = internal::printable(x.work_id);
  auto store = found.source.display();
  confirm(flags, formatted("{} in {} is {}; this will revoke the lease of {}",
                           work, store, describe_lease(x, now), holder));
  auto left = std::max(duration{x.expires_us - now}, duration{0});
  // Keep others out for longer than the time that was left, since a renewal may
  // be in flight. The store caps the time at the actual expiry.
  auto reach
    = std::min<duration>(left + std::chrono::hours{1}, internal::max_duration);
  auto by = operator_name();
  execute(found,
          backend::operation::fence(
            found.tok(), reach,
            internal::encode_note({.by = by, .reason = options.reason})));
  // The audit line ignores --quiet.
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
  print_break(flags, found, later, options, by);
  if (flags.quiet)
    return exit_code::ok;
  // Without --wait, only the readers that are commands on this machine are
  // known to have ended.
  if (internal::is_joint_holder(x.holder_id))
    print_stderr(formatted(
      "The {} of {} {}.",
      internal::is_shared_holder(x.holder_id) ? "readers" : "holders of places",
      work,
      options.waits ? "have stopped"
                    : "may be running until their next renewal"));
  else
    print_stderr(formatted(
      "{} {}; its writes under token {} are refused from now on.\n"
      "The next holder of {} sees the previous exit as expired{}.",
      holder, waited ? "has stopped" : "may still be running", x.number, work,
      x.state_bytes ? " and resumes from the last checkpoint" : ""));
  return exit_code::ok;
}

} // namespace

void add_break(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "break", "Take a lease away from a holder that is known to be dead");
  cmd->footer(R"(Example:
  leasehold break shard-7 --expect-token 412 --reason "node-b died" --yes

The holder's writes are refused from now on, and the next holder can acquire the
lease immediately. If the work is still running on this machine, break waits and
keeps others out until it has stopped. A live holder on another machine keeps
running until its next call to the store; with --wait, nobody gets the lease
until it has expired, by which time that work has stopped too.

The checkpoint is kept, and the next holder sees the previous exit as
expired. The count of failures starts again, and a quarantine ends. Exits 77 if
the token does not match, 1 if there is neither a lease nor a quarantine.)");
  auto& options = set_action(*cmd, flags, run, break_lease);
  cmd->add_option("work", options.work_id, "The work ID")->required();
  cmd
    ->add_option("--expect-token", options.number,
                 "Its current fencing token, from `leasehold show`")
    ->required();
  cmd
    ->add_option("--reason", options.reason,
                 "The reason, for the history and the audit line")
    ->required();
  cmd->add_flag(
    "--wait", options.waits,
    "Keep others out until the lease expires, in case the holder is alive");
}

} // namespace leasehold::app
