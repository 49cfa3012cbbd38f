// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/sql/columns.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// The handle of libmariadb, whose header stays in the source.
struct st_mysql;
struct st_mysql_res;

namespace leasehold::internal {

/// The rows of one result in text format, fetched completely.
class mysql_rows {
public:
  mysql_rows() = default;

  explicit mysql_rows(st_mysql_res* res);

  /// Goes on to the next row; false at the end.
  bool next();

  std::uint64_t size() const noexcept;

  bool is_null(column name) const noexcept;

  /// 0 for null.
  std::int64_t integer(column name) const noexcept;

  /// Times are stored as microseconds since the Unix epoch.
  std::int64_t timestamp(column name) const noexcept {
    return integer(name);
  }

  /// Empty for null.
  std::string_view bytes(column name) const noexcept;

private:
  struct deleter {
    void operator()(st_mysql_res* ptr) const noexcept;
  };

  std::unique_ptr<st_mysql_res, deleter> res_;
  column_positions positions_;
  char** row_ = nullptr;
  unsigned long* lengths_ = nullptr;
};

/// How a packet went. If it was refused, the statement at `position` had no
/// effect, later ones did not run, and the message may contain bound values.
struct mysql_reply : server_reply {
  /// Which statement of the packet was refused, from 0.
  std::size_t position = 0;

  /// MySQL's error number: the server's, or from 2000 on libmariadb's.
  unsigned number = 0;

  /// The results that have columns, in order.
  std::vector<mysql_rows> results;

  /// The last result; only where a statement of the packet has one.
  mysql_rows& rows() {
    return results.back();
  }

  /// The only row of the first result.
  const mysql_rows& first_row() {
    results.front().next();
    return results.front();
  }
};

/// Stands in place of an error number where the server works, but is no place
/// for leases. None of theirs is below 1000.
inline constexpr unsigned unfit_number = 1;

/// Whether this error of a server means that it does not let a user in, which
/// no other attempt will change.
bool is_refused_login(unsigned number) noexcept;

struct mysql_connection_options {
  /// For SOCI, which passes it on to libmariadb.
  std::string parameters;

  /// Cut out of every message.
  std::vector<std::string> secrets;

  /// Whether a connection without encryption is refused.
  bool encrypted = false;

  /// Upper limit for a call.
  duration timeout{0};

  /// Whether a server is refused that loses commits when its machine crashes.
  bool durable = true;
};

/// One connection to a MySQL or MariaDB server: opened by SOCI, used through
/// libmariadb so that several statements travel in one packet and every wait
/// ends at a time that we choose. Heals by itself: a call on a lost connection
/// connects again, though after a failed attempt not before a short pause. Not
/// thread-safe.
class mysql_connection {
public:
  explicit mysql_connection(mysql_connection_options options);

  mysql_connection(const mysql_connection&) = delete;
  mysql_connection& operator=(const mysql_connection&) = delete;

  /// Waits for connection attempts that are under way, but not for ever.
  ~mysql_connection();

  /// Makes sure that there is a live connection. Returns `ok` or `lost`, or
  /// `refused` if the server lets this user not in, or with `unfit_number`.
  mysql_reply connect(limit_clock::time_point end);

  /// Runs statements that are separated by semicolons. They travel together,
  /// so that the server never waits for us in the midst of a transaction; on a
  /// Galera cluster each travels by itself.
  /// `state` goes ahead, so that no lock is held while it travels: they find it
  /// in the user variable `@lh_state`.
  mysql_reply run(std::string_view sql, limit_clock::time_point end,
                  const std::string* state = nullptr);

  /// Gives the connection up; the next call makes another one.
  void drop() noexcept;

  /// How many sessions there have been, the present one included.
  std::size_t sessions() const noexcept {
    return sessions_;
  }

  /// Of the server itself, also behind a proxy; empty if it does not tell.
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

  /// What the connection's last error makes of the call.
  mysql_reply failed(std::size_t position);

  mysql_reply start_session(limit_clock::time_point end);

  /// Adds to `limits` how this server is told to end statements in time.
  mysql_reply look_at_server(limit_clock::time_point end, std::string& limits);

  /// The server is reached, but not of use: its answer stays the same until the
  /// next attempt.
  mysql_reply refuse(unsigned number, std::string why);

  mysql_reply exchange_each(std::string_view sql, limit_clock::time_point end);

  mysql_reply exchange(std::string_view sql, limit_clock::time_point end);

  mysql_reply upload(std::string_view bytes, limit_clock::time_point end);

  std::string cleaned(std::string_view text) const;

  mysql_connection_options options_;

  std::unique_ptr<session> session_;

  session_opener<session> opener_;

  std::size_t sessions_ = 0;

  std::string version_;

  std::uint64_t max_packet_ = 0;

  bool is_galera_ = false;

  /// Why the last server was no place for leases.
  std::string refusal_;

  unsigned refusal_number_ = 0;
};

} // namespace leasehold::internal
