// SPDX-License-Identifier: Apache-2.0
//
// The columns that later formats add to the lease table. Version 2 adds the
// "details", such as the reason for a release (ADR 37), and version 3 adds the
// history of runs (ADR 42).
#pragma once

#include "leasehold/backend/due.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/sql/sql_text.hpp"

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// The format version of the tables that `schema apply` creates.
inline constexpr std::string_view current_format = "3";

std::vector<expected_column> detail_columns(dialect kind);

std::vector<expected_column> history_columns(dialect kind);

/// Which further columns a listing needs: none (0), the details such as contact
/// and release reason (1), or those and the history (2).
inline std::size_t extras_of(const list_query& query) noexcept {
  return query.with_history ? 2 : query.with_details ? 1 : 0;
}

/// The name and flags of the SQL template that lists the columns which `query`
/// needs.
inline std::string list_call(const list_query& query) {
  return std::array{"list", "list with_details",
                    "list with_details with_history"}[extras_of(query)];
}

/// A release reason as stores keep it; empty for `none`.
std::string stored_reason(release_reason reason);

release_reason reason_from_store(std::string_view name);

/// Clears the holder's contact address in `row` if the lease has been released
/// or has expired.
void hide_stale_contact(backend::row& row, std::int64_t now_us);

/// The error for a table of version 1, with the remedy. Applying the schema
/// does not upgrade a table that `is_shared` with another program.
failure outdated_table(const table_options& options, bool is_shared = false);

/// The warning for a table of version 2, with the remedy.
failure table_without_history(const table_options& options);

/// The format version of a table, as far as a session knows it.
struct table_format {
  bool has_details = true;
  /// True only if `has_details` is true as well.
  bool has_history = true;
  limit_clock::time_point next_detection = {};

  /// Whether to check before a call if the table has been upgraded: always if
  /// the call needs details that are missing, and otherwise once a second.
  bool should_detect(bool is_needed);
  bool should_detect(std::span<const operation> ops);

  /// Clears `has_history`, and `has_details` too if need be, when a server's
  /// error `message` names one of their columns. Returns whether either
  /// changed.
  bool note_missing(std::string_view message);
};

/// The statements of a lease store whose table has this format.
sql_text lease_sql(dialect kind, const table_options& options,
                   const table_format& format);

} // namespace leasehold::internal
