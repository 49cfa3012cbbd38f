// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/output.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

namespace leasehold::app {

namespace {

struct apply_options {
  bool dry_run = false;
  bool show_sql = false;
};

/// Says of a store that it is good, to people or to a program.
void tell_good(const globals& flags, const backend::store_source& source,
               std::string_view words) {
  if (wants_document(flags))
    print(
      to_document({{"store", source.display()}, {"good", true}}, flags.output));
  else if (!flags.quiet)
    tell(fmt::format("store {}: {}", source.display(), words));
}

void print_statements(const globals& flags,
                      const backend::store_source& source) {
  auto statements = source.schema_statements();
  if (wants_document(flags)) {
    print(to_document({{"statements", statements}}, flags.output));
    return;
  }
  for (auto& statement : statements)
    print(statement + ";\n");
}

int print_schema(const globals& flags) {
  auto source = choose_store(flags);
  print_statements(flags, source);
  return exit_code::ok;
}

int check_schema(const globals& flags) {
  auto source = choose_store(flags);
  require_ok(source, source.check_schema());
  tell_good(flags, source, "the schema is correct");
  if (list_one(*source.open(), "-").is_replica)
    complain(source,
             "it is a replica, so no lease can be acquired; use the primary");
  if (auto warning = clock_warning(source); !warning.empty())
    complain(source, warning);
  return exit_code::ok;
}

int apply_schema(const globals& flags, const apply_options& options) {
  auto [dry_run, show_sql] = options;
  auto source = choose_store(flags);
  if (dry_run || show_sql)
    print_statements(flags, source);
  if (dry_run)
    return exit_code::ok;
  require_ok(source, source.apply_schema());
  if (!show_sql)
    tell_good(flags, source, "the schema is in place");
  else if (!flags.quiet)
    tell(fmt::format("store {}: the schema is in place", source.display()));
  return exit_code::ok;
}

} // namespace

void add_schema(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("schema", "Print, check or create the tables");
  cmd->group("Set up");
  cmd->require_subcommand(1);
  cmd->footer("Example:\n  leasehold schema apply --store "
              "postgresql://leasehold@db.internal/leasehold");
  auto* print = cmd->add_subcommand("print", "Print the SQL and exit");
  set_action(*print, run, [&flags] { return print_schema(flags); });
  auto* check = cmd->add_subcommand(
    "check", "List schema differences; exits 65 if there are any");
  set_action(*check, run, [&flags] { return check_schema(flags); });
  auto* apply = cmd->add_subcommand(
    "apply", "Create what is missing; running it twice changes nothing");
  auto& options = set_action(*apply, flags, run, apply_schema);
  apply->add_flag("--dry-run", options.dry_run,
                  "Print the SQL and change nothing");
  apply->add_flag("--show-sql", options.show_sql, "Print the SQL as well");
}

} // namespace leasehold::app
