// SPDX-License-Identifier: Apache-2.0
//
// Runs the statements of backends/sql/postgres.
#pragma once

#include "leasehold/backend/digests.hpp"
#include "leasehold/postgres/postgres_store.hpp"

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace leasehold::internal {

/// Columns that a table shared with another program may lack.
inline constexpr std::array<std::string_view, 3> own_columns{
  "request_id", "checkpoint_seq", "free_since"};

/// Returns the SQL templates for a lease table. `is_shared` says
/// that the table lacks `own_columns`. `sequence` is the name of the token
/// sequence as a SQL literal, or empty if it is unknown.
sql_text postgres_lease_sql(const postgres_options& options, bool is_shared,
                            const std::string& sequence);

/// Renders each statement at its first use.
class statement_cache {
public:
  /// `suffix` is appended to the names under which a session prepares the
  /// statements.
  explicit statement_cache(sql_text sql, std::string suffix = {})
    : sql_(std::move(sql)), suffix_(std::move(suffix)) {
    // nop
  }

  const prepared_statement& operator[](std::string_view call);

private:
  sql_text sql_;
  std::string suffix_;
  std::map<std::string, prepared_statement, std::less<>> rendered_;
};

/// The connection of a lease store. Retries statements, and adapts them to the
/// columns that the table turns out to have.
class postgres_statements {
public:
  /// The arguments must outlive this object.
  postgres_statements(const postgres_options& options, call_deadline& deadline);

  reply connect();

  reply run(std::string_view call, const parameters& params);

  /// Runs the variant `many` of a statement, which takes arrays, unless there
  /// is a single row. Without arrays a statement is faster, and a large state
  /// does not use the server's work memory.
  reply run_batch(std::string_view call, const parameters& params);

  statement_fault fault_of(const reply& res,
                           op_kind kind = op_kind::read) const;

  void use_sequence(std::string_view literal);

  postgres_connection& connection() noexcept {
    return connection_;
  }

  /// Whether the table lacks `own_columns`.
  bool is_shared() const noexcept {
    return is_shared_;
  }

private:
  statement_cache make_cache() const;

  /// Returns whether the table has now turned out to lack `own_columns`.
  bool detect_sharing();

  const postgres_options& options_;
  call_deadline& deadline_;
  postgres_connection connection_;
  bool is_shared_ = false;
  std::string sequence_;
  statement_cache cache_;
};

} // namespace leasehold::internal
