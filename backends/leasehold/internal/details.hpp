// SPDX-License-Identifier: Apache-2.0
//
// The columns of format version 2, as all SQL stores use them (ADR 37).
#pragma once

#include "leasehold/internal/due.hpp"
#include "leasehold/internal/schema_report.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

std::vector<expected_column> detail_columns(dialect kind);

/// Whether a server's complaint about a missing column is about one of them.
bool names_detail_column(std::string_view message);

/// Keeps the [[text]] of a statement only for a table that has those columns,
/// and fills in the %names of details.cpp, which describe the row `l`.
std::string expand_details(std::string_view sql, bool has_details);

/// Empty for `none`.
std::string stored_reason(release_reason reason);

release_reason reason_from_store(std::string_view name);

/// Empties the contact of a lease that is not held.
void hide_stale_contact(backend::row& row, std::int64_t now_us);

/// What a table of version 1 cannot do, and the remedy. `is_shared` with
/// another program, so that applying the schema leaves it alone.
failure outdated_table(const table_options& options, bool is_shared = false);

/// What a session knows about the version of its table.
struct table_format {
  bool has_details = true;
  limit_clock::time_point next_look = {};

  /// Whether to look for an upgrade before a call: always if the call needs
  /// one, else once a second.
  bool should_look(bool is_needed);
  bool should_look(std::span<const operation> ops);
};

} // namespace leasehold::internal
