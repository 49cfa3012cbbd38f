// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/transaction/routines.hpp"
#include "leasehold/transfer/moving_store.hpp"

namespace leasehold::app {

namespace {

using internal::dialect;

struct guard_options {
  std::string table;
  std::string work_column;
  std::string token_column = "fencing_token";
  std::string dialect_name;
  bool keep_token = false;
};

struct apply_options {
  bool dry_run = false;
  bool show_sql = false;
};

/// Says of a store that it is good, to people or to a program.
void tell_good(const globals& flags, const backend::store_source& source,
               std::string_view words) {
  print_result(flags, {{"store", source.display()}, {"good", true}},
               formatted("store {}: {}", source.display(), words));
}

void print_statements(const globals& flags,
                      const std::vector<std::string>& statements,
                      bool is_mysql) {
  if (wants_document(flags)) {
    print_document(flags, {{"statements", statements}});
    return;
  }
  for (auto& statement : statements)
    // Its client would end the statement at the first semicolon.
    if (is_mysql && statement.find(';') != std::string::npos)
      print(formatted("delimiter //\n{}//\ndelimiter ;\n", statement));
    else
      print(statement + ";\n");
}

void print_statements(const globals& flags,
                      const backend::store_source& source) {
  print_statements(flags, source.schema_statements(), source.kind() == "mysql");
}

backend::store_source choose_database(const globals& flags, store_use use) {
  auto source = choose_store(flags, use);
  if (source.kind() == "leasehold")
    fail(exit_code::usage,
         formatted("store {}: a node does not manage its table for clients; "
                   "run this with the URL of the database",
                   source.display()));
  return source;
}

internal::table_name require_table(const std::string& name, dialect kind) {
  auto table = parse_table_name(name, kind);
  if (!table)
    fail(exit_code::usage, table.error().detail);
  return *table;
}

void require_column(std::string_view option, const std::string& name) {
  if (!internal::is_sql_name(name))
    fail(exit_code::usage,
         formatted("{} {} is not a column name: use at most 63 letters, "
                   "digits and underscores, not starting with a digit",
                   option, internal::printable(name)));
}

void print_transaction(const globals& flags,
                       const backend::store_source& source) {
  auto kind = internal::dialect_named(source.kind());
  if (!kind || !has_fencing_tokens(source))
    fail(exit_code::usage,
         formatted("--transaction needs a lease table in PostgreSQL, "
                   "MariaDB, MySQL or SQLite, which store {} is not; for "
                   "data elsewhere see `leasehold schema guard --help`",
                   source.display()));
  auto table = require_table(source.table(), *kind);
  if (!wants_document(flags))
    print("-- Run one of these in your transaction, directly before COMMIT.\n"
          "-- Turn autocommit off, and bind the token as a 64-bit integer.\n");
  print_statements(
    flags,
    {routine_call(*kind, table, "checkpoint", ":work_id, :token, :state"),
     routine_call(*kind, table, "verify", ":work_id, :token")},
    false);
}

int print_schema(const globals& flags, const bool& wants_transaction) {
  auto source = choose_database(flags, store_use::describe);
  if (wants_transaction)
    print_transaction(flags, source);
  else
    print_statements(flags, source);
  return exit_code::ok;
}

dialect guard_dialect(const globals& flags, const std::string& name) {
  if (!name.empty()) {
    if (auto kind = internal::dialect_named(name))
      return *kind;
    fail(exit_code::usage,
         formatted(
           "--dialect {} is unknown; use postgresql, mariadb, mysql or sqlite",
           internal::printable(name)));
  }
  auto source = choose_store(flags, store_use::describe);
  if (!has_fencing_tokens(source))
    fail(exit_code::usage, formatted("store {} issues no tokens that a guard "
                                     "could compare; use layout=leases",
                                     source.display()));
  auto kind = internal::dialect_named(source.kind());
  if (!kind)
    fail(exit_code::usage,
         formatted("store {} is no SQL database; name that of your table "
                   "with --dialect postgresql, mariadb, mysql or sqlite",
                   source.display()));
  if (!flags.quiet && !has_clock_tokens(source))
    print_diagnostic(
      source, "if it is ever recreated or restored, its tokens go back "
              "and the guard refuses them; remove tokens=counter from its URL");
  return *kind;
}

int print_guard(const globals& flags, const guard_options& options) {
  require_column("--work", options.work_column);
  require_column("--token", options.token_column);
  if (options.work_column == options.token_column)
    fail(exit_code::usage,
         formatted(
           "--work and --token both name column {}; the token needs its own",
           options.work_column));
  auto kind = guard_dialect(flags, options.dialect_name);
  auto table = require_table(options.table, kind);
  auto sql = guard_sql(kind, table, options.work_column, options.token_column,
                       options.keep_token);
  print_statements(flags, sql.render_all("create_guard"),
                   kind == dialect::mysql);
  auto check = sql.render("check_token", {{"arguments", ":work_id, :token"}});
  if (!wants_document(flags))
    print(formatted(
      "-- Set {} to the lease token in every INSERT and UPDATE.\n"
      "-- {}:\n"
      "--   {};\n",
      options.token_column,
      kind == dialect::sqlite
        ? "To delete rows, UPDATE that column to minus the lease token.\n"
          "-- Run this when a run starts; on SQLite it allows no deletes"
        : "This statement shows your token. Run it when a run starts, and\n"
          "-- first in each transaction that changes a work ID or deletes",
      internal::replace_all(check, "\n", "\n--   ")));
  return exit_code::ok;
}

/// Fails, or passes on a warning. Returns whether there was neither.
bool is_complete(const globals& flags, const backend::store_source& source,
                 const backend::failure& got) {
  require_ok(source, got);
  if (!got.detail.empty() && !flags.quiet)
    print_diagnostic(source, got.detail);
  return got.detail.empty();
}

int check_schema(const globals& flags) {
  auto source = choose_store(flags);
  auto has_all = is_complete(flags, source, source.check_schema());
  if (auto why = seal_warning(source); !why.empty())
    return report(source, {ec::store_failed, ec::none, why});
  tell_good(flags, source,
            is_complete(flags, source, source.inspect()) && has_all
              ? "the schema is correct"
              : "otherwise the schema is correct");
  if (list_one(*source.open(), "-").is_replica)
    print_diagnostic(
      source, "it is a replica, so no lease can be acquired; use the primary");
  if (auto warning = clock_warning(source); !warning.empty())
    print_diagnostic(source, warning);
  return exit_code::ok;
}

int apply_schema(const globals& flags, const apply_options& options) {
  auto [dry_run, show_sql] = options;
  auto source = choose_database(flags, dry_run ? store_use::describe
                                               : store_use::connect);
  if (dry_run || show_sql)
    print_statements(flags, source);
  if (dry_run)
    return exit_code::ok;
  auto* words = is_complete(flags, source, source.apply_schema())
                  ? "the schema is in place"
                  : "otherwise the schema is in place";
  if (!show_sql)
    tell_good(flags, source, words);
  else if (!flags.quiet)
    print_stderr(formatted("store {}: {}", source.display(), words));
  return exit_code::ok;
}

} // namespace

void add_schema(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("schema", "Print, check or create the tables");
  cmd->require_subcommand(1);
  cmd->footer("Example:\n  leasehold schema apply --store "
              "postgresql://leasehold@db.internal/leasehold");
  auto* print = cmd->add_subcommand("print", "Print the SQL and exit");
  print->add_flag("--transaction", set_action(*print, flags, run, print_schema),
                  "Print the SQL for a checkpoint in your own transaction");
  auto* check = cmd->add_subcommand(
    "check", "List schema differences; exits 65 if there are any");
  set_action(*check, flags, run, check_schema);
  auto* apply = cmd->add_subcommand(
    "apply", "Create what is missing; running it twice changes nothing");
  auto& options = set_action(*apply, flags, run, apply_schema);
  apply->add_flag("--dry-run", options.dry_run,
                  "Print the SQL and change nothing");
  apply->add_flag("--show-sql", options.show_sql, "Print the SQL as well");
  auto* guard = cmd->add_subcommand(
    "guard", "Print SQL that makes your own table refuse late writers");
  guard->footer("Example:\n  leasehold schema guard orders --work shard "
                "--dialect postgresql | psql shop");
  auto& names = set_action(*guard, flags, run, print_guard);
  guard->add_option("TABLE", names.table, "The table to guard")
    ->required()
    ->type_name("");
  guard
    ->add_option("--work", names.work_column,
                 "Its column that holds the work ID")
    ->required()
    ->type_name("COLUMN");
  guard
    ->add_option("--token", names.token_column,
                 "The column to add (default fencing_token)")
    ->type_name("COLUMN");
  guard
    ->add_option("--dialect", names.dialect_name,
                 "postgresql, mariadb, mysql or sqlite (default: the store's)")
    ->type_name("NAME");
  guard->add_flag("--keep-token", names.keep_token,
                  "Leave the token in the row; not safe with an ORM");
}

} // namespace leasehold::app
