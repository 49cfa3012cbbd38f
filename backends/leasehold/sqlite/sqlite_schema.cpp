// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/sqlite/sqlite_clock.hpp"
#include "leasehold/sqlite/sqlite_connection.hpp"
#include "leasehold/sqlite/sqlite_spare.hpp"
#include "leasehold/transaction/routines.hpp"

#include <array>
#include <optional>

namespace leasehold::internal {

namespace {

constexpr std::array<expected_column, 12> lease_columns{{
  {"work_id", "text"},
  {"holder_id", "text"},
  {"fencing_token", "bigint"},
  {"expires_at", "bigint"},
  {"exit_mode", "text"},
  {"prev_exit_mode", "text"},
  {"prev_holder_id", "text"},
  {"acquired_at", "bigint"},
  {"updated_at", "bigint"},
  {"request_id", "bigint"},
  {"checkpoint_seq", "bigint"},
  {"checkpoint", "blob"},
}};

constexpr std::array<expected_column, 2> counter_columns{{
  {"id", "bigint"},
  {"last_number", "bigint"},
}};

found_columns columns_of(soci::session& session, std::string table) {
  found_columns found;
  std::string name;
  std::string type;
  sqlite_statement stmt{session,
                        sql_text{dialect::sqlite, {}}.render("check_columns"),
                        {{":table", &table}, {"name", &name}, {"type", &type}}};
  for (auto more = stmt.first(); more; more = stmt.next())
    found[name].type = type;
  return found;
}

schema_report check_tables(soci::session& sql, const sqlite_options& options) {
  schema_report report{options};
  auto& table = options.table;
  auto counter = table.sequence_base();
  auto found = columns_of(sql, table.base);
  report.compare(table.base, lease_columns, found);
  report.compare_details(dialect::sqlite, found);
  report.compare(counter, counter_columns, columns_of(sql, counter));
  if (!report.is_clean())
    return report;
  long long last = 0;
  long long highest = 0;
  sqlite_statement{sql,
                   sql_text{dialect::sqlite, table}.render("check_counter"),
                   {{"last_number", &last}, {"highest", &highest}}}
    .run();
  if (last < 0)
    report.add_difference("table " + counter + " has no row");
  if (last < highest)
    report.add_counter_behind("table " + counter, std::to_string(highest));
  return report;
}

bool has_routines(soci::session& sql, const table_name& table) {
  auto count = 0;
  sql << schema_sql(dialect::sqlite, table).render("check_routines"),
    soci::into(count);
  return count == 2;
}

/// Creates the views and triggers through which users checkpoint in their own
/// transactions. A failure is only a warning, because a table of the user may
/// have one of their names.
backend::failure create_routines(soci::session& sql,
                                 const sqlite_options& options) {
  try {
    auto text = schema_sql(dialect::sqlite, options.table);
    for (auto& stmt : text.render_all("drop_routines"))
      sql << stmt;
    for (auto& stmt : routine_statements(text))
      sql << stmt;
    return {};
  } catch (const soci::soci_error& e) {
    return routines_missing(options.table, explain_fault(e, options).detail);
  }
}

} // namespace

backend::failure check_sqlite_schema(const sqlite_options& options) {
  try {
    auto connection = std::make_unique<sqlite_connection>(
      options, false, limit_clock::now() + options.timeout);
    auto found = check_tables(connection->sql(), options).result();
    if (found.ok() && options.spare)
      options.spare->offer(std::move(connection));
    return found;
  } catch (const std::exception& e) {
    return explain_fault(e, options);
  }
}

backend::failure apply_sqlite_schema(const sqlite_options& options) {
  backend::failure found;
  std::optional<schema_report> before;
  try {
    sqlite_connection connection{
      options, true, limit_clock::now() + apply_timeout(options.timeout)};
    auto& sql = connection.sql();
    found = before.emplace(check_tables(sql, options)).result_before_apply();
    if (found.also != ec::schema_missing && found.also != ec::schema_outdated
        && (!found.ok() || has_routines(sql, options.table)))
      return found;
    sql << "begin immediate";
    const sql_text text{dialect::sqlite, options.table};
    for (auto& stmt : text.render_all("create_tables"))
      sql << stmt;
    schema_report missing{options};
    missing.compare_details(dialect::sqlite,
                            columns_of(sql, options.table.base));
    for (auto& column : missing.additions())
      sql << "alter table " << options.table.quoted() << " add column "
          << column;
    auto warning = create_routines(sql, options);
    sql << text.render("repair_counter");
    sqlite_clock{options}.rebase(sql);
    sql << "commit";
    auto left = check_tables(sql, options).result_after_apply();
    return left.ok() ? warning : left;
  } catch (const std::exception& e) {
    auto why = explain_fault(e, options);
    return found.also == ec::schema_outdated ? before->not_upgraded(why) : why;
  }
}

} // namespace leasehold::internal
