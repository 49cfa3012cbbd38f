// SPDX-License-Identifier: Apache-2.0
//
// Includes SOCI's SQLite backend, and declares SQLite's C functions in the
// namespace `sqlite_api`, where SOCI expects them.
#pragma once

#include <soci/sqlite3/soci-sqlite3.h>

// SOCI 4.0 includes sqlite3.h in this namespace itself; 4.1 only declares the
// handles there.
namespace sqlite_api {
#include <sqlite3.h>
} // namespace sqlite_api
