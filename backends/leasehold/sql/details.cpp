// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/details.hpp"

#include <algorithm>
#include <chrono>

namespace leasehold::internal {

std::vector<expected_column> detail_columns(dialect kind) {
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
  };
  if (is_mysql)
    result.push_back({"last_transaction", "varbinary(48)"});
  return result;
}

std::vector<expected_column> history_columns(dialect kind) {
  auto is_mysql = kind == dialect::mysql;
  return {
    {"run_note_token", "bigint"},
    {"run_note", is_mysql ? "varbinary(768)" : "text"},
    {"past_runs", is_mysql                    ? "mediumblob"
                  : kind == dialect::postgres ? "text[]"
                                              : "text"},
    {"last_failed_run", is_mysql ? "varbinary(2560)" : "text"},
  };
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

failure outdated_table(const table_options& options, bool is_shared) {
  return {ec::store_failed, ec::schema_outdated,
          "table " + options.table.plain()
            + " has format version 1, so it keeps no due times, contacts, "
              "reasons for a release or history; "
            + (is_shared ? "once no other program uses it, add the columns "
                           "that `leasehold schema print` shows"
                         : "run " + apply_command(options.display))};
}

failure table_without_history(const table_options& options) {
  return {ec::none, ec::schema_outdated,
          "table " + options.table.plain()
            + " has format version 2, so it keeps no history of runs; run "
            + apply_command(options.display),
          false, true};
}

bool table_format::should_detect(bool is_needed) {
  if (has_history
      || ((has_details || !is_needed) && limit_clock::now() < next_detection))
    return false;
  next_detection = limit_clock::now() + std::chrono::seconds{1};
  return true;
}

bool table_format::should_detect(std::span<const operation> ops) {
  auto is_renewal = [](auto& op) { return op.kind == op_kind::renew; };
  if (has_history || std::all_of(ops.begin(), ops.end(), is_renewal))
    return false;
  return should_detect(std::any_of(ops.begin(), ops.end(), [](auto& op) {
    return has_due_rule(op) || op.skips_retired || !op.contact.empty()
           || op.reason != release_reason::none;
  }));
}

bool table_format::note_missing(std::string_view message) {
  auto names_any = [message](const std::vector<expected_column>& all) {
    return std::any_of(all.begin(), all.end(), [&](auto& column) {
      return message.find(column.name) != std::string_view::npos;
    });
  };
  if (has_details && names_any(detail_columns(dialect::mysql)))
    has_details = false;
  else if (!has_history || !names_any(history_columns(dialect::mysql)))
    return false;
  has_history = false;
  return true;
}

sql_text lease_sql(dialect kind, const table_options& options,
                   const table_format& format) {
  sql_text sql{kind, options.table};
  sql.set_flag("details", format.has_details);
  sql.set_flag("history", format.has_history);
  sql.set_flag("clock_tokens", options.clock_tokens);
  auto runs = format.has_history ? options.history_runs : 0;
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
