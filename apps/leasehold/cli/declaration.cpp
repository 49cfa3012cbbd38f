// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/declaration.hpp"

#include "leasehold/support/text.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace leasehold::app {

namespace {

// Adds an option with a fixed set of values, and checks the value itself.
// Versions of CLI11 differ in what their validators accept, and silently ignore
// an environment variable that a validator refuses.

CLI::Option* add_choice(CLI::App& app, const std::string& names,
                        std::string& value, const std::string& description,
                        const std::vector<std::string>& choices) {
  auto set = '{' + internal::join(choices, ",") + '}';
  auto take = [=, &value](const std::string& text) {
    if (std::ranges::count(choices, text) == 0)
      throw CLI::ValidationError{names.substr(names.find("--")),
                                 text + " not in " + set};
    value = text;
  };
  return app.add_option_function<std::string>(names, take, description)
    ->type_name("TEXT:" + set);
}

/// Returns what the value in `--flag=VALUE` adds to the flag's count: 1 for a
/// word such as "yes", -1 for one such as "no", or the given number. Returns
/// nothing if the value is invalid.
std::optional<long> weight_of_flag(const std::string& text) {
  auto word = internal::to_upper(text);
  if (internal::is_one_of(word, {"TRUE", "ON", "YES", "ENABLE", "T", "Y", "+"}))
    return 1;
  if (internal::is_one_of(
        word, {"FALSE", "OFF", "NO", "DISABLE", "F", "N", "-", "0"}))
    return -1;
  char* end = nullptr;
  auto number = std::strtol(text.c_str(), &end, 10);
  if (end == text.c_str())
    return std::nullopt;
  return std::clamp(number, -100L, 100L);
}

/// Adds a flag for a bool or a count. CLI11's own counting flag can appear as
/// given when it is not, and would then always conflict with the flags that it
/// excludes.
template <class Value>
CLI::Option* add_switch(CLI::App& app, const std::string& names, Value& value,
                        const std::string& description) {
  auto take = [&value](const CLI::results_t& texts) {
    long sum = 0;
    for (auto& text : texts) {
      auto weight = weight_of_flag(text);
      if (!weight)
        return false;
      sum += *weight;
    }
    value = static_cast<Value>(std::max(sum, 0L));
    return true;
  };
  return app.add_option(names, CLI::callback_t{take}, description)
    ->take_last()
    ->expected(0);
}

} // namespace

void set_action(CLI::App& cmd, chosen& run, chosen action) {
  cmd.callback([&run, action = std::move(action)] { run = action; });
}

void set_action(CLI::App& cmd, const globals& flags, chosen& run,
                int (*action)(const globals&)) {
  set_action(cmd, run, [&flags, action] { return action(flags); });
}

void add_options(CLI::App& app, globals& flags) {
  app
    .add_option(
      "-s,--store", flags.store,
      "The store: postgresql://..., mysql://..., redis://..., etcd://..., "
      "kubernetes:, soci:..., sqlite:///..., leasehold://... or memory:")
    ->envname("LEASEHOLD_STORE");
  app.add_option("-c,--config", flags.config, "Configuration file (YAML)")
    ->envname("LEASEHOLD_CONFIG");
  add_choice(app, "-o,--output", flags.output,
             "Output format; wide is a table with more columns",
             {"table", "wide", "json", "ndjson", "yaml", "name"})
    ->envname("LEASEHOLD_OUTPUT");
  app
    .add_option("--timeout", flags.timeout,
                "Store timeout (default: from the file, or 5s; 12s on "
                "Kubernetes); for checkpoint, how long to wait for a reply "
                "(default: while the lease lasts)")
    ->envname("LEASEHOLD_TIMEOUT");
  add_choice(app, "--color", flags.color,
             "When to use color; auto: on a terminal, unless NO_COLOR is set",
             {"auto", "always", "never"})
    ->envname("LEASEHOLD_COLOR");
  add_choice(app, "--log-format", flags.log_format, "Log format",
             {"text", "json"})
    ->envname("LEASEHOLD_LOG_FORMAT");
  add_switch(app, "--no-headers", flags.no_headers, "Omit table headers")
    ->envname("LEASEHOLD_NO_HEADERS");
  add_switch(app, "--yes", flags.yes, "Do not ask before irreversible actions")
    ->envname("LEASEHOLD_YES");
  auto* verbose
    = add_switch(app, "-v,--verbose", flags.verbose, "Log every renewal")
        ->take_all()
        ->envname("LEASEHOLD_VERBOSE");
  add_switch(app, "-q,--quiet", flags.quiet, "Print only warnings and errors")
    ->envname("LEASEHOLD_QUIET")
    ->excludes(verbose);
}

} // namespace leasehold::app
