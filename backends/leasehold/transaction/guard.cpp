// SPDX-License-Identifier: Apache-2.0
//
// A guard is a table with the highest token of each work ID, which refuses to
// go back, and triggers that copy the token of each written row into it. Its
// row lock orders the transactions of two holders.
#include "leasehold/transaction.hpp"
#include "leasehold/transaction/routines.hpp"

namespace leasehold::internal {

namespace {

// A blank line ends a statement. With a wrong column nothing may change, even
// though psql and sqlite3 go on after an error.

constexpr std::string_view postgres_guard
  = R"(do $guard$ begin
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
language plpgsql as $$ begin
  if new.<work> is null or new.<token> is null then
    raise not_null_violation using message = '<unset>';
  end if;
  <call>;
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

create trigger /*!80029 if not exists */ /*M! if not exists */
  <schema><check> before update on <fence> for each row
if new.token < old.token then
  signal sqlstate '<sqlstate>' set message_text =
    '<fenced>';
end if

)";

constexpr std::string_view mysql_guard_event
  = R"(create trigger /*!80029 if not exists */ /*M! if not exists */
  <schema><write> before <event> on <table> for each row
begin
  if new.<work> is null or new.<token> is null then
    signal sqlstate '23000' set message_text = '<unset>';
  end if;
  <call>;
end

)";

constexpr std::string_view sqlite_guard
  = R"(begin immediate

select t.<work> from <table> t limit 0

alter table <table> add column <token> bigint

create table if not exists <fence> (
  work_id text not null primary key,
  token bigint not null check (typeof(token) = 'integer'))

create trigger <check> before update on <fence>
when new.token < old.token
begin
  select raise(rollback,
    '<fenced>');
end

)";

constexpr std::string_view sqlite_guard_event
  = R"(create trigger <write> before <event> on <table>
begin
  select raise(rollback, '<unset>')
  where new.<work> is null or typeof(new.<token>) <> 'integer';
  <call>;
end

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
                                          std::string_view token_column) {
  auto is_mysql = kind == dialect::mysql;
  auto values = is_mysql ? mysql_guard_values : "new.<work>, new.<token>";
  auto mark = quote_of(kind);
  auto quoted
    = [mark](std::string_view name) { return mark + std::string{name} + mark; };
  std::vector<std::string> result;
  auto add = [&](std::string_view sql, const std::string& event = "write") {
    auto text = substitute(
      sql,
      {{"<call>", guard_call(kind, table, values)},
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
  if (!is_mysql)
    add(sqlite_guard_end);
  return result;
}

} // namespace leasehold::internal
