// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_sql.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/transaction/routines.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <thread>
#include <utility>

namespace leasehold::internal {

extern const std::string_view postgres_schema;

namespace {

// Any number, as long as all processes that apply a schema agree on it.
constexpr std::string_view begin_apply_sql
  = "begin; select pg_advisory_xact_lock(7310579246011); ";

// For tokens=clock: a function that keeps the sequence ahead of the clock, and
// returns it. See README.md. The exception releases the advisory lock at once;
// setval is not rolled back.
constexpr std::string_view clock_function_sql
  = R"(do $do$ begin execute format($create$
create or replace function @function() returns regclass
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  seq regclass := %L;
  now_us bigint := extract(epoch from clock_timestamp()) * 1000000;
begin
  if coalesce(pg_sequence_last_value(seq), 0) < now_us then
    begin
      perform pg_advisory_xact_lock(hashoid(%L::regclass), 65);
      if nextval(seq) < now_us then
        perform setval(seq, now_us + 1000000);
      end if;
      raise sqlstate 'LH001';
    exception when sqlstate 'LH001' then null;
    end;
  end if;
  return seq;
end $$ $create$, variadic (select array[
  format('%s.%I', s.relnamespace::regnamespace, s.relname),
  format('%s.%I', t.relnamespace::regnamespace, t.relname)]
 @from_sequence));
end $do$)";

std::string clock_function_of(const table_name& table) {
  return substitute(clock_function_sql,
                    {{"@function", table.quoted_sequence()},
                     {"@from_sequence", from_sequence_of(table)}});
}

// lz4 gives up on incompressible bytes quickly, which the server's own method
// does not. A server before version 14, or without lz4, keeps states as they
// are. No line ends with a semicolon, where a script may split `schema print`.
constexpr std::string_view compression_sql = R"(do $do$ begin execute $alter$
  alter table @table alter column checkpoint set compression lz4,
    alter column checkpoint set storage extended
$alter$; exception when feature_not_supported or syntax_error
  then null; end $do$)";

std::string compression_of(const table_name& table) {
  return substitute(compression_sql, {{"@table", table.quoted()}});
}

/// The schemas of the search path, including those that the user may not use.
constexpr std::string_view search_path
  = "regexp_split_to_array(replace(replace(current_setting('search_path'),"
    " '\"$user\"', current_user), '\"', ''), ', *')";

/// Like `oid_of`, but also finds a table in such a schema.
std::string hidden_oid_of(const table_name& table) {
  auto result = oid_of(table);
  if (table.schema.empty())
    result = "coalesce(" + result
             + ", (select c.oid from pg_class c join pg_namespace n"
               " on n.oid = c.relnamespace where c.relname = '"
             + table.base + "' and n.nspname = any (" + std::string{search_path}
             + ") limit 1))";
  return result;
}

/// `own_columns` come last.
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

/// A connection that checks and applies the schema within one timeout.
class schema_session {
public:
  explicit schema_session(const postgres_options& options)
    : options_(options), connection_(options.connection),
      end_(limit_clock::now() + options.connection.timeout) {
    // nop
  }

  schema_report check(bool with_clock_function) {
    schema_report report{options_};
    if (check_columns(report))
      check_privileges(report);
    if (report.is_clean()) {
      check_sequence(report);
      if (with_clock_function)
        check_clock_function(report);
    }
    return report;
  }

  /// If nothing is missing, this takes no lock and needs no privileges.
  failure apply(bool with_clock_function, const std::string& sql) {
    if (auto found = check(with_clock_function).result();
        found.also != ec::schema_missing)
      return found;
    auto why = change(sql);
    return why.ok() ? check(with_clock_function).result_after_apply() : why;
  }

  /// Brings a table that works to the current format version.
  failure upgrade() {
    schema_report report{options_};
    check_columns(report);
    if (!report.is_clean())
      return report.result();
    // The table of another program stays as it is.
    if (report.additions().empty()
        && report.result().also == ec::schema_outdated)
      return {};
    std::string sql;
    for (auto& column : report.additions())
      sql.append(sql.empty() ? "" : ",")
        .append(" add column if not exists ")
        .append(column);
    if (!sql.empty())
      if (auto why = change("alter table " + options_.table.quoted() + sql);
          !why.ok())
        return report.not_upgraded(why, why.code == ec::store_failed);
    auto routines = create_routines();
    auto states = compress();
    return routines.detail.empty() ? states : routines;
  }

private:
  /// For the states to come. All works without it, so this only warns, gives up
  /// quickly, and leaves alone a column whose owner has chosen a method.
  failure compress() {
    auto res = connection_.run_text(
      "select from pg_attribute a where a.attrelid = " + oid_of(options_.table)
        + " and a.attname = 'checkpoint' and a.attstorage = 'e'"
          " and to_jsonb(a) ->> 'attcompression' = '' and exists ("
          "  select from pg_settings where name = 'default_toast_compression'"
          "  and 'lz4' = any (enumvals))",
      end_);
    if (!res.ok() || result_view{res.result.get()}.rows() == 0)
      return {};
    auto why = change(compression_of(options_.table), 1);
    if (why.ok())
      return {};
    return {ec::none, ec::none,
            "table " + options_.table.plain()
              + " works, but does not compress states until its owner applies "
                "the schema while nobody has it locked: "
              + why.detail};
  }

  failure create_routines() {
    auto& table = options_.table;
    auto all = routine_statements(dialect::postgres, table);
    auto res
      = connection_.run_text("select 1 from pg_proc p join pg_class t on "
                             "t.relnamespace = p.pronamespace where t.oid = "
                               + oid_of(table) + " and p.proname in ('"
                               + named_after(table, "checkpoint").base + "', '"
                               + named_after(table, "verify").base
                               // They name the schema, which may be renamed.
                               + "') and strpos(p.prosrc, 'update ' || "
                                 "t.relnamespace::regnamespace || '.') > 0"
                                 " and strpos(p.prosrc, '"
                               + std::string{alone_text} + "') > 0",
                             end_);
    if (result_view{res.result.get()}.rows() >= std::ssize(all))
      return {};
    std::string sql;
    for (auto& stmt : all)
      sql.append(stmt).append(";");
    auto why = change(sql);
    return why.ok() ? why : routines_missing(table, why.detail);
  }

  failure change(const std::string& sql, int most_attempts = 0) {
    // A wait for a table lock blocks all later statements, including renewals.
    // So attempts are short, with pauses. Every fifth lasts long enough for the
    // server to cancel an autovacuum, which it does after a second.
    constexpr auto pause = std::chrono::milliseconds{300};
    for (int attempt = 1;; ++attempt) {
      auto res = connection_.run_text(
        std::string{begin_apply_sql} + "set local lock_timeout = '"
          + (attempt % 5 == 0 ? "1500ms" : "300ms") + "'; " + sql + "; commit",
        end_);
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

  /// A query that fails aborts the report, and has no rows.
  result_ptr query(const std::string& sql, schema_report& report) {
    auto res = connection_.run_text(sql, end_);
    if (!res.ok())
      report.abort(explain_fault(res, options_, false).why);
    return std::move(res.result);
  }

  /// Returns whether the table exists.
  bool check_columns(schema_report& report) {
    auto sql
      = "select a.attname, format_type(a.atttypid, null),"
        " coalesce(pg_get_expr(d.adbin, d.adrelid), '') like 'nextval(%',"
        " exists (select from pg_index x where x.indrelid = a.attrelid"
        "  and x.indisunique and x.indpred is null and x.indnkeyatts = 1"
        "  and x.indkey[0] = a.attnum)"
        " from pg_attribute a left join pg_attrdef d on d.adrelid = a.attrelid"
        "  and d.adnum = a.attnum"
        " where a.attrelid = "
        + hidden_oid_of(options_.table)
        + " and a.attnum > 0 and not a.attisdropped";
    auto rows = query(sql, report);
    result_view view{rows.get()};
    found_columns found;
    for (int r = 0; r < view.rows(); ++r) {
      std::string name{view.bytes(r, 0)};
      auto& column = found[name];
      column.type = view.bytes(r, 1);
      if (name == "fencing_token" && view.bytes(r, 2) != "t")
        column.flaw = "does not default to a sequence";
      if (name == "work_id" && view.bytes(r, 3) != "t")
        column.flaw = "is not the key";
    }
    // A table without any of these is shared with another program, and will do.
    auto is_shared = std::none_of(own_columns.begin(), own_columns.end(),
                                  [&](auto x) { return found.contains(x); });
    auto count = lease_columns.size() - (is_shared ? own_columns.size() : 0);
    report.compare(options_.table.plain(), {lease_columns.data(), count},
                   found);
    // Applying the schema would add our columns to it, and still not help.
    if (is_shared && found.contains("clean_handoff")
        && !found.contains("exit_mode"))
      report.abort({ec::store_failed, ec::not_a_store,
                    "table " + options_.table.plain()
                      + " is that of worklease before 0.6: it has no column "
                        "exit_mode; upgrade worklease and its table first"});
    report.compare_details(dialect::postgres, found, is_shared);
    return !found.empty();
  }

  /// Names each missing privilege, and the statements that grant them.
  void check_privileges(schema_report& report) {
    auto table = hidden_oid_of(options_.table);
    auto sql
      = "select 'schema ' || quote_ident(n.nspname), 'use it', 'usage',"
        " quote_ident(current_user) from pg_class t join pg_namespace n"
        " on n.oid = t.relnamespace where t.oid = "
        + table
        + " and not has_schema_privilege(n.oid, 'usage')"
          " union all select 'table ' || t.oid::regclass, x, x,"
          " quote_ident(current_user) from pg_class t,"
          " unnest('{select,insert,update,delete}'::text[]) x where t.oid = "
        + table
        + " and not has_table_privilege(t.oid, x)"
          " union all select 'sequence ' || s.oid::regclass, 'use it', 'usage',"
          " quote_ident(current_user)"
        + from_sequence_of(options_.table)
        + " and not has_sequence_privilege(q.seqrelid, 'usage')";
    auto rows = query(sql, report);
    result_view view{rows.get()};
    std::string grants;
    for (int r = 0; r < view.rows(); ++r) {
      std::string what{view.bytes(r, 0)};
      report.add_denial(what + ": this user may not "
                        + std::string{view.bytes(r, 1)});
      // The privileges on one object are adjacent.
      auto is_first = r == 0 || view.bytes(r - 1, 0) != what;
      auto is_last = r + 1 == view.rows() || view.bytes(r + 1, 0) != what;
      grants += !is_first ? ", " : r == 0 ? "grant " : "; grant ";
      grants += view.bytes(r, 2);
      if (is_last)
        grants += " on " + what + " to " + std::string{view.bytes(r, 3)};
    }
    if (!grants.empty())
      report.add_denial("as their owner run `" + grants + "`");
  }

  /// Finds what would let tokens go back or leases vanish.
  void check_sequence(schema_report& report) {
    auto wrong = std::to_string(implausible_token);
    // The next value of a restarted sequence shows only by drawing it.
    auto sql
      = "select s.oid::regclass::text, q.seqincrement, q.seqcache,"
        " q.seqcycle, s.relpersistence, t.relpersistence, x.highest,"
        " case when x.highest = 0 then true"
        "  when pg_sequence_last_value(s.oid) is not null"
        "   then pg_sequence_last_value(s.oid) + q.seqincrement > x.highest"
        "  else nextval(s.oid) > x.highest end,"
        " case when x.wrong > pg_sequence_last_value(s.oid) then x.wrong end"
        + from_sequence_of(options_.table,
                           " cross join (select coalesce(max(l.fencing_token)"
                           "  filter (where l.fencing_token < "
                             + wrong + "), 0) as highest, max(l.fencing_token)"
                             + "  filter (where l.fencing_token >= " + wrong
                             + ") as wrong from " + options_.table.quoted()
                             + " l) x");
    auto rows = query(sql, report);
    result_view view{rows.get()};
    if (view.rows() == 0)
      return;
    auto table = "table " + options_.table.plain();
    auto sequence = "sequence " + std::string{view.bytes(0, 0)};
    if (view.bytes(0, 1).starts_with('-') || view.bytes(0, 3) != "f")
      report.add_difference(sequence + " does not always grow; run `alter "
                            + sequence + " increment by 1 no cycle`");
    // Sessions would issue their cached values late.
    if (view.bytes(0, 2) != "1")
      report.add_difference(
        sequence + " caches " + std::string{view.bytes(0, 2)}
        + " values per session; run `alter " + sequence + " cache 1`");
    if (view.bytes(0, 4) != "p" || view.bytes(0, 5) != "p")
      report.add_difference(
        table + " or its sequence does not survive a crash; run `alter " + table
        + " set logged`");
    if (view.bytes(0, 7) != "t")
      report.add_counter_behind(sequence, view.bytes(0, 6), true);
    if (!view.is_null(0, 8))
      report.add_implausible_token(view.bytes(0, 8));
  }

  void check_clock_function(schema_report& report) {
    auto name = options_.table.quoted_sequence() + "()";
    auto rows = query(
      "select has_function_privilege(f, 'execute') from to_regprocedure('"
        + name + "') f where f is not null",
      report);
    result_view view{rows.get()};
    if (view.rows() == 0)
      report.add_difference("function " + name
                            + ", which tokens=clock needs, does not exist");
    else if (view.bytes(0, 0) != "t")
      report.add_denial("function " + name + ": this user may not execute it");
  }

  /// Which privilege the user lacks for applying the schema.
  std::string advice_on_creating() {
    auto& wanted = options_.table.schema;
    auto res = connection_.run_text(
      "select quote_ident(x.name), n.oid is null, quote_ident(current_user)"
      " from (select "
        + (wanted.empty() ? "coalesce(current_schema(), 'public')"
                          : "'" + wanted + "'")
        + " as name) x left join pg_namespace n on n.nspname = x.name"
          " where n.oid is null or not has_schema_privilege(n.oid, 'usage')"
          " or not has_schema_privilege(n.oid, 'create')",
      end_);
    result_view view{res.result.get()};
    if (!res.ok() || view.rows() == 0)
      return "; run this as the owner of table " + options_.table.plain();
    std::string schema{view.bytes(0, 0)};
    std::string user{view.bytes(0, 2)};
    return view.bytes(0, 1) == "t"
             ? "; run `create schema " + schema + " authorization " + user
                 + "` as the owner of the database"
             : "; this user lacks create on schema " + schema
                 + ": run `grant usage, create on schema " + schema + " to "
                 + user + "` as its owner, or run this as another user";
  }

  const postgres_options& options_;
  postgres_connection connection_;
  const limit_clock::time_point end_;
};

/// Creates the table, and advances the sequence to the tokens in it while a
/// lock keeps others from drawing any.
std::string create_and_repair_sql(const table_name& table) {
  std::string sql;
  for (auto& stmt : schema_statements(postgres_schema, table))
    sql += stmt + "; ";
  auto joins = " cross join (select max(l.fencing_token) as highest from "
               + table.quoted() + " l where l.fencing_token < "
               + std::to_string(implausible_token) + ") x";
  // Only in the select list is `s` sure to be our sequence.
  return sql + "lock table " + table.quoted()
         + " in share row exclusive mode;"
           " select case when coalesce(pg_sequence_last_value(s.oid), 0)"
           " < x.highest then case when nextval(s.oid) <= x.highest"
           " then setval(s.oid::regclass, x.highest) end end"
         + from_sequence_of(table, joins);
}

} // namespace

std::string from_sequence_of(const table_name& table,
                             const std::string& joins) {
  return " from pg_attrdef e join pg_attribute a on a.attrelid = e.adrelid"
         "  and a.attnum = e.adnum and a.attname = 'fencing_token'"
         " join pg_depend d on d.classid = 'pg_attrdef'::regclass"
         "  and d.objid = e.oid and d.refclassid = 'pg_class'::regclass"
         " join pg_class s on s.oid = d.refobjid and s.relkind = 'S'"
         " join pg_sequence q on q.seqrelid = s.oid"
         " join pg_class t on t.oid = e.adrelid"
         + joins + " where e.adrelid = " + hidden_oid_of(table);
}

std::vector<std::string>
postgres_schema_statements(const postgres_options& options) {
  auto result = schema_statements(postgres_schema, options.table);
  result.push_back(compression_of(options.table));
  if (options.clock_tokens)
    result.push_back(clock_function_of(options.table));
  return with_routines(std::move(result), dialect::postgres, options.table);
}

failure check_postgres_schema(const postgres_options& options) {
  return schema_session{options}.check(options.clock_tokens).result();
}

failure apply_postgres_schema(postgres_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  schema_session session{options};
  // Two steps, so that a missing function neither locks nor alters the table.
  auto why = session.apply(false, create_and_repair_sql(options.table));
  if (why.ok() && options.clock_tokens)
    why = session.apply(true, clock_function_of(options.table));
  return why.ok() ? session.upgrade() : why;
}

} // namespace leasehold::internal
