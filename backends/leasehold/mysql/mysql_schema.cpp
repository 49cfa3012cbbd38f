// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/transaction/routines.hpp"

#include <array>
#include <chrono>
#include <cstdio>
#include <span>
#include <thread>

namespace leasehold::internal {

extern const std::string_view mysql_schema;

namespace {

// All processes that apply a schema agree on this name.
constexpr std::string_view apply_lock = "leasehold schema";

constexpr std::array<expected_column, 13> lease_columns{{
  {"work_id", "varbinary(512)"},
  {"holder_id", "varbinary(512)"},
  {"fencing_token", "bigint"},
  {"expires_at", "bigint"},
  {"exit_mode", "varchar(16)"},
  {"prev_exit_mode", "varchar(16)"},
  {"prev_holder_id", "varbinary(512)"},
  {"acquired_at", "bigint"},
  {"updated_at", "bigint"},
  {"request_id", "bigint"},
  {"checkpoint_seq", "bigint"},
  {"checkpoint_bytes", "bigint"},
  {"checkpoint", "longblob"},
}};

constexpr std::array<expected_column, 2> counter_columns{{
  {"id", "tinyint"},
  {"last_number", "bigint"},
}};

/// As SQL. Names contain neither quotes nor backslashes.
std::string database_of(const table_name& table) {
  return table.schema.empty() ? "database()" : "'" + table.schema + "'";
}

/// Compares a database with what the store needs.
class schema_check {
public:
  schema_check(mysql_connection& connection, const mysql_options& options,
               limit_clock::time_point end)
    : connection_(connection), options_(options), end_(end),
      report_(options), counter_{options.table.schema,
                                 options.table.sequence_base()} {
    // nop
  }

  schema_report run() {
    if (succeeded(check_version(connection_, end_))
        && check_table(options_.table, lease_columns))
      check_table(counter_, counter_columns);
    if (report_.is_clean())
      check_counter();
    if (report_.is_clean())
      check_privileges();
    return report_;
  }

private:
  bool succeeded(const mysql_reply& res) {
    if (!res.ok())
      report_.abort(explain_fault(res, options_, false).why);
    return res.ok();
  }

  /// The first column is the key. Returns whether the server answered.
  bool check_table(const table_name& table,
                   std::span<const expected_column> expected) {
    auto where = " where c.table_schema = " + database_of(table)
                 + " and c.table_name = '" + table.base + "'";
    auto res = connection_.run(
      "select c.column_name, lower(c.column_type), c.column_key, t.engine,"
      " (select count(*) from information_schema.statistics s"
      "  where s.table_schema = c.table_schema"
      "  and s.table_name = c.table_name and s.index_name = 'PRIMARY')"
      " from information_schema.columns c join information_schema.tables t"
      " on t.table_schema = c.table_schema and t.table_name = c.table_name"
        + where,
      end_);
    if (!succeeded(res))
      return false;
    found_columns found;
    std::string engine = "InnoDB";
    for (auto& row = res.rows(); row.next();) {
      auto& [type, flaw] = found[std::string{row.bytes(0)}];
      type = row.bytes(1);
      // Older servers add a display width.
      if (auto pos = type.find("int("); pos != std::string::npos)
        type.erase(pos + 3, type.find(')') - pos - 2);
      if (row.bytes(0) == expected.front().name
          && (row.bytes(2) != "PRI" || row.integer(4) != 1))
        flaw = "is not the key";
      engine = row.bytes(3);
    }
    if (engine != "InnoDB")
      report_.add_difference("table " + table.plain() + " uses " + engine
                             + " instead of InnoDB");
    report_.compare(table.plain(), expected, found);
    if (&table == &options_.table)
      report_.compare_details(dialect::mysql, found);
    return true;
  }

  /// Reads counter and tokens in one statement, and so from one snapshot.
  void check_counter() {
    auto highest = [this](const char* comparison) {
      return ", (select coalesce(max(fencing_token), 0) from "
             + options_.table.quoted(mysql_quote) + " where fencing_token "
             + comparison + std::to_string(implausible_token) + ")";
    };
    auto res = connection_.run(
      "select (select last_number from " + counter_.quoted(mysql_quote)
        + " where id = 1)" + highest("< ") + highest(">= "),
      end_);
    if (!succeeded(res))
      return;
    auto& row = res.rows();
    row.next();
    if (row.is_null(0))
      report_.add_difference("table " + counter_.plain() + " has no row");
    else if (row.integer(0) < row.integer(1))
      report_.add_counter_behind("table " + counter_.plain(), row.bytes(1),
                                 true);
    else if (row.integer(0) < row.integer(2))
      report_.add_implausible_token(row.bytes(2));
  }

  /// No query covers all sources of privileges, so this runs statements that
  /// match no row.
  void check_privileges() {
    auto probe = [this](const table_name& table, std::string_view sql) {
      auto res = connection_.run(
        substitute(sql, {{"<table>", table.quoted(mysql_quote)}}), end_);
      if (res.state == mysql_reply::status::lost)
        succeeded(res);
      else if (res.number == 1142 || res.number == 1143)
        report_.add_denial("table " + table.plain() + ": this user may not "
                           + std::string{sql.substr(0, sql.find(' '))});
    };
    probe(options_.table,
          "insert into <table> (work_id, holder_id, fencing_token, expires_at,"
          " acquired_at, updated_at) select '', '', 0, 0, 0, 0 from dual"
          " where false");
    probe(options_.table, "update <table> set fencing_token = 0 where false");
    probe(options_.table, "delete from <table> where false");
    probe(counter_, "update <table> set last_number = 0 where false");
  }

  mysql_connection& connection_;
  const mysql_options& options_;
  limit_clock::time_point end_;
  schema_report report_;
  const table_name counter_;
};

bool is_denied(const mysql_reply& res) {
  return res.number == 1044 || res.number == 1142 || res.number == 1370;
}

failure add_details(mysql_connection& connection, const mysql_options& options,
                    const schema_report& report, limit_clock::time_point end) {
  // A wait for the table blocks all later statements, including renewals. So
  // attempts are as short as the server allows, with pauses.
  constexpr auto pause = std::chrono::seconds{1};
  auto sql = "set session lock_wait_timeout = 1; alter table "
             + options.table.quoted(mysql_quote);
  for (auto& column : report.additions())
    sql.append(" add column ").append(column).append(",");
  sql.pop_back();
  for (;;) {
    auto res = connection.run(sql, end);
    // A duplicate column: someone else was quicker.
    if (res.ok() || res.number == 1060)
      return {};
    auto fault = explain_fault(res, options, false);
    if (is_denied(res))
      fault.why.detail = "MySQL: " + res.message
                         + "; apply the schema as a user who may alter tables";
    if (!fault.retry || limit_clock::now() + 3 * pause >= end)
      return report.not_upgraded(fault.why, is_denied(res));
    std::this_thread::sleep_for(pause);
  }
}

/// Brings tables that work to the current format version.
failure upgrade(mysql_connection& connection, const mysql_options& options,
                const schema_report& report, bool are_new,
                limit_clock::time_point end) {
  auto is_old = !report.additions().empty();
  if (is_old)
    if (auto why = add_details(connection, options, report, end);
        why.also != ec::none)
      return why;
  auto& table = options.table;
  auto all = routine_statements(dialect::mysql, table);
  auto res = connection.run(
    "select instr(routine_definition, '" + std::string{alone_text}
      + "') = 0"
        " from information_schema.routines where routine_schema = "
      + database_of(table) + " and routine_name in ('"
      + named_after(table, "checkpoint").base + "', '"
      + named_after(table, "verify").base + "')",
    end);
  // MySQL could only drop them, with their grants, and calls would fail.
  auto replaces = false;
  if (res.ok() && connection.version().find("MariaDB") != std::string::npos)
    while (res.rows().next())
      replaces = replaces || res.rows().integer(0) != 0;
  if (res.ok() && res.rows().size() == all.size() && !replaces)
    return {};
  for (auto& stmt : all) {
    if (replaces)
      stmt
        = substitute(stmt, {{"create procedure", "create or replace procedure"},
                            {"/*M! if not exists */", ""}});
    res = connection.run(stmt, end);
    // A user without rights to procedures does not see that they exist.
    if (is_denied(res) && !is_old && !are_new)
      break;
    if (!res.ok() && res.number != 1304) // it exists
      return routines_missing(
        table, "MySQL: " + res.message
                 + "; apply the schema as a user who may create routines");
  }
  return {};
}

} // namespace

// An old server runs most statements, but no claim. The version alone does not
// decide, because compatible servers have their own numbering.
mysql_reply check_version(mysql_connection& connection,
                          limit_clock::time_point end) {
  auto result = connection.connect(end);
  auto& version = connection.version();
  std::array<int, 3> number{};
  auto is_known = std::sscanf(version.c_str(), "%d.%d.%d", number.data(),
                              &number[1], &number[2])
                  == 3;
  auto needed = version.find("MariaDB") != std::string::npos
                  ? std::array{10, 6, 0}
                  : std::array{8, 0, 21};
  if (!result.ok() || !is_known || number >= needed)
    return result;
  // Some only warn here, but would fail in an update.
  result = connection.run("select unhex(j.o) from json_table('[null]', '$[*]'"
                          " columns (o varchar(9) path '$')) j; show warnings",
                          end);
  if (result.state == mysql_reply::status::lost
      || (result.ok() && result.rows().size() == 0))
    return result;
  result.state = mysql_reply::status::refused;
  result.number = unfit_number;
  result.message = "the server is version " + version
                   + ", which is too old for leases: they need MySQL 8.0.21, "
                     "MariaDB 10.6 or later; plain locks (?layout=locks) do "
                     "not";
  return result;
}

std::vector<std::string> mysql_schema_statements(const table_name& table) {
  return schema_statements(mysql_schema, table, mysql_quote);
}

failure check_mysql_schema(const mysql_options& options) {
  mysql_connection connection{options.connection};
  auto end = limit_clock::now() + options.connection.timeout;
  return schema_check{connection, options, end}.run().result();
}

failure apply_mysql_schema(mysql_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  mysql_connection connection{options.connection};
  auto end = limit_clock::now() + options.connection.timeout;
  // If nothing is missing, this takes no lock and needs no privileges.
  auto before = schema_check{connection, options, end}.run();
  if (before.is_clean())
    return upgrade(connection, options, before, false, end);
  if (auto found = before.result(); found.also != ec::schema_missing)
    return found;
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(
    options.connection.timeout * 7 / 10);
  auto locked
    = connection.run("select get_lock('" + std::string{apply_lock} + "', "
                       + std::to_string(seconds.count()) + ")",
                     end);
  if (locked.state == mysql_reply::status::lost)
    return explain_fault(locked, options, false).why;
  // A cluster may forbid the lock. Concurrent callers then repeat each other.
  if (locked.ok() && (!locked.rows().next() || locked.rows().integer(0) != 1))
    return {ec::unavailable, ec::none,
            "MySQL: another process has been changing the schema for too long"};
  for (auto& step : mysql_schema_statements(options.table)) {
    auto res = call_deadline{end}.run(
      [&] { return connection.run(step, end); },
      [&](auto& refusal) {
        return explain_fault(refusal, options, false).retry;
      });
    if (!res.ok()) {
      auto result
        = explain_fault(res, options, res.state == mysql_reply::status::lost)
            .why;
      if (result.also == ec::schema_missing)
        result.also = ec::none;
      if (res.number == 1142)
        result.detail = "MySQL: " + res.message
                        + "; apply the schema as a user who may create tables";
      return result;
    }
  }
  if (locked.ok())
    connection.run("select release_lock('" + std::string{apply_lock} + "')",
                   end);
  auto after = schema_check{connection, options, end}.run();
  return after.is_clean() ? upgrade(connection, options, after, true, end)
                          : after.result_after_apply();
}

} // namespace leasehold::internal
