// SPDX-License-Identifier: Apache-2.0
//
// The columns that later formats add to the lease table. Version 2 adds the
// "details", such as the reason for a release (ADR 37), version 3 the history
// of runs (ADR 42), and version 4 the ledger, in the column `standing`.
#pragma once

#include "leasehold/backend/due.hpp"
#include "leasehold/sql/schema_report.hpp"
#include "leasehold/sql/sql_text.hpp"

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// The format version of the tables that `schema apply` creates.
inline constexpr std::string_view current_format = "4";

/// The columns that versions after the first have added, in their order.
std::vector<expected_column> later_columns(dialect kind);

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

/// The error for a table of an earlier format version, with the remedy.
backend::failure outdated_table(const table_options& options);

/// Whether a server's error `message` about a missing column shows such a
/// table.
bool names_later_column(std::string_view message);

/// The error for a call that worklease's table cannot serve, with the remedy.
backend::failure shared_table(const table_options& options);

/// The statements of a lease store.
sql_text lease_sql(dialect kind, const table_options& options);

} // namespace leasehold::internal
