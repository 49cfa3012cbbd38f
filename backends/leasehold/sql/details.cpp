// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/details.hpp"

#include <algorithm>

namespace leasehold::internal {

std::vector<expected_column> later_columns(dialect kind) {
  auto is_mysql = kind == dialect::mysql;
  auto* word = is_mysql ? "varchar(16)" : "text";
  auto* time
    = kind == dialect::postgres ? "timestamp with time zone" : "bigint";
  std::vector<expected_column> result{
    {"grant_token", "bigint"},
    {"grant_ttl", "bigint"},
    {"grant_contact", is_mysql ? "varbinary(512)" : "text"},
    {"grant_schedule", "bigint"},
    {"prev_exit_reason", word},
    {"exit_token", "bigint"},
    {"exit_reason", word},
    {"success_began_at", time},
    {"success_ended_at", time},
    {"run_note_token", "bigint"},
    {"run_note", is_mysql ? "varbinary(768)" : "text"},
    {"past_runs", is_mysql                    ? "mediumblob"
                  : kind == dialect::postgres ? "text[]"
                                              : "text"},
    {"last_failed_run", is_mysql ? "varbinary(2560)" : "text"},
    {"standing", is_mysql ? "varbinary(2048)" : "text"},
  };
  if (is_mysql)
    result.push_back({"last_transaction", "varbinary(48)"});
  return result;
}

std::string stored_reason(release_reason reason) {
  return reason == release_reason::none ? std::string{} : to_string(reason);
}

release_reason reason_from_store(std::string_view name) {
  auto result = release_reason::none;
  // An unknown reason, from a later version, becomes `stop`. As `none` it would
  // look like a success.
  return name.empty() || from_string(name, result) ? result
                                                   : release_reason::stop;
}

void hide_stale_contact(backend::row& row, std::int64_t now_us) {
  if (row.exit != exit_mode::none || row.expires_us < now_us)
    row.details.contact.clear();
}

backend::failure outdated_table(const table_options& options) {
  return {ec::store_failed, ec::schema_outdated,
          "table " + options.table.plain()
            + " has the format of an earlier version; as its owner, run "
            + apply_command(options.display) + ", which keeps all data"
            + (options.tokens == token_source::unsaid
                 ? ". Tokens then rise for good to the store's time in "
                   "microseconds, and need 64 bits wherever you keep them; to "
                   "keep them small, add tokens=counter to the URL everywhere"
                 : "")};
}

bool names_later_column(std::string_view message) {
  return std::ranges::any_of(later_columns(dialect::mysql), [&](auto& column) {
    return message.contains(column.name);
  });
}

backend::failure shared_table(const table_options& options) {
  return {ec::store_failed, ec::schema_outdated,
          "table " + options.table.plain()
            + " has format version 1, so it keeps no due times, contacts, "
              "reasons for a release or history; once no other program uses "
              "it, add the columns that `leasehold schema print` shows"};
}

sql_text lease_sql(dialect kind, const table_options& options) {
  sql_text sql{kind, options.table};
  sql.set_flag("clock_tokens", options.has_clock_tokens());
  auto runs = options.history_runs;
  auto runs_without = [runs](std::uint32_t newest) {
    return runs > 0 && runs >= newest ? std::to_string(runs - newest) : "";
  };
  // `runs` is the number of runs to keep. The history column holds one less
  // (`past_run_count`), because the row itself shows the newest run. An acquire
  // adds a line to that column, so it keeps two less (`older_runs`) of the
  // existing lines.
  sql.set("runs", runs_without(0));
  sql.set("past_run_count", runs_without(1));
  sql.set("older_runs", runs_without(2));
  return sql;
}

} // namespace leasehold::internal
