// SPDX-License-Identifier: Apache-2.0
//
// SQL that runs in the transactions of users (ADR 38).
#pragma once

#include "leasehold/sql/sql_text.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// Never reword this text: it is stored in the routines of existing databases,
/// and `checkpoint_in` recognizes it.
inline constexpr std::string_view fenced_text
  = "the lease token is superseded or released; roll back and stop this work";

/// The error of the checkpoint routine under a grant that is no run. An
/// installed routine without this text counts as outdated.
inline constexpr std::string_view no_run_text
  = "a lock, a place or a dry run has no checkpoint";

/// The warning that the routines raise under autocommit. Installed routines
/// without this text count as outdated.
inline constexpr std::string_view autocommit_warning
  = "the lease token protects no earlier write; turn autocommit off, and call "
    "this last in the transaction";

/// The dialect for a URL scheme or for the name of a SOCI backend.
std::optional<dialect> dialect_named(std::string_view name);

/// Returns the name TABLE_suffix. A name that would be too long is shortened,
/// and stays unique.
table_name named_after(const table_name& table, std::string_view suffix);

/// The statements that create and check the schema, with its routines.
sql_text schema_sql(dialect kind, const table_name& table);

/// Returns the statements that create TABLE_checkpoint and TABLE_verify:
/// functions on PostgreSQL, procedures on MySQL, views with triggers on SQLite.
/// Only MariaDB needs `replace` to overwrite existing ones.
std::vector<std::string> routine_statements(const sql_text& sql,
                                            bool replace = false);

/// All statements of the schema: those for the tables, the templates named in
/// `extras`, and those for the routines.
std::vector<std::string>
schema_statements(dialect kind, const table_name& table,
                  const std::vector<std::string_view>& extras = {});

/// The result when the routines could not be created. It is only a warning,
/// because leases work without them.
backend::failure routines_missing(const table_name& table,
                                  const std::string& why);

/// The statement that calls a routine. `routine` is "checkpoint" or "verify".
std::string routine_call(dialect kind, const table_name& table,
                         std::string_view routine, std::string_view arguments);

/// Returns the SQL templates of a guard, which makes a user's table refuse
/// writes with a superseded token. Render `create_guard` to install it, and
/// `check_token`, with the variable `arguments`, to show one token. The column
/// names must have been validated.
///
/// A guard has two parts. A table keeps the highest token of each work ID, and
/// refuses a lower one. Triggers copy the token of each written row into that
/// table, whose row lock orders the transactions of two holders.
///
/// A DELETE carries no token, and a change of the work ID only that of the new
/// unit. Both need `check_token` earlier in their transaction. On SQLite, an
/// UPDATE to the negative token deletes, and a work ID cannot be changed.
///
/// Unless `keeps_token` is set, rows are stored with token 0. Otherwise an
/// UPDATE that omits the token, as ORMs do if it seems unchanged, would pass
/// with the token of the row's last writer.
sql_text guard_sql(dialect kind, const table_name& table,
                   const std::string& work_column,
                   const std::string& token_column, bool keeps_token);

} // namespace leasehold::internal
