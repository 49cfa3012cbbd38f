// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/command/config_text.hpp"
#include "leasehold/config/effective.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/nearest.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/table.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

std::optional<std::string> variable(const char* name) {
  auto* value = std::getenv(name);
  return value == nullptr || *value == '\0' ? std::nullopt
                                            : std::optional<std::string>{value};
}

int show(const globals& flags) {
  auto loaded = read_config(flags);
  if (!report_problems(loaded, flags.config))
    return exit_code::bad_config;
  auto& settings = loaded.value;
  use_given_store(flags, settings);
  auto choice = open_store(settings);
  if (!choice.source)
    return choice.exit_code;
  auto holder = variable("LEASEHOLD_HOLDER");
  auto override
    = [&](std::string_view path) -> std::pair<std::string, std::string> {
    if (path == "node.holder" && holder)
      return {config::yaml_text(*holder), "from LEASEHOLD_HOLDER"};
    // Without its password. With a file for it, that is shown instead.
    if (path == "store.url" && !flags.store.empty())
      return {config::yaml_text(choice.source->display()),
              fmt::format("from {}", giver_of_store(flags))};
    if (path == "store.url" && settings.store.url_file.empty())
      return {config::yaml_text(choice.source->display()),
              fmt::format("{}:{}", flags.config, loaded.lines["store.url"])};
    return {};
  };
  print(effective_yaml(loaded, flags.config, override));
  return exit_code::ok;
}

std::string counted(std::size_t n, std::string_view what,
                    std::string_view rest = "") {
  return fmt::format("{} {}{}{}", n, what, n == 1 ? "" : "s", rest);
}

/// Looks at the store as a start would, and changes nothing.
int check_store(const backend::store_source& source,
                config::schema_policy policy) {
  auto found = source.prepare_schema(backend::schema_policy::check);
  auto is_made = found.also == ec::schema_missing
                 && policy == config::schema_policy::apply;
  return found.ok() || is_made
           ? exit_code::ok
           : report(source, found.code, found.also, found.detail);
}

/// "f.yaml:3", or "LEASEHOLD_STORE, not f.yaml:3".
std::string origin_of_store(const globals& flags,
                            const config::load_result& loaded) {
  auto pos = loaded.lines.find("store.url");
  if (pos == loaded.lines.end())
    pos = loaded.lines.find("store.url-file");
  auto in_file = pos == loaded.lines.end()
                   ? flags.config
                   : fmt::format("{}:{}", flags.config, pos->second);
  auto giver = giver_of_store(flags);
  return giver.empty() ? in_file : fmt::format("{}, not {}", giver, in_file);
}

/// Whether a command that prints text was asked for something else.
bool wants_other_output(const globals& flags, std::string_view command,
                        std::string_view also = "table") {
  auto& wish = flags.output;
  if (wish == "table" || wish == "wide" || wish == also
      || is_exported("LEASEHOLD_OUTPUT", wish))
    return false;
  complain(fmt::format("--output {}: config {} has no such output; leave the "
                       "option out",
                       wish, command));
  return true;
}

int check(const globals& flags, bool connect) {
  auto loaded = read_config(flags);
  if (!report_problems(loaded, flags.config))
    return exit_code::bad_config;
  auto* settings = &loaded.value;
  use_given_store(flags, *settings);
  auto choice = open_store(*settings);
  if (!choice.source)
    return choice.exit_code;
  if (connect)
    if (auto code = check_store(*choice.source, settings->store.schema);
        code != exit_code::ok)
      return code;
  if (flags.quiet)
    return exit_code::ok;
  std::size_t units = 0;
  std::size_t commands = 0;
  for (auto& pool : settings->pools) {
    units += pool.work.size();
    commands += pool.source.command.empty() ? 0 : 1;
  }
  auto text = fmt::format("{}: good; {}, {}", flags.config,
                          counted(settings->pools.size(), "pool"),
                          counted(units, "unit", " of work"));
  if (commands > 0)
    text += " and what " + counted(commands, "command") + " will list";
  if (!settings->elections.empty())
    text += ", " + counted(settings->elections.size(), "election");
  print(fmt::format("{}, store {} ({}){}\n", text, choice.source->display(),
                    origin_of_store(flags, loaded),
                    connect ? ", which answers" : ""));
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
    auto near = nearest(known, name);
    complain(fmt::format("there is no option {}{}; `leasehold config explain` "
                         "lists all",
                         printable(name),
                         near.empty() ? "" : ". Did you mean " + near + "?"));
    return exit_code::usage;
  }
  print(explain(*found));
  return exit_code::ok;
}

void add_config_show(CLI::App& cmd, globals& flags, chosen& run) {
  auto* show_cmd = cmd.add_subcommand(
    "show", "Print what a file comes to, and where each value is from");
  show_cmd->footer("Example:\n  leasehold config show --config leasehold.yaml");
  show_cmd->callback([&flags, &run] {
    run = [&flags] {
      if (flags.config.empty()) {
        complain("which file? Name it with --config FILE");
        return exit_code::usage;
      }
      if (wants_other_output(flags, "show", "yaml"))
        return exit_code::usage;
      return show(flags);
    };
  });
}

void add_config_explain(CLI::App& cmd, chosen& run) {
  struct wish {
    std::string option;
    bool schema = false;
    bool reference = false;
    bool sample = false;
  };

  auto* explain_cmd
    = cmd.add_subcommand("explain", "Say what the options of a file mean");
  explain_cmd->footer("Example:\n  leasehold config explain store.timeout");
  auto what = std::make_shared<wish>();
  explain_cmd->add_option("option", what->option,
                          "Such as store.timeout, or store for all of them");
  explain_cmd->add_flag("--json-schema", what->schema,
                        "Print a JSON Schema, for editors");
  explain_cmd->add_flag("--reference", what->reference,
                        "Print all of it as one page of Markdown");
  explain_cmd->add_flag("--sample", what->sample,
                        "Print a file with every option and what it means");
  explain_cmd->callback([&run, what] {
    run = [what] {
      if (what->schema + what->reference + what->sample
            + (what->option.empty() ? 0 : 1)
          > 1) {
        complain("config explain prints one thing at a time");
        return exit_code::usage;
      }
      if (!what->option.empty())
        return explain_option(what->option);
      if (what->schema)
        print(configuration_schema());
      else if (what->reference)
        print(configuration_reference());
      else if (what->sample)
        print(sample_file());
      else
        print_table(option_table());
      return exit_code::ok;
    };
  });
}

} // namespace

void add_config(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("config", "Check and explain a configuration");
  cmd->group("Set up");
  cmd->require_subcommand(1);
  auto* check_cmd = cmd->add_subcommand(
    "check", "Report every problem of a file; connects to nothing");
  check_cmd->footer(
    "Examples:\n  leasehold config check --config leasehold.yaml\n"
    "  leasehold config check --connect --config leasehold.yaml\n\n"
    "Exits 0 if the file can be used, 78 if it cannot; with --connect 69 if "
    "the store does\nnot answer and 65 if its table is missing or differs.");
  auto connect = std::make_shared<bool>(false);
  check_cmd->add_flag("--connect", *connect,
                      "Also look at the store and its table");
  check_cmd->callback([&flags, &run, connect] {
    run = [&flags, connect] {
      if (flags.config.empty()) {
        complain("which file? Name it with --config FILE");
        return exit_code::usage;
      }
      if (wants_other_output(flags, "check"))
        return exit_code::usage;
      return check(flags, *connect);
    };
  });
  add_config_show(*cmd, flags, run);
  add_config_explain(*cmd, run);
}

} // namespace leasehold::app
