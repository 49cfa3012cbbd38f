// SPDX-License-Identifier: Apache-2.0
//
// A guard is a table with the highest token of each work ID, which refuses to
// go back, and triggers that copy the token of each written row into it. Its
// row lock orders the transactions of two holders.
#include "leasehold/transaction.hpp"
#include "leasehold/transaction/routines.hpp"

namespace leasehold::internal {

namespace {

// A blank line ends a statement.

constexpr std::string_view postgres_guard
  = R"(alter table <table> add column if not exists <token> bigint

create table if not exists <fence> (
  work_id text primary key, token bigint not null)

create or replace function <schema><check>() returns trigger
language plpgsql as $$ begin
  raise sqlstate '<sqlstate>' using
    message = '<fenced>';
end $$

drop trigger if exists <check> on <fence>

create trigger <check> before update on <fence>
for each row when (new.token < old.token) execute function <schema><check>()

create or replace function <schema><write>() returns trigger
language plpgsql as $$ begin
  if new.<work> is null or new.<token> is null then
    raise not_null_violation using message = '<unset>';
  end if;
  <call>;
  return new;
end $$

drop trigger if exists <write> on <table>

create trigger <write> before insert or update on <table>
for each row execute function <schema><write>()

)";

constexpr std::string_view mysql_guard
  = R"(alter table <table> add column <token> bigint

create table <fence> (
  work_id varbinary(512) primary key, token bigint not null) engine = InnoDB

create trigger <schema><check> before update on <fence> for each row
if new.token < old.token then
  signal sqlstate '<sqlstate>' set message_text =
    '<fenced>';
end if

)";

constexpr std::string_view mysql_guard_event
  = R"(create trigger <schema><write> before <event> on <table> for each row
begin
  if new.<work> is null or new.<token> is null then
    signal sqlstate '23000' set message_text = '<unset>';
  end if;
  <call>;
end

)";

constexpr std::string_view sqlite_guard
  = R"(alter table <table> add column <token> bigint

create table <fence> (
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
  auto mark = quote_of(kind);
  auto quoted
    = [mark](std::string_view name) { return mark + std::string{name} + mark; };
  std::vector<std::string> result;
  auto add = [&](std::string_view sql, const std::string& event = "write") {
    auto text = substitute(
      sql,
      {{"<call>", guard_call(kind, table, "new.<work>, new.<token>")},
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
  auto is_mysql = kind == dialect::mysql;
  add(is_mysql ? mysql_guard : sqlite_guard);
  for (auto* event : {"insert", "update"})
    add(is_mysql ? mysql_guard_event : sqlite_guard_event, event);
  return result;
}

} // namespace leasehold::internal
