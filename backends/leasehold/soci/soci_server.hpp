// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::internal {

/// A query that returns a row if something is wrong, and the message for that
/// case.
struct soci_finding {
  std::string query;
  std::string text;
};

/// What the store knows of a kind of server beyond its `soci_dialect`. All of
/// it is optional, and a session drops what its server does not understand.
/// Besides the dialect's placeholders, the SQL has {table}, {schema} and
/// {base}.
struct soci_server {
  /// The first statement of each transaction.
  std::string transaction_setup = {};
  /// A query that returns a row on a replica.
  std::string is_replica = {};
  /// A query that returns a row if the server is known to skip locked rows.
  /// Some others accept that clause, and then lock nothing.
  std::string skips_locked = {};
  /// A query that returns a row if row level security applies to this user.
  std::string has_row_security = {};
  /// A query that returns a row if the session searches no schema for tables.
  std::string lacks_search_path = {};
  /// The checks for problems that make a table unusable.
  std::vector<soci_finding> flaws = {};
  /// What `schema check` warns of.
  std::vector<soci_finding> warnings = {};
  /// Whether the server is known to compare records and to count changed rows.
  bool counts_rows = true;
};

/// What is known of the server behind a SOCI backend. Empty for a backend, such
/// as ODBC, that may lead to any server.
soci_server soci_server_of(const std::string& backend);

} // namespace leasehold::internal
