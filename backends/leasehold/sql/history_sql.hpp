// SPDX-License-Identifier: Apache-2.0
//
// The columns of format version 3, as all SQL stores use them (ADR 42).
#pragma once

#include "leasehold/sql/schema_report.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

std::vector<expected_column> history_columns(dialect kind);

/// Keeps the [|text|] of a statement only for a table that has those columns,
/// and the [+text+] only if it also keeps `runs`. Fills in the $names of
/// history_sql.cpp, which describe the row `l`. Call `expand_details` next.
///
/// A statement that uses $broken_line must then fill in $why, the note of the
/// fence, and $now. One that uses $add_note must fill in $number, $holder and
/// $text.
std::string expand_history(std::string_view sql, dialect kind, bool has_history,
                           std::uint32_t runs);

} // namespace leasehold::internal
