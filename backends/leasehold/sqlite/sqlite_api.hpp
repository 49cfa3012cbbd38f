// SPDX-License-Identifier: Apache-2.0
//
// Includes SOCI's SQLite backend, and declares SQLite's C functions in the
// namespace `sqlite_api`, where SOCI expects them.
#pragma once

#include <soci/sqlite3/soci-sqlite3.h>
#include <soci/version.h>

// SOCI 4.0 includes sqlite3.h in this namespace itself; 4.1 only declares the
// handles there.
namespace sqlite_api {
#include <sqlite3.h>
} // namespace sqlite_api

namespace leasehold::internal {

/// The exception that SOCI throws for the last failed call on `connection`.
inline soci::sqlite3_soci_error
last_sqlite_error(sqlite_api::sqlite3* connection) {
#if SOCI_VERSION >= 400100
  return {connection, ""};
#else
  return {sqlite_api::sqlite3_errmsg(connection),
          sqlite_api::sqlite3_errcode(connection)};
#endif
}

} // namespace leasehold::internal
