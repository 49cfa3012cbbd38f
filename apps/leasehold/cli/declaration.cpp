// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/declaration.hpp"

#include <CLI/CLI.hpp>

#include <utility>

namespace leasehold::app {

void set_action(CLI::App& cmd, chosen& run, chosen action) {
  cmd.callback([&run, action = std::move(action)] { run = action; });
}

void add_options(CLI::App& app, globals& flags) {
  app
    .add_option(
      "-s,--store", flags.store,
      "The store: postgresql://..., mysql://..., redis://..., etcd://..., "
      "sqlite:///..., leasehold://... or memory:")
    ->envname("LEASEHOLD_STORE");
  app.add_option("-c,--config", flags.config, "Configuration file (YAML)")
    ->envname("LEASEHOLD_CONFIG");
  app
    .add_option("-o,--output", flags.output,
                "Output format; wide is a table with more columns")
    ->envname("LEASEHOLD_OUTPUT")
    ->check(CLI::IsMember({"table", "wide", "json", "ndjson", "yaml", "name"}));
  app
    .add_option("--timeout", flags.timeout,
                "Store timeout (default: from the file, or 5s); for "
                "checkpoint, how long to wait for a reply (default: while the "
                "lease lasts)")
    ->envname("LEASEHOLD_TIMEOUT");
  app
    .add_option(
      "--color", flags.color,
      "When to use color; auto: on a terminal, unless NO_COLOR is set")
    ->envname("LEASEHOLD_COLOR")
    ->check(CLI::IsMember({"auto", "always", "never"}));
  app.add_option("--log-format", flags.log_format, "Log format")
    ->envname("LEASEHOLD_LOG_FORMAT")
    ->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--no-headers", flags.no_headers, "Omit table headers")
    ->envname("LEASEHOLD_NO_HEADERS");
  app.add_flag("--yes", flags.yes, "Do not ask before irreversible actions")
    ->envname("LEASEHOLD_YES");
  auto* verbose
    = app.add_flag("-v,--verbose", flags.verbose, "Log every renewal")
        ->envname("LEASEHOLD_VERBOSE");
  app.add_flag("-q,--quiet", flags.quiet, "Print only warnings and errors")
    ->envname("LEASEHOLD_QUIET")
    ->excludes(verbose);
}

} // namespace leasehold::app
