// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/config/effective.hpp"
#include "leasehold/config_text/config_text.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/store/certificates.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/table.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

/// Fails unless there is a file, and `--output` is a format of `command`.
void check_config_flags(const globals& flags, std::string_view command,
                        std::string_view also = "table") {
  if (flags.config.empty())
    fail(exit_code::usage,
         "no configuration file; name one with --config FILE");
  auto& format = flags.output;
  if (format != "table" && format != "wide" && format != also
      && !is_exported("LEASEHOLD_OUTPUT", format))
    fail(
      exit_code::usage,
      formatted(
        "--output {}: config {} does not support this format; omit the option",
        format, command));
}

int show_config(const globals& flags) {
  check_config_flags(flags, "show", "yaml");
  auto loaded = require_valid(flags, read_any_config(flags));
  auto& settings = loaded.value;
  settle_store(flags, settings);
  auto source = open_store(settings, store_use::describe);
  // Any argument may be a secret.
  if (auto& argv = settings.store.password_command; argv.size() > 1)
    argv = {argv.front(), "***"};
  auto holder = from_environment("LEASEHOLD_HOLDER").value_or("");
  auto override
    = [&](std::string_view path) -> std::pair<std::string, std::string> {
    if (path == "node.holder" && !holder.empty())
      return {config::yaml_text(holder), "from LEASEHOLD_HOLDER"};
    // Without its password. With a file for it, that is shown instead.
    if (path == "store.url" && !flags.store.empty())
      return {config::yaml_text(source.display()),
              formatted("from {}", store_origin(flags))};
    if (path == "store.url" && settings.store.url_file.empty())
      return {config::yaml_text(source.display()),
              formatted("{}:{}", flags.config, loaded.lines["store.url"])};
    return {};
  };
  // Such characters are in quotes, where YAML reads their escapes.
  print(visible(effective_yaml(loaded, flags.config, override)));
  return exit_code::ok;
}

/// Checks the store as a pool does at startup, but changes nothing.
void check_store(const backend::store_source& source,
                 const config::file& settings) {
  auto policy = settings.store.schema;
  auto found = source.prepare_schema(backend::schema_policy::check);
  auto will_be_created = found.also == ec::schema_missing
                         && policy == config::schema_policy::apply;
  if (!will_be_created)
    require_ok(source, found);
  if (found.also == ec::schema_outdated
      && policy != config::schema_policy::apply) {
    require_support(source, settings, found);
    print_diagnostic(source, found.detail);
  }
}

/// "f.yaml:3", or "LEASEHOLD_STORE, not f.yaml:3".
std::string origin_of_store(const globals& flags,
                            const config::load_result& loaded) {
  auto pos = loaded.lines.find("store.url");
  if (pos == loaded.lines.end())
    pos = loaded.lines.find("store.url-file");
  auto in_file = pos == loaded.lines.end()
                   ? flags.config
                   : formatted("{}:{}", flags.config, pos->second);
  auto giver = store_origin(flags);
  return giver.empty() ? in_file : formatted("{}, not {}", giver, in_file);
}

int check_config(const globals& flags, const bool& connect) {
  check_config_flags(flags, "check");
  auto loaded = require_valid(flags, read_any_config(flags));
  auto* settings = &loaded.value;
  settle_store(flags, *settings);
  auto source
    = open_store(*settings, connect ? store_use::connect : store_use::describe);
  require_support(source, *settings);
  require_certificates(source, settings->network);
  if (connect)
    check_store(source, *settings);
  if (flags.quiet)
    return exit_code::ok;
  std::size_t units = 0;
  std::size_t commands = 0;
  for (auto& pool : settings->pools) {
    units += pool.work.size();
    commands += pool.source.command.empty() ? 0 : 1;
  }
  auto text = formatted("{}: good; {}, {} of work", flags.config,
                        counted(settings->pools.size(), "pool"),
                        counted(units, "unit"));
  if (commands > 0)
    text += " plus those listed by " + counted(commands, "command");
  if (!settings->elections.empty())
    text += ", " + counted(settings->elections.size(), "election");
  else if (settings->pools.empty() && settings->network.listen.empty())
    text += " (not enough for leasehold pool)";
  print(formatted("{}, store {} ({}){}\n", text, source.display(),
                  origin_of_store(flags, loaded),
                  connect ? ", which is reachable" : ""));
  for (auto& pool : settings->pools) {
    if (auto& x = pool.schedule; !x.cron.empty())
      print(
        formatted("pool {}: {}{}\n", internal::printable(pool.name),
                  schedule_text(fleet::schedule{x.cron, x.timezone}.text(),
                                system_store_clock()()),
                  x.jitter.count() == 0
                    ? ""
                    : "; plus up to " + internal::format_duration(x.jitter)));
    if (!pool.after.empty())
      print(formatted(
        "pool {}: after {}{}\n", internal::printable(pool.name),
        internal::printable(pool.after),
        std::ranges::contains(settings->pools, pool.after, &config::pool::name)
          ? ""
          : ", which is not in this file"));
  }
  return exit_code::ok;
}

int explain_option(const std::string& name) {
  auto* found = config::find_option(name);
  std::vector<std::string> known;
  for (auto& decl : config::all_options()) {
    auto key = config::key_of(decl.path);
    if (found == nullptr && (key == name || plain_path(decl.path) == name))
      found = &decl;
    known.emplace_back(decl.path);
    known.emplace_back(key);
  }
  if (auto group = option_table(name); found == nullptr && group.size() > 1) {
    print_table(group);
    return exit_code::ok;
  }
  if (found == nullptr) {
    auto near = internal::nearest(known, name);
    fail(exit_code::usage,
         formatted("unknown option {}.{}\n  `leasehold config explain` "
                   "lists them all",
                   internal::printable(name),
                   near.empty() ? "" : " Did you mean " + near + "?"));
  }
  print(explain(*found));
  return exit_code::ok;
}

struct explain_options {
  std::string option;
  bool schema = false;
  bool reference = false;
  bool sample = false;
};

int explain_config(const globals&, const explain_options& what) {
  if (what.schema + what.reference + what.sample + (what.option.empty() ? 0 : 1)
      > 1)
    fail(exit_code::usage,
         "config explain takes only one of OPTION, --json-schema, "
         "--reference and --sample");
  if (!what.option.empty())
    return explain_option(what.option);
  if (what.schema)
    print(configuration_schema());
  else if (what.reference)
    print(configuration_reference());
  else if (what.sample)
    print(sample_file());
  else
    print_table(option_table());
  return exit_code::ok;
}

void add_config_show(CLI::App& cmd, globals& flags, chosen& run) {
  auto* show_cmd = cmd.add_subcommand(
    "show", "Print the effective configuration and the origin of each value");
  show_cmd->footer("Example:\n  leasehold config show --config leasehold.yaml");
  set_action(*show_cmd, flags, run, show_config);
}

void add_config_explain(CLI::App& cmd, globals& flags, chosen& run) {
  auto* explain_cmd
    = cmd.add_subcommand("explain", "Describe the configuration options");
  explain_cmd->footer("Example:\n  leasehold config explain store.timeout");
  auto& what = set_action(*explain_cmd, flags, run, explain_config);
  explain_cmd->add_option(
    "option", what.option,
    "An option such as store.timeout, or a group such as store");
  explain_cmd->add_flag("--json-schema", what.schema,
                        "Print a JSON Schema, for editors");
  explain_cmd->add_flag("--reference", what.reference,
                        "Print the full reference as Markdown");
  explain_cmd->add_flag("--sample", what.sample,
                        "Print a sample file that explains every option");
}

} // namespace

void add_config(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("config", "Check and explain a configuration");
  cmd->require_subcommand(1);
  cmd->footer("Example:\n  leasehold config check --config leasehold.yaml");
  auto* check_cmd = cmd->add_subcommand(
    "check", "Report every problem in a file, without connecting");
  check_cmd->footer(R"(Examples:
  leasehold config check --config leasehold.yaml
  leasehold config check --connect --config leasehold.yaml

Exits 0 if the file can be used, 78 if it cannot; with --connect 69 if the
store does not answer and 65 if its table is missing or differs.)");
  check_cmd->add_flag("--connect",
                      set_action(*check_cmd, flags, run, check_config),
                      "Also connect to the store and check its table");
  add_config_show(*cmd, flags, run);
  add_config_explain(*cmd, flags, run);
}

} // namespace leasehold::app
