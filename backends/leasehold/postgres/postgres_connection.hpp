// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/binary.hpp"
#include "leasehold/session/lasting_refusals.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/sql/columns.hpp"
#include "leasehold/sql/server_errors.hpp"
#include "leasehold/support/immovable.hpp"

#include <libpq-fe.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

using result_ptr = std::unique_ptr<PGresult, decltype(&PQclear)>;

/// The values in a list of libpq's options, which may be null, and is freed.
std::map<std::string, std::string> options_in(PQconninfoOption* all);

/// A statement that is prepared at its first use on each connection.
struct prepared_statement {
  std::string name;
  std::string text;
};

/// A parameter in binary format, or null. Refers to bytes that outlive the
/// call.
using parameter = std::optional<std::string_view>;

/// The parameters of a statement. Refers to its arguments: strings for single
/// values, arrays for columns with one value per row.
class parameters {
public:
  template <class... Values>
  parameters(Values&... values) {
    list_.reserve(sizeof...(values));
    (add(values), ...);
  }

  /// Passes each column as an array, even if it has a single value.
  static parameters of_arrays(std::span<binary_array> columns) {
    parameters result{};
    for (auto& x : columns)
      result.add(x.finish());
    return result;
  }

  std::span<const parameter> all() const {
    return list_;
  }

  bool is_single() const {
    return is_single_;
  }

private:
  void add(binary_array& column) {
    is_single_ = column.size() == 1;
    list_.push_back(is_single_ ? column.only() : parameter{column.finish()});
  }

  void add(std::string_view bytes) {
    list_.emplace_back(bytes);
  }

  std::vector<parameter> list_;
  bool is_single_ = false;
};

/// A cursor on the rows of a result, which must outlive it.
class postgres_rows {
public:
  /// A null `res` counts as a result without rows.
  explicit postgres_rows(const PGresult* res) noexcept;

  /// Moves to the next row, or to the first; false at the end.
  bool next() noexcept {
    return ++row_ < size_;
  }

  std::size_t size() const noexcept {
    return static_cast<std::size_t>(size_);
  }

  /// Whether the result has this column. The other accessors throw if it does
  /// not.
  bool has(column name) const noexcept {
    return positions_.has(name);
  }

  bool is_null(column name) const;

  /// A binary integer of any width; 0 for null.
  std::int64_t integer(column name) const;

  /// Reads a timestamp as microseconds since the Unix epoch; 0 for null.
  std::int64_t timestamp(column name) const;

  /// Returns an empty string for null.
  std::string_view bytes(column name) const;

private:
  const PGresult* res_;
  int size_;
  int row_ = -1;
  column_positions positions_;
};

/// The server's response to a statement.
struct reply : server_reply {
  result_ptr result{nullptr, PQclear};

  std::string sqlstate;

  postgres_rows rows() const noexcept {
    return postgres_rows{result.get()};
  }

  postgres_rows first_row() const noexcept {
    auto row = rows();
    row.next();
    return row;
  }
};

/// A pseudo SQLSTATE: row level security hides the table's rows.
inline constexpr std::string_view hidden_state = "hidden";

struct connection_options {
  /// A libpq connection URI.
  std::string uri;

  /// The credentials, which override the user and the password in `uri`.
  std::shared_ptr<login_source> login;

  std::shared_ptr<lasting_refusals> refusals
    = std::make_shared<lasting_refusals>();

  /// Texts to remove from every error message.
  std::vector<std::string> secrets;

  /// The time limit for one call.
  duration timeout{0};

  /// The lease table. Each new session checks that row level security does not
  /// hide its rows.
  table_name table;

  /// Refuse a server that may lose commits in a crash.
  bool durable = true;

  /// Null unless `uri` may name several hosts. Once it is set, a server is used
  /// only if `identity_sql` returns the same identity there.
  std::shared_ptr<identity_pin> pin;
  std::string identity_sql;
};

/// One of the hosts that a URI lists.
struct postgres_host {
  /// "HOST:PORT"
  std::string name;
  std::string uri;
};

/// The server is reachable, but refused the login, or is unfit.
struct refusal {
  std::string sqlstate;
  std::string message;
};

/// One connection to a PostgreSQL server. It uses libpq's non-blocking calls,
/// so that every wait has a deadline. A call on a lost connection reconnects,
/// with a short pause after a failed attempt. Not thread-safe.
class postgres_connection : immovable {
public:
  explicit postgres_connection(connection_options options);

  /// Waits a limited time for connection attempts in progress.
  ~postgres_connection();

  /// The hosts that the URI or libpq's variables list. Empty if they list none,
  /// or leave that to a service file.
  static std::vector<postgres_host> hosts_of(const connection_options& options);

  /// The `postgres_host::name` of the server; empty without a connection.
  std::string host() const;

  /// Connects if needed. Returns `ok`, `lost`, or `refused` if the server
  /// rejects the login or has unsafe settings.
  reply connect(limit_clock::time_point end);

  /// Runs a prepared statement with binary parameters and a binary result.
  reply run(const prepared_statement& stmt, std::span<const parameter> params,
            limit_clock::time_point end);

  /// Runs SQL without parameters, also several statements at once. The result
  /// is the last one, as text.
  reply run_text(const std::string& sql, limit_clock::time_point end);

  /// Waits for notifications, until `end` or until `stop` is readable. False
  /// if there is no connection any more.
  bool await_notifications(limit_clock::time_point end, int stop);

  /// The payloads of notifications that came since the last call.
  std::vector<std::string> take_notifications();

  /// Whether a connection pooler may give each transaction another session.
  /// Known after the first connection.
  bool is_pooled() const noexcept {
    return is_pooled_;
  }

  /// The number of sessions so far, including the current one.
  int sessions() const noexcept {
    return sessions_;
  }

  /// Whether a lent call has left its reply for the next call.
  bool has_unread_reply() const noexcept {
    return !unread_.empty();
  }

  /// Closes the connection; the next call reconnects.
  void drop() noexcept;

private:
  struct session;

  PGconn* conn() const noexcept;

  bool is_alive() noexcept;

  void collect_notifications();

  reply lost(bool sent, std::string_view what);

  /// Connects if needed, to whichever server answers.
  reply open_session(limit_clock::time_point end);

  bool needs_identity_check() const noexcept;

  reply inspect_server(limit_clock::time_point end);

  reply start_session(limit_clock::time_point end);

  /// Returns SQL that sets the server's planner options, and sets its timeouts
  /// below `left`, the time that the call has left. The settings last for the
  /// session or, behind a connection pooler, for the transaction.
  std::string settings(duration left);

  duration left_until(limit_clock::time_point end) const;

  /// Connects, and adjusts the server's timeouts to the time that the call has
  /// left.
  reply begin_call(limit_clock::time_point end);

  /// Records a refusal, which calls return until the next connection attempt.
  reply refuse(std::string_view sqlstate, std::string why);

  reply run_once(const prepared_statement& stmt,
                 std::span<const parameter> params,
                 limit_clock::time_point end);

  reply exchange(const std::string& sql, limit_clock::time_point end);

  /// With `prepares`, the first command of the pipeline prepares that
  /// statement.
  reply finish(limit_clock::time_point end,
               const prepared_statement* prepares = nullptr);

  connection_options options_;

  std::unique_ptr<session> session_;

  /// How many hosts a new session skips, since they had another store.
  std::shared_ptr<std::atomic<int>> skipped_hosts_
    = std::make_shared<std::atomic<int>>(0);

  session_opener<session> opener_;

  /// Whether the session's server is known to have the pinned identity.
  bool has_our_identity_ = false;

  bool is_pooled_ = false;

  int sessions_ = 0;

  bool has_succeeded_ = false;
  std::optional<window_time> denied_at_;

  /// The reason of the last refusal.
  refusal refusal_;

  /// The name of the statement whose reply a lent call has left unread.
  std::string unread_;

  /// Names of the statements that this session has prepared.
  std::set<std::string> prepared_;

  /// The time limit that the server's timeouts were last set for, by
  /// `settings`.
  duration server_timeout_{0};

  std::vector<std::string> notifications_;
};

} // namespace leasehold::internal
