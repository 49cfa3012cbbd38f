// SPDX-License-Identifier: Apache-2.0
//
// A store in any database that SOCI opens. Link leasehold::soci.
#pragma once

#include "leasehold/backend/open.hpp"

namespace leasehold::backend {

/// All that differs between databases. In its SQL, `{ms}` and `{s}` stand for
/// the store's timeout, and `{lock_ms}` and `{lock_s}` for a part of it.
struct soci_dialect {
  /// SOCI's name for the backend.
  std::string backend;
  /// A query for the server's time, in microseconds since 1970 UTC.
  std::string now;
  /// The type for 1024 hex digits, which it sorts as ASCII does.
  std::string key_type = "varchar(1024)";
  /// The type for `piece` hex digits. What is longer takes several rows.
  std::string text_type = "varchar(4000)";
  std::size_t piece = 4000;
  /// The mark around the name of a table.
  char quote = '"';
  /// Begins a transaction that writes, if SOCI's own way does not do.
  std::string begin = {};
  /// Ends a query that locks its rows.
  std::string lock = "for update";
  /// Ends a query that returns at most `{rows}` rows.
  std::string limit = "fetch first {rows} rows only";
  /// The keys of a connection string, if the backend would ignore a typo.
  std::vector<std::string> keys = {};
  /// Defaults for a connection string, with blanks between them.
  std::string defaults = {};
  /// Statements for each new session. One that begins with `?` may fail.
  std::vector<std::string> setup = {};
  /// A query that names the setting, if any, by which a crash loses commits.
  std::string risk = {};
  /// Whether `now` may be local time, which is then refused.
  bool may_be_local = false;
};

/// Adds or replaces the dialect of a backend, for later sessions. Thread-safe.
void add_soci_dialect(soci_dialect x);

/// Those of postgresql, mysql, sqlite3 and firebird are built in.
std::optional<soci_dialect> find_soci_dialect(std::string_view name);

/// `open` connects a session, or throws. It runs on threads of the store,
/// several at once, and may outlive the source. `parameters` are as in
/// "table=jobs history=off". Throws std::runtime_error if they or the options
/// are wrong.
store_source soci_source(std::function<void(soci::session&)> open,
                         store_options options = {},
                         std::string_view parameters = {});

} // namespace leasehold::backend
