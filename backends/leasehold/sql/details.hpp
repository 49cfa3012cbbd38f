// SPDX-License-Identifier: Apache-2.0
//
// The columns of format version 2, as all SQL stores use them (ADR 37).
#pragma once

#include "leasehold/backend/due.hpp"
#include "leasehold/sql/schema_report.hpp"

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

std::vector<expected_column> detail_columns(dialect kind);

/// Removes the marks around parts of a statement, and unless they are `kept`
/// the parts too.
std::string keep_marked(std::string sql, std::string_view open,
                        std::string_view close, bool kept);

/// Keeps the [[text]] of a statement only for a table that has those columns,
/// and fills in the %names of details.cpp, which describe the row `l`.
std::string expand_details(std::string_view sql, bool has_details);

/// The further columns of a listing: none, the details, or those and the
/// history.
inline constexpr std::array<std::string_view, 3> listed_extras{
  "", ", %contact, %reason, %began, %ended",
  ", %contact, %reason, %began, %ended, $history"};

/// The index into `listed_extras`.
inline std::size_t extras_of(const list_query& query) noexcept {
  return query.with_history ? 2 : query.with_details ? 1 : 0;
}

/// Empty for `none`.
std::string stored_reason(release_reason reason);

release_reason reason_from_store(std::string_view name);

/// Empties the contact of a lease that is not held.
void hide_stale_contact(backend::row& row, std::int64_t now_us);

/// What a table of version 1 cannot do, and the remedy. `is_shared` with
/// another program, so that applying the schema leaves it alone.
failure outdated_table(const table_options& options, bool is_shared = false);

/// What a table of version 2 cannot do, and the remedy.
failure table_without_history(const table_options& options);

/// What a session knows about the version of its table.
struct table_format {
  bool has_details = true;
  /// Only with details.
  bool has_history = true;
  limit_clock::time_point next_look = {};

  /// Whether to look for an upgrade before a call: always if the call needs
  /// details that are missing, else once a second.
  bool should_look(bool is_needed);
  bool should_look(std::span<const operation> ops);

  /// Learns from a server's complaint about a missing column. Returns whether
  /// that was news.
  bool note_missing(std::string_view message);
};

} // namespace leasehold::internal
