// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::internal {

/// A query that has a row if something is wrong, and what to say then.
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
  /// Has a row on a replica.
  std::string is_replica = {};
  /// Works if a query can leave locked rows out.
  std::string skips_locked = {};
  /// Has a row if a policy chooses the rows that this user sees.
  std::string has_row_security = {};
  /// What makes a table unfit.
  std::vector<soci_finding> flaws = {};
  /// What `schema check` warns of.
  std::vector<soci_finding> warnings = {};
};

/// For the name of a backend. Empty if it may stand for any server.
soci_server soci_server_of(const std::string& backend);

} // namespace leasehold::internal
