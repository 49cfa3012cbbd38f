// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/binary.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/sql/columns.hpp"

#include <libpq-fe.h>

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

struct result_deleter {
  void operator()(PGresult* ptr) const noexcept {
    PQclear(ptr);
  }
};

using result_ptr = std::unique_ptr<PGresult, result_deleter>;

/// A statement that is prepared at its first use on each connection.
struct prepared_statement {
  std::string name;
  std::string text;
};

/// A parameter in binary format. Refers to bytes that outlive the call.
struct parameter {
  std::string_view bytes;
  bool is_null = false;
};

/// The parameters of a statement. Refers to its arguments: strings for single
/// values, arrays for columns with one value per row.
class parameters {
public:
  template <class... Values>
  parameters(Values&... values) {
    list_.reserve(sizeof...(values));
    (add(values), ...);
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
    if (!is_single_)
      list_.push_back({column.finish(), false});
    else if (auto value = column.only())
      add(*value);
    else
      list_.push_back({{}, true});
  }

  void add(std::string_view bytes) {
    list_.push_back({bytes, false});
  }

  std::vector<parameter> list_;
  bool is_single_ = false;
};

/// A cursor on the rows of a result, which must outlive it.
class postgres_rows {
public:
  /// Null counts as a result without rows.
  explicit postgres_rows(const PGresult* res) noexcept;

  /// Moves to the next row, or to the first; false at the end.
  bool next() noexcept {
    return ++row_ < size_;
  }

  std::size_t size() const noexcept {
    return static_cast<std::size_t>(size_);
  }

  bool is_null(column name) const noexcept;

  /// A binary integer of any width; 0 for null.
  std::int64_t integer(column name) const noexcept;

  /// Microseconds since the Unix epoch; 0 for null.
  std::int64_t timestamp(column name) const noexcept;

  /// Empty for null.
  std::string_view bytes(column name) const noexcept;

private:
  const PGresult* res_;
  int size_;
  int row_ = -1;
  column_positions positions_;
};

/// The server's response to a statement.
struct reply : server_reply {
  result_ptr result;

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

/// Stands in place of an SQLSTATE where the server works, but would lose
/// leases.
inline constexpr std::string_view unfit_state = "unfit";

/// The same where it hides our rows.
inline constexpr std::string_view hidden_state = "hidden";

struct connection_options {
  /// As libpq takes it.
  std::string uri;

  /// Cut out of every message.
  std::vector<std::string> secrets;

  /// Upper limit for a call.
  duration timeout{0};

  /// What the connection is for.
  table_name table;

  /// Whether a server is refused that loses commits when its machine crashes.
  bool durable = true;
};

/// What a server says that is there, but not for us.
struct refusal {
  std::string sqlstate;
  std::string message;
};

/// One connection to a PostgreSQL server, used through libpq's non-blocking
/// calls so that every wait ends at a time that we choose. Heals
/// by itself: a call on a lost connection connects again, though after a
/// failed attempt not before a short pause. Not thread-safe.
class postgres_connection {
public:
  explicit postgres_connection(connection_options options);

  postgres_connection(const postgres_connection&) = delete;
  postgres_connection& operator=(const postgres_connection&) = delete;

  /// Waits for connection attempts that are under way, but not for ever.
  ~postgres_connection();

  /// Makes sure that there is a live connection. Returns `ok` or `lost`, or
  /// `refused` by a server that lets this user not in, or is unfit.
  reply connect(limit_clock::time_point end);

  /// Runs a kept statement with binary parameters and a binary result.
  reply run(const prepared_statement& stmt, std::span<const parameter> params,
            limit_clock::time_point end);

  /// Runs SQL without parameters, also several statements at once. The result
  /// is the last one, as text.
  reply run_text(const std::string& sql, limit_clock::time_point end);

  /// Waits for notifications, until `end` or until `stop` is readable. False
  /// if there is no connection any more.
  bool wait_notes(limit_clock::time_point end, int stop);

  /// The payloads of notifications that came since the last call.
  std::vector<std::string> take_notes();

  /// Whether something stands between us and the server that may give each
  /// transaction another session. Known once there was a connection.
  bool is_pooled() const noexcept {
    return is_pooled_;
  }

  /// How many sessions there were so far, with this one.
  int sessions() const noexcept {
    return sessions_;
  }

  /// Gives the connection up; the next call makes another one.
  void drop() noexcept;

private:
  class session;

  PGconn* conn() const noexcept;

  bool is_alive() noexcept;

  void collect_notes();

  reply lost(bool sent, std::string_view what);

  reply look_at_server(limit_clock::time_point end);

  reply start_session(limit_clock::time_point end);

  /// SQL that makes the server give up before `left` is over, and plan as our
  /// statements need it: for the session, or behind a pooler for the
  /// transaction.
  std::string settings(duration left);

  duration left_until(limit_clock::time_point end) const;

  /// Connects, and sets them anew if what is left of the call asks for it.
  reply begin_call(limit_clock::time_point end);

  /// The server is unusable: this stays the answer until the next attempt.
  reply refuse(std::string_view sqlstate, std::string why);

  reply exchange(const std::string& sql, limit_clock::time_point end);

  reply finish(limit_clock::time_point end);

  reply prepare(const prepared_statement& stmt, limit_clock::time_point end);

  connection_options options_;

  std::unique_ptr<session> session_;

  session_opener<session> opener_;

  bool is_pooled_ = false;

  int sessions_ = 0;

  /// Why the last server let us not in, or was no place for leases.
  refusal refusal_;

  /// Names of the statements that this session has prepared.
  std::set<std::string> prepared_;

  /// The time that the server was told to keep to, see `settings`.
  duration told_{0};

  std::vector<std::string> notes_;
};

} // namespace leasehold::internal
