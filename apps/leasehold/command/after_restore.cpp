// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/session/token_jump.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/transfer/moving_store.hpp"

namespace leasehold::app {

namespace {

/// Raises the counter of fencing tokens `by` so much. With 0, the new value is
/// derived from the store's clock.
int jump_tokens(const globals& flags, const std::int64_t& by) {
  auto source = choose_store(flags);
  return with_transfer(source, [&](internal::table_transfer& table) {
    auto first = first_record(source);
    if (auto seal = table.seal(); !seal.empty())
      refuse_store(explain_seal(seal));
    // A restored token counter may be older than the records, so their highest
    // token counts too.
    auto last
      = std::max(table.last_token(), survey_records(source).highest_token);
    if (last >= internal::implausible_token)
      refuse_store(formatted("its counter is at {}, which is close to the "
                             "maximum; correct it if it was set by accident",
                             last));
    auto target = by != 0 ? last + by
                          : internal::jump_after_restore(last, first.now_us,
                                                         table.runs_ahead());
    if (constexpr auto exact = std::int64_t{1} << 53;
        last < exact && target >= exact)
      fail(exit_code::usage,
           formatted("token {} would be too large for the numbers of JSON; "
                     "choose a smaller --by",
                     target));
    table.raise_tokens(target);
    if (table.last_token() < target)
      refuse_store("its counter of tokens is missing; run `leasehold schema "
                   "apply`, and repeat this command");
    print_result(flags, {{"jumped_by", target - last}, {"last_token", target}},
                 formatted("store {}: tokens jump by {}; the next is above {}",
                           source.display(), target - last, target));
    // Warn if the store has no records: on Redis and etcd, a mistyped table
    // name in the URL causes no error, and looks like an empty table.
    if (first.rows.empty() && !flags.quiet)
      print_diagnostic(source,
                       "it has no records; if you have restored any, check the "
                       "URL and the restore");
  });
}

} // namespace

void add_after_restore(CLI::App& app, globals& flags, chosen& run) {
  constexpr std::int64_t longest_jump = 1'000'000'000'000'000;
  auto* cmd = app.add_subcommand(
    "after-restore", "Keep a restored store from repeating fencing tokens");
  cmd->footer("Example:\n  leasehold after-restore -s sqlite:leases.db\n\n"
              "Run it before any process uses the store. Only the counter of "
              "tokens changes.\n"
              "It jumps to the store's time in microseconds, so tokens then "
              "need 64 bits.");
  auto& by = set_action(*cmd, flags, run, jump_tokens);
  cmd
    ->add_option("--by", by,
                 "Jump by this much instead: more than the tokens issued since "
                 "the backup")
    ->check(CLI::Range(std::int64_t{1}, longest_jump));
}

} // namespace leasehold::app
