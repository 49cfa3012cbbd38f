// SPDX-License-Identifier: Apache-2.0
//
// A guard is a table with the highest token of each work ID, which refuses to
// go back, and triggers that copy the token of each written row into it. Its
// row lock orders the transactions of two holders.
//
// The row itself is stored with token 0. Otherwise an UPDATE that omits the
// token, as those of ORMs do if it seems unchanged, would pass with that of the
// row's last writer. [[This]] is left out of a guard that keeps the token.
#include "leasehold/sql/details.hpp"
#include "leasehold/transaction.hpp"
#include "leasehold/transaction/routines.hpp"

namespace leasehold::internal {

namespace {

// A blank line ends a statement. With a wrong column nothing may change, even
// though psql and sqlite3 go on after an error.
//
// On servers, the update of an upsert gets the row that the insert's trigger
// has cleared. So the token is remembered for the rest of the statement.

constexpr std::string_view postgres_guard = R"(do $guard$ begin
perform from <table> t where t.<work> is null limit 0;
alter table <table> add column if not exists <token> bigint;
create table if not exists <fence> (
  work_id text primary key, token bigint not null);
create or replace function <schema><check>() returns trigger
language plpgsql as $$ begin
  raise sqlstate '<sqlstate>' using
    message = '<fenced>';
end $$;
drop trigger if exists <check> on <fence>;
create trigger <check> before update on <fence>
for each row when (new.token < old.token) execute function <schema><check>();
create or replace function <schema><write>() returns trigger
language plpgsql as $$ begin[[
  if new.<token> = 0 then
    new.<token> := case when current_setting('leasehold.guard_at', true)
      = extract(epoch from statement_timestamp())::text
      then current_setting('leasehold.guard_token') end;
  end if;]]
  if new.<work> is null or new.<token> is null then
    raise not_null_violation using message = '<unset>';
  end if;
  <call>;[[
  perform set_config('leasehold.guard_token', new.<token>::text, true),
    set_config('leasehold.guard_at',
      extract(epoch from statement_timestamp())::text, true);
  new.<token> := 0;]]
  return new;
end $$;
drop trigger if exists <write> on <table>;
create trigger <write> before insert or update on <table>
for each row execute function <schema><write>();
execute format(
  'alter function <schema><write>() set search_path = %s, pg_temp',
  (select relnamespace::regnamespace from pg_class
    where oid = '<fence>'::regclass));
end $guard$

)";

// Triggers are replaced, since their definer may be gone. MySQL has to drop
// them first, and keeps writers out meanwhile; MariaDB reads comments there.
constexpr std::string_view mysql_guard
  = R"(do (select t.<work> from <table> t limit 0)

set @leasehold = if(exists(select 1 from information_schema.columns
    where table_schema = <database> and table_name = '<base>'
      and column_name = '<token_name>'),
  'do 0', 'alter table <table> add column <token> bigint')

prepare leasehold from @leasehold

execute leasehold

create table if not exists <fence> (
  work_id varbinary(512) primary key, token bigint not null) engine = InnoDB

/*!80000 lock tables <table> write, <fence> write */

/*!80000 drop trigger if exists <schema><check> */

create /*M! or replace */ trigger
  <schema><check> before update on <fence> for each row
if new.token < old.token then
  signal sqlstate '<sqlstate>' set message_text =
    '<fenced>';
end if

)";

constexpr std::string_view mysql_guard_event
  = R"(/*!80000 drop trigger if exists <schema><write> */

create /*M! or replace */ trigger
  <schema><write> before <event> on <table> for each row
begin[[
  if new.<token> = 0 then
    set new.<token> = if(@leasehold_guard_at = utc_timestamp(6),
      @leasehold_guard_token, 0);
  end if;]]
  if new.<work> is null or new.<token> is null[[ or new.<token> = 0]] then
    signal sqlstate '23000' set message_text = '<unset>';
  end if;
  <call>;[[
  set @leasehold_guard_at = utc_timestamp(6),
    @leasehold_guard_token = new.<token>, new.<token> = 0;]]
end

)";

constexpr std::string_view mysql_guard_end = "/*!80000 unlock tables */\n\n";

constexpr std::string_view sqlite_guard = R"(begin immediate

select t.<work> from <table> t limit 0

alter table <table> add column <token> bigint

create table if not exists <fence> (
  work_id text not null primary key,
  token bigint not null check (typeof(token) = 'integer'))

drop index if exists <index>[[

create index <index> on <table> (<token>) where <token> > 0]]

drop trigger if exists <check>

create trigger <check> before update on <fence>
when new.token < old.token
begin
  select raise(rollback,
    '<fenced>');
end

)";

// A trigger cannot change the new row, so another update clears it. That finds
// it by the index, since a table may have no rowid.
constexpr std::string_view sqlite_guard_event
  = R"(drop trigger if exists <write>

create trigger <write> before <event> on <table>[[<unless_clearing>]]
begin
  select raise(rollback, '<unset>')
  where new.<work> is null or typeof(new.<token>) <> 'integer'[[
    or new.<token> = 0]];
  <call>;
end

drop trigger if exists <clear>[[

create trigger <clear> after <event> on <table> when new.<token> > 0
begin
  update <table> set <token> = 0 where <token> > 0 and <token> = new.<token>;
end]]

)";

constexpr std::string_view sqlite_guard_end
  = R"(insert or rollback into <fence> select null, null where not exists (
  select 1 from pragma_table_xinfo('<base>')
  where name = '<work_name>' collate nocase)

commit

)";

// Work IDs are UTF-8, whatever the column's character set is.
constexpr std::string_view mysql_guard_values = R"(
    if(charset(new.<work>) = 'binary', cast(new.<work> as binary),
      cast(convert(new.<work> using utf8mb4) as binary)), new.<token>)";

} // namespace

std::string guard_call(dialect kind, const table_name& table,
                       std::string_view arguments) {
  auto* sql
    = kind == dialect::mysql
        ? "insert into <fence> values (<arguments>)\n"
          "    on duplicate key update token = values(token)"
        : "insert into <fence> as f values (<arguments>)\n"
          "    on conflict (work_id) do update set token = excluded.token\n"
          "    where f.token <> excluded.token";
  // SQLite allows no alias inside a trigger, and needs none.
  auto text = kind == dialect::sqlite
                ? substitute(sql, {{" as f", ""}, {"f.", ""}})
                : sql;
  return substitute(
    text, {{"<fence>", named_after(table, "fence").quoted(quote_of(kind))},
           {"<arguments>", arguments}});
}

std::vector<std::string> guard_statements(dialect kind, const table_name& table,
                                          std::string_view work_column,
                                          std::string_view token_column,
                                          bool keeps_token) {
  auto is_mysql = kind == dialect::mysql;
  auto values = is_mysql ? mysql_guard_values : "new.<work>, new.<token>";
  auto mark = quote_of(kind);
  auto quoted
    = [mark](std::string_view name) { return mark + std::string{name} + mark; };
  std::vector<std::string> result;
  auto add = [&](std::string_view sql, const std::string& event = "write") {
    auto text = substitute(
      keep_marked(std::string{sql}, "[[", "]]", !keeps_token),
      {{"<unless_clearing>",
        event == "update"
          ? "\nwhen (new.<token> = 0 and old.<token> > 0) is not 1"
          : ""},
       {"<call>", guard_call(kind, table, values)},
       {"<base>", table.base},
       {"<database>",
        table.schema.empty() ? "database()" : "'" + table.schema + "'"},
       {"<work_name>", work_column},
       {"<token_name>", token_column},
       {"<table>", table.quoted(mark)},
       {"<schema>", table.schema.empty() ? "" : quoted(table.schema) + "."},
       {"<fence>", named_after(table, "fence").quoted(mark)},
       {"<check>", quoted(named_after(table, "fence_check").base)},
       {"<write>", quoted(named_after(table, "fence_" + event).base)},
       {"<clear>", quoted(named_after(table, "fence_clear_" + event).base)},
       {"<index>", quoted(named_after(table, "fence_index").base)},
       {"<event>", event},
       {"<unset>", "set the work ID, and <token> to the lease token"},
       {"<work>", quoted(work_column)},
       {"<token>", quoted(token_column)},
       {"<sqlstate>", fenced_sqlstate},
       {"<fenced>", fenced_text}});
    for (std::size_t first = 0; first < text.size();) {
      auto end = text.find("\n\n", first);
      result.push_back(text.substr(first, end - first));
      first = end + 2;
    }
  };
  if (kind == dialect::postgres) {
    add(postgres_guard);
    return result;
  }
  add(is_mysql ? mysql_guard : sqlite_guard);
  for (auto* event : {"insert", "update"})
    add(is_mysql ? mysql_guard_event : sqlite_guard_event, event);
  add(is_mysql ? mysql_guard_end : sqlite_guard_end);
  return result;
}

} // namespace leasehold::internal
