// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/lasting_refusals.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/sql/columns.hpp"
#include "leasehold/sql/server_errors.hpp"
#include "leasehold/support/immovable.hpp"
#include "leasehold/tls_files.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// The handles of libmariadb, declared here so that only the source files
// include its header.
struct st_mysql;
struct st_mysql_res;

namespace leasehold::internal {

/// The rows of one result in text format, fetched completely.
class mysql_rows {
public:
  explicit mysql_rows(st_mysql_res* res);

  /// Moves to the next row, or to the first; false at the end.
  bool next();

  std::uint64_t size() const noexcept;

  /// Whether the result has this column. The other accessors throw if it does
  /// not.
  bool has(column name) const noexcept {
    return positions_.has(name);
  }

  bool is_null(column name) const;

  /// Returns 0 for null.
  std::int64_t integer(column name) const;

  /// Times are stored as microseconds since the Unix epoch.
  std::int64_t timestamp(column name) const {
    return integer(name);
  }

  /// Returns an empty string for null.
  std::string_view bytes(column name) const;

private:
  std::unique_ptr<st_mysql_res, void (*)(st_mysql_res*)> res_;
  column_positions positions_;
  char** row_ = nullptr;
  unsigned long* lengths_ = nullptr;
};

/// The server's response to a packet, which is several statements sent at once.
/// If it was refused, the statement at `position` had no effect, later ones did
/// not run, and the message may quote values from the statement.
struct mysql_reply : server_reply {
  /// Which statement of the packet was refused, from 0.
  std::size_t position = 0;

  /// MySQL's error number: the server's, or from 2000 on libmariadb's.
  unsigned number = 0;

  /// The results that have columns, in order.
  std::vector<mysql_rows> results;

  /// The last result. The packet must contain a statement that returns one.
  mysql_rows& rows() {
    return results.back();
  }

  /// The only row of the first result.
  const mysql_rows& first_row() {
    results.front().next();
    return results.front();
  }
};

/// The position of the commit among the statements of a packet.
std::optional<std::size_t> find_commit(std::string_view packet);

/// The values of `ssl-mode`, from the weakest to the strongest.
enum class mysql_tls : std::uint8_t {
  disabled,
  preferred,
  required,
  verify_ca,
  verify_identity,
};

struct mysql_connection_options {
  /// For each of these that is empty or 0, libmariadb uses its default.
  std::string host;
  std::uint16_t port = 0;
  std::string socket;

  std::string database;

  std::shared_ptr<login_source> login;

  std::shared_ptr<lasting_refusals> refusals
    = std::make_shared<lasting_refusals>();

  mysql_tls tls_mode = mysql_tls::preferred;

  /// Has a CA exactly if `tls_mode` verifies.
  tls_files tls;

  /// Whether the URL has a password, even an empty one. If not, libmariadb
  /// falls back on MYSQL_PWD.
  bool has_password = false;

  /// Texts to remove from every error message.
  std::vector<std::string> secrets;

  /// The time limit for one call.
  duration timeout{0};

  /// Refuse a server that may lose commits in a crash.
  bool durable = true;

  /// Whether the server's certificate must name `host`.
  bool checks_name() const noexcept {
    return tls_mode == mysql_tls::verify_identity;
  }
};

/// One connection to a MySQL or MariaDB server. Calls go through
/// libmariadb, so that several statements share a packet and every wait has a
/// deadline. A call on a lost connection reconnects, with a short pause after a
/// failed attempt. Not thread-safe.
class mysql_connection : immovable {
public:
  explicit mysql_connection(mysql_connection_options options);

  /// Waits a limited time for connection attempts in progress.
  ~mysql_connection();

  /// Connects if needed. Returns `ok` or `lost`, or `refused` if the server
  /// rejects the login or has unsafe settings (error `unfit_number`).
  mysql_reply connect(limit_clock::time_point end);

  /// Runs statements that are separated by semicolons. They are sent in one
  /// packet, so the server never waits for the client inside a transaction; on
  /// a Galera cluster each is sent alone. `state` is uploaded first, while no
  /// lock is held, into the user variable `@lh_state`.
  mysql_reply run(std::string_view sql, limit_clock::time_point end,
                  const std::string* state = nullptr);

  /// Closes the connection; the next call reconnects.
  void drop() noexcept;

  /// The number of sessions so far, including the current one.
  std::size_t sessions() const noexcept {
    return sessions_;
  }

  /// The server's own version, also behind a proxy; empty if unknown.
  const std::string& version() const noexcept {
    return version_;
  }

  /// The server's max_allowed_packet in bytes; 0 before the first connection.
  std::uint64_t max_packet() const noexcept {
    return max_packet_;
  }

  /// How long the server lets a statement wait for a row that is locked.
  duration lock_limit() const noexcept;

private:
  struct session;

  st_mysql* conn() const noexcept;

  bool is_alive() const noexcept;

  mysql_reply lost(bool sent, std::string_view what, unsigned number = 0);

  /// Builds the reply for the connection's last error.
  mysql_reply failed(std::size_t position);

  mysql_reply start_session(limit_clock::time_point end);

  /// Reads the server's variables, and adds the timeouts that it supports to
  /// `limits`.
  mysql_reply inspect_server(limit_clock::time_point end, std::string& limits);

  /// Records why the server refuses us or is unfit for use. Calls return that
  /// error until the next connection attempt.
  mysql_reply refuse(unsigned number, std::string why);

  mysql_reply run_once(std::string_view sql, limit_clock::time_point end,
                       const std::string* state);

  mysql_reply exchange_each(std::string_view sql, limit_clock::time_point end);

  mysql_reply exchange(std::string_view sql, limit_clock::time_point end);

  mysql_reply upload(std::string_view bytes, limit_clock::time_point end);

  std::string cleaned(std::string_view text) const;

  mysql_connection_options options_;

  std::unique_ptr<session> session_;

  session_opener<session> opener_;

  std::size_t sessions_ = 0;

  std::optional<window_time> denied_at_;

  std::string version_;

  std::uint64_t max_packet_ = 0;

  bool is_galera_ = false;

  /// The message and the error number of the last refusal.
  std::string refusal_;

  unsigned refusal_number_ = 0;
};

} // namespace leasehold::internal
