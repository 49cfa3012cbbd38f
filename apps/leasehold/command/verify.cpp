// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/process/checkpoint/checkpoint_client.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/records.hpp"

#include <cstdlib>

namespace leasehold::app {

namespace {

struct verify_options {
  std::string work_id;
  std::int64_t number = 0;
};

/// Whether `verify` should ask the runner (the leasehold process that holds the
/// lease) instead of the store. It should if it was started under the lease on
/// `work_id` and has no store configured. JSON and YAML output always need the
/// store, which alone knows all their fields.
bool is_for_runner(const globals& flags, const std::string& work_id) {
  return flags.store.empty() && flags.config.empty()
         && !asks_for_document(flags)
         && std::getenv("LEASEHOLD_SOCKET") != nullptr
         && is_exported("LEASEHOLD_WORK_ID", work_id);
}

int verify_with_runner(const globals& flags, const std::string& work_id,
                       std::int64_t number) {
  auto timeout = timeout_of(flags, std::chrono::seconds{30});
  auto runner = process::checkpoint_client::from_environment(timeout);
  // Reading the state makes the runner ask the store, which knows of a
  // `leasehold break` before the runner does.
  auto got = runner.get();
  if (got.ok())
    got = runner.window();
  if (!got.ok() && got.exit_code != exit_code::lost)
    fail(got.exit_code, formatted("verify: {}", got.message));
  auto is_own = is_exported("LEASEHOLD_TOKEN", std::to_string(number));
  if (got.ok() && is_own && got.window_left > duration{0})
    return exit_code::ok;
  if (!flags.quiet)
    print_diagnostic(
      formatted("token {} is not current: {}", number,
                !got.ok() ? got.message
                : is_own  ? "the lease has lapsed"
                          : formatted("{} is held under a different token",
                                      internal::printable(work_id))));
  return exit_code::no;
}

int verify(const globals& flags, const verify_options& options) {
  auto& [work_id, number] = options;
  if (is_for_runner(flags, work_id))
    return verify_with_runner(flags, work_id, number);
  auto found = find_lease(flags, work_id);
  if (found.got.is_replica) {
    print_diagnostic(found.source,
                     formatted("it is a replica, which may lag and cannot tell "
                               "whether token {} is current; query the primary",
                               number));
    return exit_code::store_unavailable;
  }
  auto& x = found.lease();
  auto now = found.got.now_us;
  auto current = x.number == number && state_of(x, now) == "held";
  if (wants_document(flags)) {
    auto document = to_json(x, now);
    document["verified_token"] = number;
    document["current"] = current;
    print_document(flags, document);
  } else if (!current && !flags.quiet) {
    print_diagnostic(formatted("token {} is not current: {} is {}", number,
                               internal::printable(work_id),
                               describe_lease(x, now)));
  }
  return current ? exit_code::ok : exit_code::no;
}

} // namespace

void add_verify(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "verify", "Check whether a fencing token is still current");
  cmd->footer(R"(Example, before a side effect outside the store:
  leasehold verify "$LEASEHOLD_WORK_ID" "$LEASEHOLD_TOKEN" && send-report

Exits 0 if the lease is held under this token, 1 if it is not or has lapsed. The
lease can still be lost right after the check; to be safe, the receiving system
must check the token itself.

A command running under the lease needs no --store: its parent queries the
store.)");
  auto& options = set_action(*cmd, flags, run, verify);
  cmd->add_option("work", options.work_id, "The work ID")->required();
  cmd->add_option("token", options.number, "The fencing token")->required();
}

} // namespace leasehold::app
