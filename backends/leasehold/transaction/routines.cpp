// SPDX-License-Identifier: Apache-2.0
//
// The routines leave checkpoint_seq alone, so that the holder's next ordinary
// checkpoint is stored, and a duplicate of its last one is not.
#include "leasehold/transaction/routines.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/transaction.hpp"
#include "leasehold/url/drivers.hpp"

#include <cstdint>
#include <utility>

namespace leasehold::internal {

namespace {

// Lives in the table's schema, whatever the search path is. The advisory lock
// tells claims why the row is locked. A grant of an older program has no
// grant_ttl, but its last renewal shows it. A scan of the table would make
// serializable transactions of all units conflict. Only the simple protocol,
// which has no unnamed portal, shows whether a statement is the first.
constexpr std::string_view postgres_routine
  = R"(do $do$ begin execute format($create$
create or replace function %1$s."<name>"(
  work_id text, token bigint<parameter>) returns void
language plpgsql set enable_seqscan = off as $$
declare
  time_left interval;
  setting constant text := 'idle_in_transaction_session_timeout';
begin
  if txid_current_if_assigned() is null then
    if statement_timestamp() = transaction_timestamp()
        or exists (select from pg_cursors c where c.name = '') then
      raise warning '<alone>';
    end if;
  end if;
  perform pg_advisory_xact_lock(hashtextextended($1,
    $name$%1$s."<base>"$name$::regclass::oid::bigint));
  update %1$s."<base>" l
  set expires_at = greatest(l.expires_at, clock_timestamp() + case
      when l.grant_token = $2 then l.grant_ttl * interval '1 microsecond'
      else l.expires_at - l.updated_at end),
    updated_at = clock_timestamp()<store>
  where l.work_id = $1 and l.fencing_token = $2 and l.exit_mode is null
  returning l.expires_at - l.updated_at into time_left;
  if not found then
    raise sqlstate '<sqlstate>' using
      message = '<fenced>',
      detail = concat('work ID ', quote_nullable($1), ', token ', $2);
  end if;
  perform set_config(setting, greatest(1, 1000 * extract(epoch from least(
    time_left, nullif(current_setting(setting)::interval, '0'), '24 days'
  )))::int::text, true);
end $$ $create$, (select relnamespace::regnamespace from pg_class
  where oid = '<table>'::regclass));
end $do$)";

// An error does not end a transaction here, so the handler does.
// last_transaction tells claims which connection has locked the row. Outside a
// transaction a savepoint does not last.
constexpr std::string_view mysql_routine
  = R"(create procedure /*!80029 if not exists */ /*M! if not exists */
  <routine>(work_id varbinary(4096), token bigint<parameter>)
modifies sql data sql security invoker
begin
  declare now_us bigint
    default timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
  declare is_alone bool default false;
  declare exit handler for sqlexception begin rollback; resignal; end;
  if @@autocommit then begin
    declare continue handler for 1305 set is_alone = true;
    savepoint leasehold_probe;
    release savepoint leasehold_probe;
  end; end if;
  update <table> l force index (primary)
  set l.expires_at = greatest(l.expires_at, now_us
      + if(l.grant_token = token, l.grant_ttl, l.expires_at - l.updated_at)),
    l.updated_at = greatest(l.updated_at, now_us),
    l.last_transaction = concat(connection_id(), ' ', now_us)<store>
  where l.work_id = work_id and l.fencing_token = token and l.exit_mode is null;
  if row_count() = 0 then
    signal sqlstate '<sqlstate>' set message_text =
      '<fenced>';
  elseif is_alone then
    signal sqlstate '01000' set message_text =
      '<alone>';
  end if;
end)";

// JavaScript binds every number as a real.
constexpr std::string_view sqlite_state = R"(checkpoint = nullif(cast(case
      when typeof(new.state) = 'real' and new.state = round(new.state)
        and abs(new.state) < 1e18 then cast(new.state as integer)
      else new.state end as blob), x''))";

// Only a trigger can fail with a text of its own.
constexpr std::string_view sqlite_view
  = R"(create view if not exists <routine> as
  select null as work_id, null as token<parameter> where 0)";

constexpr std::string_view sqlite_trigger
  = R"(create trigger if not exists <routine>
instead of insert on <routine>
begin
  update <table>
  set expires_at = max(expires_at, <now>
      + case when grant_token = fencing_token then grant_ttl
        else expires_at - updated_at end),
    updated_at = max(updated_at, <now>)<store>
  where work_id = new.work_id and fencing_token = new.token
    and exit_mode is null;
  select raise(rollback,
    '<fenced>')
  where changes() = 0;
end)";

/// Notes when the state was stored, which no other column shows. `leasehold
/// run` compares that with the time of a --state-out file.
std::string stamp_of(dialect kind) {
  return kind == dialect::postgres
           ? "run_note_token = $2, run_note = concat('stored=',\n"
             "      (extract(epoch from clock_timestamp()) * 1e6)::bigint)"
         : kind == dialect::mysql
           ? "l.run_note_token = token, l.run_note = concat('stored=', now_us)"
           : "run_note_token = fencing_token,\n"
             "    run_note = 'stored=' || <now>";
}

} // namespace

std::optional<dialect> dialect_named(std::string_view name) {
  auto* driver = find_driver(name);
  auto scheme = driver != nullptr ? driver->scheme : "";
  if (scheme == "postgresql")
    return dialect::postgres;
  if (scheme == "mysql")
    return dialect::mysql;
  if (scheme == "sqlite")
    return dialect::sqlite;
  return std::nullopt;
}

table_name named_after(const table_name& table, std::string_view suffix) {
  auto result = table;
  if (auto room = max_name_bytes - suffix.size() - 1;
      table.base.size() > room) {
    std::uint32_t hash = 2166136261; // FNV-1a
    for (auto c : table.base)
      hash = (hash ^ static_cast<unsigned char>(c)) * 16777619;
    result.base.replace(room - 8, std::string::npos,
                        hex_digits(hash).substr(8));
  }
  result.base.append("_").append(suffix);
  return result;
}

std::vector<std::string> routine_statements(dialect kind,
                                            const table_name& table) {
  std::vector<std::string> result;
  auto add = [&](std::string_view sql, std::string_view state = {},
                 const std::string& store = {}) {
    auto name = named_after(table, state.empty() ? "verify" : "checkpoint");
    result.push_back(substitute(
      sql,
      {{"<parameter>", state},
       {"<store>",
        store.empty() ? "" : ",\n    " + store + ",\n    " + stamp_of(kind)},
       {"<routine>", name.quoted(quote_of(kind))},
       {"<name>", name.base},
       {"<table>", table.quoted(quote_of(kind))},
       {"<base>", table.base},
       {"<now>", "cast((julianday('now') - 2440587.5) * 864e8 as integer)"},
       {"<sqlstate>", fenced_sqlstate},
       {"<fenced>", fenced_text},
       {"<alone>", alone_text},
       // Scripts split the printed schema where a semicolon ends a line.
       {";\n", "; \n"}}));
  };
  if (kind == dialect::postgres) {
    add(postgres_routine, ", state text",
        "checkpoint = convert_to(nullif($3, ''), 'UTF8')");
    add(postgres_routine, ", state bytea", "checkpoint = nullif($3, '')");
    add(postgres_routine);
  } else if (kind == dialect::mysql) {
    add(mysql_routine, ", state longblob",
        "l.checkpoint = if(octet_length(state) > 0, state, null),\n"
        "    l.checkpoint_bytes = nullif(octet_length(state), 0)");
    add(mysql_routine);
  } else {
    for (auto sql : {sqlite_view, sqlite_trigger}) {
      add(sql, ", null as state", std::string{sqlite_state});
      add(sql);
    }
  }
  return result;
}

std::vector<std::string> with_routines(std::vector<std::string> statements,
                                       dialect kind, const table_name& table) {
  auto more = routine_statements(kind, table);
  statements.insert(statements.end(), more.begin(), more.end());
  return statements;
}

backend::failure routines_missing(const table_name& table,
                                  const std::string& why) {
  return {ec::none, ec::none,
          named_after(table, "checkpoint").plain() + " and "
            + named_after(table, "verify").plain()
            + ", which only checkpoints in your own transactions need, could "
              "not be created or updated: "
            + why};
}

std::string routine_call(dialect kind, const table_name& table,
                         std::string_view routine, std::string_view arguments) {
  auto* sql = kind == dialect::postgres ? "select <routine>(<arguments>)"
              : kind == dialect::mysql
                ? "call <routine>(<arguments>)"
                : "insert into <routine> values (<arguments>)";
  return substitute(
    sql, {{"<routine>", named_after(table, routine).quoted(quote_of(kind))},
          {"<arguments>", arguments}});
}

} // namespace leasehold::internal
