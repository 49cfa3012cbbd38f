// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/soci_store.hpp"
#include "leasehold/session/lasting_refusals.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/soci/soci_errors.hpp"
#include "leasehold/soci/soci_firebird.hpp"
#include "leasehold/soci/soci_server.hpp"
#include "leasehold/sql/schema.hpp"

#include <soci/soci.h>

namespace leasehold::internal {

struct soci_options : table_options {
  std::function<void(soci::session&)> open;
  std::shared_ptr<login_source> login;
  duration timeout{0};
  bool durable = true;
  /// The path of a SQLite file, if the URL has one.
  std::string file;
  /// Whether the URL has it as a `file:` URI, which SQLite may read otherwise.
  bool is_file_uri = false;
  bool creates_file = false;
  /// Accept a SQLite file on a shared file system.
  bool has_single_mount = false;
  std::shared_ptr<lasting_refusals> refusals
    = std::make_shared<lasting_refusals>();
  /// A warning about the URL, for `schema check` to show.
  std::string url_warning;
};

/// The dialect of a SOCI backend. Throws `session_error` if it has none.
backend::soci_dialect soci_dialect_of(const std::string& name);

/// Replaces the placeholders for timeouts in `text`: {ms} and {s} with
/// `timeout`, and {lock_ms} and {lock_s} with a quarter of it.
std::string with_timeouts(std::string_view text, duration timeout);

/// An open session, which knows what its server can do. Each member function
/// may block for ever, or throw.
class soci_session {
public:
  explicit soci_session(soci_options given);

  /// Runs a statement, and calls `on_row` for each row. `values` are the
  /// soci::into bindings that receive the columns. Returns whether there was a
  /// row.
  template <class... Values>
  bool run(const std::string& text, const std::function<void()>& on_row = {},
           const Values&... values) {
    std::unique_ptr<soci::statement, closer> stmt{new soci::statement{*sql}};
    (stmt->exchange(values), ...);
    auto has_row = execute(*stmt, text);
    for (auto more = has_row && on_row; more; more = stmt->fetch())
      on_row();
    return has_row;
  }

  /// Runs a statement, and returns how many rows it has changed, as far as the
  /// driver tells.
  long long count_changes(const std::string& text);

  /// Runs a query that selects one number, such as those of `server`, and
  /// returns whether it has a row. An empty query returns false.
  bool has_row(const std::string& query);

  /// Fills in the placeholders that the SQL of a `soci_server` may have.
  std::string filled(const std::string& text) const;

  void begin(bool writes);

  /// Returns only if the commit has reached the server.
  void commit();

  /// Ends a transaction, also one that has failed.
  void roll_back() noexcept;

  /// Says why the last statement has failed, and ends its transaction. Throws
  /// if the connection is lost.
  statement_fault diagnose(const std::exception& error);

  std::int64_t now();

  /// Deletes SOCI's objects safely. After a lost connection, the destructors of
  /// the backends for Firebird and ODBC throw, which would end the process. So
  /// each object is cleaned up first, and is leaked if that fails.
  struct closer {
    void operator()(soci::statement* x) const noexcept;
    void operator()(soci::session* x) const noexcept;
  };

  const soci_options options;
  const std::unique_ptr<soci::session, closer> sql{new soci::session};
  backend::soci_dialect dialect;
  soci_server server;
  /// The quoted name of the table.
  std::string name;
  firebird_no_wait no_wait;
  /// Whether only locks protect a write. SQLite locks its whole file, and a
  /// user's dialect may be unable to compare records or to count rows.
  bool relies_on_locks = false;
  /// The caller's deadline. After it, `run` throws, so that an abandoned
  /// transaction frees its locks.
  limit_clock::time_point end = limit_clock::time_point::max();

private:
  bool execute(soci::statement& stmt, const std::string& text);

  /// Runs a statement in a transaction of its own. Returns whether the server
  /// takes it and, with `needs_row`, returns a row. Throws in an outage.
  bool accepts(const std::string& statement, bool needs_row = false);

  void begin_probe();

  void learn_server();

  void refuse_unfit_server();

  std::string advice_on(statement_fault& fault);
};

source_parts soci_parts(const soci_options& options);

} // namespace leasehold::internal
