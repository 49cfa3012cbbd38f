// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_statements.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/transaction/routines.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <thread>
#include <utility>

namespace leasehold::internal {

namespace {

/// The columns of the lease table. The last three are the `own_columns`, which
/// a table that is shared with another program may lack.
constexpr std::array<expected_column, 13> lease_columns{{
  {"work_id", "text"},
  {"holder_id", "text"},
  {"fencing_token", "bigint"},
  {"expires_at", "timestamp with time zone"},
  {"checkpoint", "bytea"},
  {"exit_mode", "text"},
  {"prev_exit_mode", "text"},
  {"prev_holder_id", "text"},
  {"acquired_at", "timestamp with time zone"},
  {"updated_at", "timestamp with time zone"},
  {"request_id", "bigint"},
  {"checkpoint_seq", "bigint"},
  {"free_since", "timestamp with time zone"},
}};

/// Checks and applies the schema within one timeout.
class schema_session {
public:
  schema_session(const postgres_options& options,
                 postgres_connection& connection)
    : options_(options), connection_(connection),
      sql_(schema_sql(dialect::postgres, options.table)),
      end_(limit_clock::now() + options.connection.timeout) {
    // nop
  }

  schema_report check(bool with_clock_function, bool is_brief = false) {
    schema_report report{options_};
    if (check_columns(report))
      check_privileges(report);
    if (report.is_clean()) {
      check_sequence(report, is_brief);
      if (with_clock_function && options_.has_clock_tokens(is_shared_)
          && report.additions().empty())
        check_clock_function(report);
    }
    return report;
  }

  /// Runs `sql` if the check finds something missing. Otherwise this takes no
  /// lock and needs no privileges. A table of an earlier format is no error
  /// here, but left to `upgrade`.
  backend::failure apply(bool with_clock_function, const std::string& sql) {
    auto found = check(with_clock_function).result_before_apply();
    if (found.also == ec::schema_missing) {
      if (auto why = change(sql); !why.ok())
        return why;
      found = check(with_clock_function).result_after_apply();
    }
    return found.also == ec::schema_outdated ? backend::failure{} : found;
  }

  /// Upgrades a usable table to the current format version.
  backend::failure upgrade() {
    schema_report report{options_};
    check_columns(report);
    if (!report.is_clean())
      return report.result();
    if (is_shared_ && report.result().also == ec::schema_outdated)
      return {};
    const std::string add = " add column if not exists ";
    if (!report.additions().empty())
      if (auto why = change("alter table " + options_.table.quoted() + add
                            + join(report.additions(), ',' + add));
          !why.ok())
        return report.not_upgraded(why);
    auto routines = create_routines();
    auto states = compress();
    return routines.detail.empty() ? states : routines;
  }

private:
  /// Turns on compression for checkpoints that are written from now on, unless
  /// the table's owner has chosen a method. Compression is optional, so this
  /// tries only once, and a failure is only a warning.
  backend::failure compress() {
    if (run("check_compression").rows().size() == 0)
      return {};
    auto why = change(sql_.render("compress_states"), 1);
    if (why.ok())
      return {};
    return {ec::none, ec::none,
            "table " + options_.table.plain()
              + " works, but does not compress states until its owner applies "
                "the schema while nobody has it locked: "
              + why.detail};
  }

  backend::failure create_routines() {
    auto all = routine_statements(sql_);
    if (run("check_routines").rows().size() >= all.size())
      return {};
    auto why = change(join(all, ";") + ';');
    return why.ok() ? why : routines_missing(options_.table, why.detail);
  }

  backend::failure change(const std::string& sql, int most_attempts = 0) {
    // While a schema change waits for its table lock, all later statements on
    // the table are blocked, including renewals. So attempts are short, with
    // pauses. Every fifth attempt lasts long enough for the server to cancel an
    // autovacuum that holds the lock, which it does after a second.
    constexpr auto pause = std::chrono::milliseconds{300};
    for (int attempt = 1;; ++attempt) {
      auto* timeout = attempt % 5 == 0 ? "1500ms" : "300ms";
      auto res
        = run("change_schema", {{"lock_timeout", timeout}, {"change", sql}});
      if (res.ok())
        return {};
      connection_.run_text("rollback", end_);
      if (res.sqlstate == "42501" || res.sqlstate == "3F000")
        return {ec::store_failed, ec::none,
                "PostgreSQL: " + res.message + " (SQLSTATE " + res.sqlstate
                  + ")" + advice_on_creating()};
      auto fault = explain_fault(res, options_, true);
      if (fault.why.also == ec::schema_missing)
        fault.why.also = ec::none;
      if (!fault.locked_row || attempt == most_attempts
          || limit_clock::now() + pause >= end_)
        return fault.why;
      std::this_thread::sleep_for(pause);
    }
  }

  reply run(std::string_view call, substitutions values = {}) {
    return connection_.run_text(sql_.render(call, values), end_);
  }

  /// Runs a query for the report. If it fails, the report is aborted and the
  /// reply has no rows.
  reply query(std::string_view call, schema_report& report) {
    auto res = run(call);
    if (!res.ok())
      report.abort(explain_fault(res, options_, false).why);
    return res;
  }

  /// Returns whether the table exists.
  bool check_columns(schema_report& report) {
    auto res = query("check_columns", report);
    found_columns found;
    for (auto row = res.rows(); row.next();) {
      std::string name{row.bytes("name")};
      auto& [type, flaw] = found[name];
      type = row.bytes("type");
      if (name == "fencing_token" && row.bytes("has_sequence") != "t")
        flaw = "does not default to a sequence";
      if (name == "work_id" && row.bytes("is_key") != "t")
        flaw = "is not the key";
    }
    // A table that has none of the `own_columns` is shared with another
    // program, and is usable without them.
    is_shared_ = std::ranges::none_of(
      own_columns, [&](auto x) { return found.contains(x); });
    auto count = lease_columns.size() - (is_shared_ ? own_columns.size() : 0);
    if (found.empty() && connection_.is_pooled())
      report.add_difference("table " + options_.table.plain()
                            + " does not exist" + search_path_advice);
    else
      report.compare(options_.table.plain(), {lease_columns.data(), count},
                     found);
    // Detects the table of an old version of worklease, the Go library whose
    // table we can share. Applying the schema would add our columns to it, but
    // would not make it usable.
    if (is_shared_ && found.contains("clean_handoff")
        && !found.contains("exit_mode"))
      report.abort({ec::store_failed, ec::not_a_store,
                    "table " + options_.table.plain()
                      + " is that of worklease before 0.6: it has no column "
                        "exit_mode; upgrade worklease and its table first"});
    report.compare_details(dialect::postgres, found, is_shared_);
    return !found.empty();
  }

  /// Names each missing privilege, and the statements that grant them.
  void check_privileges(schema_report& report) {
    auto res = query("check_privileges", report);
    std::string grants;
    auto row = res.rows();
    for (auto more = row.next(); more;) {
      std::string object{row.bytes("name")};
      std::string user{row.bytes("denied_user")};
      const auto* separator = grants.empty() ? "grant " : "; grant ";
      for (; more && row.bytes("name") == object; more = row.next()) {
        report.add_denial(object + ": this user may not "
                          + std::string{row.bytes("action")});
        grants.append(std::exchange(separator, ", "))
          .append(row.bytes("privilege"));
      }
      grants.append(" on ").append(object).append(" to ").append(user);
    }
    if (!grants.empty())
      report.add_denial("as their owner run `" + grants + "`");
  }

  /// Reports problems of the token sequence or the table that could make tokens
  /// repeat or decrease, or lose leases in a crash.
  void check_sequence(schema_report& report, bool is_brief) {
    auto res
      = query(is_brief ? "check_sequence sampled" : "check_sequence", report);
    auto row = res.rows();
    if (!row.next())
      return;
    auto table = "table " + options_.table.plain();
    auto sequence = "sequence " + std::string{row.bytes("name")};
    if (row.bytes("always_grows") != "t")
      report.add_difference(sequence + " does not always grow; run `alter "
                            + sequence + " increment by 1 no cycle`");
    // With a cache, a session could issue a lower token after another session
    // has issued a higher one.
    if (row.bytes("cache_size") != "1")
      report.add_difference(
        sequence + " caches " + std::string{row.bytes("cache_size")}
        + " values per session; run `alter " + sequence + " cache 1`");
    if (row.bytes("is_logged") != "t")
      report.add_difference(
        table + " or its sequence does not survive a crash; run `alter " + table
        + " set logged`");
    if (is_behind(row))
      report.add_counter_behind(sequence, row.bytes("highest"));
    if (!row.is_null("implausible"))
      report.add_implausible_token(row.bytes("implausible"));
  }

  bool is_behind(const postgres_rows& row) {
    if (!row.is_null("is_behind"))
      return row.bytes("is_behind") == "t";
    auto res = run("peek_sequence", {{"name", row.bytes("name")},
                                     {"highest", row.bytes("highest")}});
    return !res.ok() || res.first_row().bytes("is_behind") == "t";
  }

  void check_clock_function(schema_report& report) {
    auto name = options_.table.quoted_sequence() + "()";
    auto res = query("check_clock_function", report);
    if (auto row = res.rows(); !row.next())
      report.add_difference("function " + name
                            + ", which makes tokens follow the clock unless "
                              "the URL has tokens=counter, does not exist");
    else if (row.bytes("privilege") != "t")
      report.add_denial("function " + name + ": this user may not execute it");
  }

  /// Advice that names the privilege which the user lacks for applying the
  /// schema.
  std::string advice_on_creating() {
    auto res = run("check_namespace");
    auto row = res.rows();
    if (!row.next())
      return "; run this as the owner of table " + options_.table.plain();
    std::string schema{row.bytes("name")};
    std::string user{row.bytes("denied_user")};
    return row.bytes("found") != "t"
             ? "; run `create schema " + schema + " authorization " + user
                 + "` as the owner of the database"
             : "; this user lacks create on schema " + schema
                 + ": run `grant usage, create on schema " + schema + " to "
                 + user + "` as its owner, or run this as another user";
  }

  const postgres_options& options_;
  postgres_connection& connection_;
  const sql_text sql_;
  const limit_clock::time_point end_;
  /// Set by `check_columns`.
  bool is_shared_ = false;
};

} // namespace

std::vector<std::string>
postgres_schema_statements(const postgres_options& options) {
  std::vector<std::string_view> extras{"compress_states"};
  if (options.has_clock_tokens())
    extras.emplace_back("create_clock_function");
  return schema_statements(dialect::postgres, options.table, extras);
}

backend::failure check_postgres_schema(const postgres_options& options,
                                       postgres_connection& connection,
                                       bool is_brief) {
  schema_session session{options, connection};
  return session.check(true, is_brief).result();
}

backend::failure apply_postgres_schema(postgres_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  postgres_connection connection{options.connection};
  schema_session session{options, connection};
  auto sql = schema_sql(dialect::postgres, options.table);
  auto why = session.apply(false, join(sql.render_all("create_tables"), ";")
                                    + ';' + sql.render("repair_sequence"));
  if (why.ok())
    why = session.upgrade();
  if (!why.ok())
    return why;
  // The function for clock tokens is created in a step of its own, which
  // neither locks nor alters the table.
  auto function = session.apply(true, sql.render("create_clock_function"));
  return function.ok() ? why : function;
}

} // namespace leasehold::internal
