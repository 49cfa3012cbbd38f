// SPDX-License-Identifier: Apache-2.0
//
// What the error codes of PostgreSQL and MySQL mean, whichever client got them.
#pragma once

#include "leasehold/session/store_call.hpp"

namespace leasehold::internal {

/// A pseudo SQLSTATE: the server's settings could lose leases.
inline constexpr std::string_view unfit_state = "unfit";

/// Classifies an SQLSTATE of PostgreSQL. The result has no `detail`.
statement_fault classify_sqlstate(std::string_view sqlstate);

/// Whether an error says that the server lacks a feature, some syntax, a
/// function or a setting of PostgreSQL.
bool lacks_feature(std::string_view sqlstate, std::string_view message);

inline constexpr const char* unsupported_advice
  = "; leasehold needs that feature, so choose a server that "
    "docs/reference/stores.md lists as tested";

inline constexpr const char* search_path_advice
  = " (if the table exists, check search_path: pg_dump and pg_restore leave it "
    "empty "
    "in a pooler's sessions, until you restart the pooler)";

/// Pgpool sends a query to a standby, which may lag, unless it begins with
/// this.
inline constexpr const char* to_primary = "/*NO LOAD BALANCE*/ ";

/// A pseudo error number: the server is too old, or its settings could lose
/// leases. Real numbers start at 1000.
inline constexpr unsigned unfit_number = 1;

/// Whether the error is a rejected login, which a retry cannot fix.
bool is_refused_login(unsigned number) noexcept;

/// Whether the error says that the server or the user has too many connections.
inline bool is_connection_limit(unsigned number) noexcept {
  return number == 1040 || number == 1203 || number == 1226;
}

/// Classifies an error number of MySQL. The result's `detail` is the advice, if
/// any.
statement_fault classify_mysql_error(unsigned number);

} // namespace leasehold::internal
