// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/details.hpp"

#include "leasehold/sql/history_sql.hpp"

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

std::string keep_marked(std::string sql, std::string_view open,
                        std::string_view close, bool kept) {
  for (auto pos = sql.rfind(open); pos != std::string::npos;
       pos = sql.rfind(open, pos)) {
    auto end = sql.find(close, pos);
    sql.erase(end, close.size());
    sql.erase(pos, kept ? open.size() : end - pos);
  }
  return sql;
}

std::string expand_details(std::string_view sql, bool has_details) {
  auto value
    = [=](std::string_view text) { return has_details ? text : "null"; };
  auto result = substitute(
    sql,
    {
      // What the next grant finds. An unused one hands on what it found.
      {"%next_exit", "[[case when %unused then l.prev_exit_mode else ]]"
                     "coalesce(l.exit_mode, 'expired')[[ end]]"},
      {"%next_holder", "[[case when %unused then l.prev_holder_id else ]]"
                       "l.holder_id[[ end]]"},
      {"%next_reason",
       value("case when %unused then %prior_reason else %reason end")},
      {"%unused",
       "l.exit_reason = 'unused' and l.exit_token = l.fencing_token"},
      // The last success. Older programs leave it in the row itself.
      {"%began", value("case when %succeeded then l.acquired_at else "
                       "l.success_began_at end")},
      {"%ended",
       value(
         "case when %succeeded then l.updated_at else l.success_ended_at end")},
      {"%succeeded",
       "l.exit_mode in ('finished', 'retired') and %reason is null"},
      // See past_runs::attempted_us.
      {"%attempted",
       "[[case when %reason = 'handover' then l.updated_at else ]]"
       "l.acquired_at[[ end]]"},
      {"%reason",
       value(
         "case when l.exit_token = l.fencing_token then l.exit_reason end")},
      {"%prior_reason",
       value("case when %current then l.prev_exit_reason end")},
      {"%contact", value("case when %current then l.grant_contact end")},
      {"%schedule", value("l.grant_schedule")},
      {"%current", "l.grant_token = l.fencing_token"},
      // Changes with every grant and every release.
      {"%version", "case when l.exit_mode is null then l.fencing_token else "
                   "-l.fencing_token end"},
    });
  return keep_marked(std::move(result), "[[", "]]", has_details);
}

std::string stored_reason(release_reason reason) {
  return reason == release_reason::none ? std::string{} : to_string(reason);
}

release_reason reason_from_store(std::string_view name) {
  auto result = release_reason::none;
  // A reason of a later version must not look like a success.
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

bool table_format::should_look(bool is_needed) {
  if (has_history
      || ((has_details || !is_needed) && limit_clock::now() < next_look))
    return false;
  next_look = limit_clock::now() + std::chrono::seconds{1};
  return true;
}

bool table_format::should_look(std::span<const operation> ops) {
  auto is_renewal = [](auto& op) { return op.kind == op_kind::renew; };
  if (has_history || std::all_of(ops.begin(), ops.end(), is_renewal))
    return false;
  return should_look(std::any_of(ops.begin(), ops.end(), [](auto& op) {
    return has_due_rule(op) || !op.contact.empty()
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

} // namespace leasehold::internal
