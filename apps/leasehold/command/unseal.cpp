// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/transfer/moving_store.hpp"

namespace leasehold::app {

namespace {

void take_seal_off(const globals& flags, const std::string& name,
                   internal::table_transfer& table, const std::string& seal) {
  auto was_empty = seal.starts_with(filling_seal);
  confirm(
    flags,
    formatted("unsealing {} {}", name,
              seal == internal::moved_seal
                ? "lets it grant leases that the new store may have granted too"
              : was_empty
                ? "deletes the records of its unfinished import"
                : "keeps the records that its unfinished import has replaced"));
  if (was_empty) {
    // The seal is a stored text that keeps the store from granting leases, and
    // an import appends a random number to it. Remove that number before
    // clearing the table, so that an import that is still running fails.
    table.put_seal(std::string{filling_seal});
    table.clear();
  }
  table.remove_seal();
}

int unseal_store(const globals& flags) {
  auto source = choose_store(flags);
  return with_transfer(source, [&](internal::table_transfer& table) {
    auto seal = table.seal();
    if (!seal.empty())
      take_seal_off(flags, source.display(), table, seal);
    print_result(
      flags, {{"unsealed", !seal.empty()}},
      formatted("store {}: {}", source.display(),
                seal.empty() ? "it is not sealed" : "it grants leases again"));
  });
}

} // namespace

void add_unseal(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("unseal", "Give up a move or an unfinished import");
  cmd->footer("Example:\n  leasehold unseal -s sqlite:leases.db\n\n"
              "Once work has run on the new store, move that back instead.");
  set_action(*cmd, flags, run, unseal_store);
}

} // namespace leasehold::app
