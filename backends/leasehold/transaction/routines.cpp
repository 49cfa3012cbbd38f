// SPDX-License-Identifier: Apache-2.0
//
// Builds the SQL routines that users call to checkpoint in their transactions.
// The column checkpoint_seq numbers the holder's ordinary checkpoints. The
// routines leave it alone, so that the next of those is stored, and a duplicate
// of the last is not. They write the time of the checkpoint into the column
// run_note, since no other column shows it: `leasehold run` compares it with
// the time of a --state-out file.
#include "leasehold/transaction/routines.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/transaction.hpp"
#include "leasehold/url/drivers.hpp"

#include <cstdint>

namespace leasehold::internal {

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

sql_text schema_sql(dialect kind, const table_name& table) {
  sql_text sql{kind, table};
  sql.set("checkpoint_routine", named_after(table, "checkpoint").base);
  sql.set("verify_routine", named_after(table, "verify").base);
  sql.set("fenced_sqlstate", fenced_sqlstate);
  sql.set("fenced_text", fenced_text);
  sql.set("no_run_text", no_run_text);
  sql.set("autocommit_warning", autocommit_warning);
  return sql;
}

std::vector<std::string> routine_statements(const sql_text& sql, bool replace) {
  auto result
    = sql.render_all(replace ? "create_routines replace" : "create_routines");
  // Adds a space after the semicolons inside a routine, because scripts split
  // the printed schema where a semicolon ends a line.
  for (auto& stmt : result)
    stmt = replace_all(stmt, ";\n", "; \n");
  return result;
}

std::vector<std::string>
schema_statements(dialect kind, const table_name& table,
                  const std::vector<std::string_view>& extras) {
  auto sql = schema_sql(kind, table);
  auto result = sql.render_all("create_tables");
  for (auto name : extras)
    result.push_back(replace_all(sql.render(name), ";\n", "; \n"));
  result.append_range(routine_statements(sql));
  return result;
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
  auto name = named_after(table, routine).quoted(quote_of(kind));
  auto values = '(' + std::string{arguments} + ')';
  if (kind == dialect::postgres)
    return "select " + name + values;
  if (kind == dialect::sqlite)
    return "insert into " + name + " values " + values;
  // With this setting, which is the default from MariaDB 11.6.2 on, a renewal
  // after the transaction's first read would make the call fail. Only MariaDB
  // 10.11.8 and later read the comment.
  return "/*M!101108 set statement innodb_snapshot_isolation=OFF for */ call "
         + name + values;
}

sql_text guard_sql(dialect kind, const table_name& table,
                   const std::string& work_column,
                   const std::string& token_column, bool keeps_token) {
  auto sql = schema_sql(kind, table);
  auto quote_char = quote_of(kind);
  sql.set("work", quote_char + work_column + quote_char);
  sql.set("work_name", work_column);
  sql.set("token", quote_char + token_column + quote_char);
  sql.set("token_name", token_column);
  sql.set_flag("clears_token", !keeps_token);
  sql.set("fence", named_after(table, "fence").quoted(quote_char));
  sql.set("fence_base", named_after(table, "fence").base);
  for (const auto* name :
       {"fence_check", "fence_write", "fence_insert", "fence_update",
        "fence_clear_insert", "fence_clear_update", "fence_index", "fence_show",
        "fence_delete", "fence_move", "fence_truncate"})
    sql.set(name, quote_char + named_after(table, name).base + quote_char);
  return sql;
}

} // namespace leasehold::internal
