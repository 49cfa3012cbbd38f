// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/transaction/routines.hpp"

#include <array>
#include <chrono>
#include <span>
#include <thread>

namespace leasehold::internal {

namespace {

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

/// Compares a database with what the store needs.
class schema_check {
public:
  schema_check(mysql_connection& connection, const mysql_options& options,
               limit_clock::time_point end)
    : connection_(connection), options_(options), end_(end), report_(options),
      sql_(schema_sql(dialect::mysql, options.table)),
      counter_{options.table.schema, options.table.sequence_base()} {
    // nop
  }

  schema_report run() {
    if (succeeded(check_version(connection_, end_))
        && check_table(options_.table, lease_columns))
      check_table(counter_, counter_columns);
    if (report_.is_clean())
      check_counter();
    if (report_.is_clean()) {
      check_privileges(options_.table, "check_table_privileges");
      check_privileges(counter_, "check_counter_privileges");
    }
    return report_;
  }

private:
  bool succeeded(const mysql_reply& res) {
    if (!res.ok())
      report_.abort(explain_fault(res, options_, false).why);
    return res.ok();
  }

  /// Compares a table with the `expected` columns, of which the first must be
  /// the key. Returns whether the server answered.
  bool check_table(const table_name& table,
                   std::span<const expected_column> expected) {
    auto res = connection_.run(
      sql_.render("check_columns", {{"checked_table", table.base}}), end_);
    if (!succeeded(res))
      return false;
    found_columns found;
    std::string engine = "InnoDB";
    for (auto& row = res.rows(); row.next();) {
      auto& [type, flaw] = found[std::string{row.bytes("name")}];
      type = row.bytes("type");
      // Older servers report a display width, as in "bigint(20)".
      if (auto pos = type.find("int("); pos != std::string::npos)
        type.erase(pos + 3, type.find(')') - pos - 2);
      if (row.bytes("name") == expected.front().name
          && row.integer("is_key") == 0)
        flaw = "is not the key";
      engine = row.bytes("engine");
    }
    if (engine != "InnoDB")
      report_.add_difference("table " + table.plain() + " uses " + engine
                             + " instead of InnoDB");
    report_.compare(table.plain(), expected, found);
    if (&table == &options_.table)
      report_.compare_details(dialect::mysql, found);
    return true;
  }

  void check_counter() {
    auto res = connection_.run(sql_.render("check_counter"), end_);
    if (!succeeded(res))
      return;
    auto& row = res.first_row();
    auto counter = "table " + counter_.plain();
    if (row.is_null("last_number"))
      report_.add_difference(counter + " has no row");
    else if (row.integer("last_number") < row.integer("highest"))
      report_.add_counter_behind(counter, row.bytes("highest"));
    else if (row.integer("last_number") < row.integer("implausible"))
      report_.add_implausible_token(row.bytes("implausible"));
  }

  void check_privileges(const table_name& table, std::string_view call) {
    for (auto& stmt : sql_.render_all(call)) {
      auto res = connection_.run(stmt, end_);
      if (res.state == mysql_reply::status::lost)
        succeeded(res);
      else if (res.number == 1142 || res.number == 1143)
        report_.add_denial("table " + table.plain() + ": this user may not "
                           + stmt.substr(0, stmt.find(' ')));
    }
  }

  mysql_connection& connection_;
  const mysql_options& options_;
  limit_clock::time_point end_;
  schema_report report_;
  const sql_text sql_;
  const table_name counter_;
};

bool is_denied(const mysql_reply& res) {
  return res.number == 1044 || res.number == 1142 || res.number == 1370;
}

backend::failure add_details(mysql_connection& connection,
                             const mysql_options& options,
                             const schema_report& report,
                             limit_clock::time_point end) {
  // While `alter table` waits for its lock, it blocks all later statements on
  // the table, including renewals. So each attempt waits as briefly as the
  // server allows, and a pause follows it.
  constexpr auto pause = std::chrono::seconds{1};
  auto sql = "set session lock_wait_timeout = 1; alter table "
             + options.table.quoted(quote_of(dialect::mysql)) + " add column "
             + join(report.additions(), ", add column ");
  for (;;) {
    auto res = connection.run(sql, end);
    // A duplicate column: another process has added it meanwhile.
    if (res.ok() || res.number == 1060)
      return {};
    auto fault = explain_fault(res, options, false);
    if (is_denied(res))
      fault.why.detail = "MySQL: " + res.message
                         + "; apply the schema as a user who may alter tables";
    if (!fault.retry || limit_clock::now() + 3 * pause >= end)
      return report.not_upgraded(fault.why);
    std::this_thread::sleep_for(pause);
  }
}

/// Upgrades usable tables to the current format version, and creates their
/// routines.
backend::failure upgrade(mysql_connection& connection,
                         const mysql_options& options,
                         const schema_report& report, bool are_new,
                         limit_clock::time_point end) {
  auto is_old = !report.additions().empty();
  if (is_old)
    if (auto why = add_details(connection, options, report, end); !why.ok())
      return why;
  auto& table = options.table;
  auto sql = schema_sql(dialect::mysql, table);
  auto res = connection.run(sql.render("check_routines"), end);
  // Only MariaDB can replace outdated routines. MySQL would have to drop them,
  // which loses their grants and makes calls fail.
  auto replaces = false;
  if (res.ok() && connection.version().contains("MariaDB"))
    while (res.rows().next())
      replaces = replaces || res.rows().integer("is_outdated") != 0;
  auto all = routine_statements(sql, replaces);
  if (res.ok() && res.rows().size() == all.size() && !replaces)
    return {};
  for (auto& stmt : all) {
    res = connection.run(stmt, end);
    // A user without rights to procedures cannot see them, so they may well
    // exist. Ignore the denial, unless the tables were just created or
    // upgraded.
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

// A server that is too old runs most of our statements, but not the one that
// acquires leases. A low version number is no proof, because compatible servers
// have their own numbering. So such a server is tested for JSON_TABLE.
mysql_reply check_version(mysql_connection& connection,
                          limit_clock::time_point end) {
  auto result = connection.connect(end);
  auto& version = connection.version();
  std::array<int, 3> number{};
  auto is_known = std::sscanf(version.c_str(), "%d.%d.%d", number.data(),
                              &number[1], &number[2])
                  == 3;
  auto needed
    = version.contains("MariaDB") ? std::array{10, 6, 0} : std::array{8, 0, 21};
  if (!result.ok() || !is_known || number >= needed)
    return result;
  result = connection.run(
    sql_text{dialect::mysql, {}}.render("check_json_table"), end);
  if (result.state == mysql_reply::status::lost
      || (result.ok() && result.rows().size() == 0))
    return result;
  result.state = mysql_reply::status::refused;
  result.number = unfit_number;
  result.message = "the server is version " + version
                   + ", and lacks JSON_TABLE, which leases need; use MySQL "
                     "8.0.21, MariaDB 10.6 or later, or a soci:mysql: URL; "
                     "plain locks (?layout=locks) work without it";
  return result;
}

backend::failure check_mysql_schema(const mysql_options& options,
                                    mysql_connection& connection) {
  auto end = limit_clock::now() + options.connection.timeout;
  return schema_check{connection, options, end}.run().result();
}

backend::failure apply_mysql_schema(mysql_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  mysql_connection connection{options.connection};
  auto end = limit_clock::now() + options.connection.timeout;
  // If nothing is missing, this takes no lock and needs no privileges.
  auto before = schema_check{connection, options, end}.run();
  if (before.is_clean())
    return upgrade(connection, options, before, false, end);
  if (auto found = before.result_before_apply();
      found.also != ec::schema_missing)
    return found;
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(
    options.connection.timeout * 7 / 10);
  auto sql = schema_sql(dialect::mysql, options.table);
  auto locked = connection.run(
    sql.render("lock_schema", {{"seconds", std::to_string(seconds.count())}}),
    end);
  if (locked.state == mysql_reply::status::lost)
    return explain_fault(locked, options, false).why;
  // A cluster may refuse the lock. Concurrent callers then run the same
  // statements, which are safe to repeat.
  if (locked.ok()
      && (!locked.rows().next() || locked.rows().integer("answer") != 1))
    return {ec::unavailable, ec::none,
            "MySQL: another process has been changing the schema for too long"};
  for (auto& step : sql.render_all("create_tables")) {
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
    connection.run(sql.render("unlock_schema"), end);
  auto after = schema_check{connection, options, end}.run();
  return after.is_clean() ? upgrade(connection, options, after, true, end)
                          : after.result_after_apply();
}

} // namespace leasehold::internal
