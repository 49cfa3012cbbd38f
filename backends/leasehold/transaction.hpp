// SPDX-License-Identifier: Apache-2.0
//
// Checkpoints inside your own transaction, for work that writes to the database
// that keeps its lease. Part of leasehold::sql; see
// docs/guides/exactly-once.md.
#pragma once

#include "leasehold/error.hpp"
#include "leasehold/token.hpp"

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace soci {

class session;

} // namespace soci

namespace leasehold {

/// The SQLSTATE that PostgreSQL, MariaDB and MySQL report for a superseded or
/// released token.
inline constexpr std::string_view fenced_sqlstate = "LH079";

inline constexpr std::string_view default_table = "leasehold_leases";

/// Thrown when a checkpoint or check fails; the transaction must then not be
/// committed. The message contains no state. SOCI's own exception may contain
/// it, and is nested (std::rethrow_if_nested).
class transaction_error : public std::runtime_error {
public:
  transaction_error(ec cause, const std::string& detail)
    : std::runtime_error(detail), code_(cause) {
    // nop
  }

  /// `fenced` means that the lease is gone and the work must stop. The other
  /// codes are `invalid_argument` and `store_failed`.
  ec code() const noexcept {
    return code_;
  }

private:
  ec code_;
};

/// Lets the calls below take a token, an assignment, a grant, a work_context or
/// anything else that has a token.
struct job_token {
  template <class Job>
  job_token(const Job& job) {
    if constexpr (requires { job.tok; })
      tok = job.tok;
    else if constexpr (requires { tok = job; })
      tok = job;
    else
      tok = job.token();
  }

  token tok;
};

/// Stores `state` (empty clears it) and extends the lease if and when the open
/// transaction of `sql` commits. Call it last: it locks the lease's record.
/// Throws transaction_error. If the work's last checkpoint is one of these and
/// was not committed, the run fails, whatever result the work reports.
///
///     soci::transaction all{sql};
///     sql << "insert into orders ...";
///     checkpoint_in(sql, job, "line 40");
///     all.commit();
void checkpoint_in(soci::session& sql, const job_token& job,
                   std::string_view state,
                   std::string_view table = default_table);

/// As `checkpoint_in`, but leaves the state alone.
void verify_in(soci::session& sql, const job_token& job,
               std::string_view table = default_table);

enum class sql_dialect : std::uint8_t { postgresql, mysql, sqlite };

/// A statement with its parameters, for PQexecParams, mysql_stmt_prepare or
/// sqlite3_prepare_v2.
struct sql_statement {
  /// The text depends only on the dialect and the table, so it can be prepared
  /// once.
  std::string text;

  /// Bind the parameters as text, in order. On SQLite pass their sizes, too.
  std::vector<std::string> parameters;
};

/// The statement of `checkpoint_in`, for a connection without SOCI. Throws
/// transaction_error for an empty token or a bad table name. The run expects
/// that the statement is committed, as with `checkpoint_in`. So pass an empty
/// state if you want only the text.
sql_statement checkpoint_statement(sql_dialect kind, const job_token& job,
                                   std::string_view state,
                                   std::string_view table = default_table);

/// The statement of `verify_in`.
sql_statement verify_statement(sql_dialect kind, const job_token& job,
                               std::string_view table = default_table);

} // namespace leasehold
