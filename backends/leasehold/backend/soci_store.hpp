// SPDX-License-Identifier: Apache-2.0
//
// A store in any database that SOCI opens. Link leasehold::soci.
#pragma once

#include "leasehold/backend/open.hpp"

namespace leasehold::backend {

/// Everything that the SOCI store does differently for each database. In the
/// SQL, `{ms}` and `{s}` stand for the store's timeout, and `{lock_ms}` and
/// `{lock_s}` for the part of it that a wait for a lock may take.
struct soci_dialect {
  /// SOCI's name for the backend.
  std::string backend;
  /// A query for the server's time, in microseconds since 1970 UTC.
  std::string now;
  /// The SQL type of the key column. It must hold 1024 hex digits, and sort
  /// them in ASCII order.
  std::string key_type = "varchar(1024)";
  /// The SQL type of a column that holds `piece` hex digits. Longer values are
  /// split over several rows.
  std::string text_type = "varchar(4000)";
  std::size_t piece = 4000;
  /// The character that quotes the name of a table.
  char quote = '"';
  /// The statement that begins a write transaction; empty to use SOCI's
  /// `begin`.
  std::string begin = {};
  /// The clause that makes a query lock its rows.
  std::string lock = "for update";
  /// The clause that limits a query to `{rows}` rows.
  std::string limit = "fetch first {rows} rows only";
  /// The valid keys of a connection string. Set them if the backend would
  /// silently ignore a misspelt key.
  std::vector<std::string> keys = {};
  /// Defaults for a connection string, with blanks between them.
  std::string defaults = {};
  /// Statements to run in each new session. If a statement begins with `?`, its
  /// failure is ignored.
  std::vector<std::string> setup = {};
  /// A query that returns the name of a server setting with which a crash loses
  /// commits, or no row if the server is safe.
  std::string risk = {};
  /// Whether `now` may return local time instead of UTC. The store then refuses
  /// a server whose time is far from ours.
  bool may_be_local = false;
};

/// Adds or replaces the dialect of a backend, for later sessions. Thread-safe.
void add_soci_dialect(soci_dialect x);

/// Looks up the dialect of a backend. The dialects of postgresql, mysql,
/// sqlite3 and firebird are built in.
std::optional<soci_dialect> find_soci_dialect(std::string_view name);

/// Makes a source of stores on sessions that `open` connects; `open` throws if
/// it cannot. It runs on threads of the store, on several at once, and may
/// outlive the source. `parameters` look like "table=jobs history=off". Throws
/// std::runtime_error if the parameters or the options are wrong.
store_source soci_source(std::function<void(soci::session&)> open,
                         store_options options = {},
                         std::string_view parameters = {});

} // namespace leasehold::backend
