// SPDX-License-Identifier: Apache-2.0
//
// SQL that runs in the transactions of users (ADR 38).
#pragma once

#include "leasehold/sql/schema.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// Stored in databases, and `checkpoint_in` recognizes it: never reword it.
inline constexpr std::string_view fenced_text
  = "the lease token is superseded or released; roll back and stop this work";

/// A warning. Routines on a server that lack it are outdated.
inline constexpr std::string_view alone_text
  = "the lease token protects no earlier write; turn autocommit off, and call "
    "this last in the transaction";

/// By URL scheme or SOCI backend.
std::optional<dialect> dialect_named(std::string_view name);

/// TABLE_suffix. A name that would be too long is shortened, and stays unique.
table_name named_after(const table_name& table, std::string_view suffix);

/// Creates TABLE_checkpoint and TABLE_verify: functions on PostgreSQL,
/// procedures on MySQL, views with triggers on SQLite.
std::vector<std::string> routine_statements(dialect kind,
                                            const table_name& table);

/// `statements`, followed by those.
std::vector<std::string> with_routines(std::vector<std::string> statements,
                                       dialect kind, const table_name& table);

/// A warning, not an error: leases work without them.
backend::failure routines_missing(const table_name& table,
                                  const std::string& why);

/// `routine` is "checkpoint" or "verify".
std::string routine_call(dialect kind, const table_name& table,
                         std::string_view routine, std::string_view arguments);

/// Makes a user's table refuse writes with a superseded token. The column names
/// must have been checked. Unless it `keeps_token`, rows are stored with 0.
std::vector<std::string> guard_statements(dialect kind, const table_name& table,
                                          std::string_view work_column,
                                          std::string_view token_column,
                                          bool keeps_token);

/// Shows a token to the guard of `table`, and fails if it is superseded.
std::string guard_call(dialect kind, const table_name& table,
                       std::string_view arguments);

} // namespace leasehold::internal
