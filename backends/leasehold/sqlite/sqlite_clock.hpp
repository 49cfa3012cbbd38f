// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/sqlite/sqlite_connection.hpp"
#include "leasehold/sqlite/sqlite_statements.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::internal {

/// The time of a table: the machine's uptime, which nobody can set, plus the
/// boot time that is stored in the file. See README.md.
class sqlite_clock {
public:
  /// `options` must outlive the clock.
  explicit sqlite_clock(const sqlite_options& options)
    : options_(options), sql_(dialect::sqlite, options.table),
      uses_uptime_(is_system_store_clock(options.clock)) {
    // nop
  }

  /// The table's time in microseconds since 1970. Call this inside a
  /// transaction.
  std::int64_t now();

  /// Calls `rebase` in a new transaction if the stored boot time is missing or
  /// out of date, as after a reboot or a change of the wall clock. If that
  /// fails, time simply continues as before.
  void synchronize(sqlite_connection& connection,
                   limit_clock::time_point end) noexcept;

  /// Inside a write transaction: aligns the table with the wall clock again.
  void rebase(soci::session& session) const;

  /// Call this before the connection closes.
  void reset() noexcept;

private:
  /// The boot of the machine that a table's times refer to.
  struct time_base {
    std::string run;
    long long started_us = 0;

    bool fits(const machine_time& now) const noexcept;
  };

  sqlite_statement select_base(soci::session& session, time_base& out) const;

  /// Reads the stored boot time. Returns whether it still agrees with the wall
  /// clock.
  bool read_base(soci::session& session);

  const sqlite_options& options_;
  const sql_text sql_;
  const bool uses_uptime_;

  /// Absent while the file has no table leasehold_clock.
  std::optional<sqlite_statement> select_;
  time_base selected_;
  time_base last_base_;
  limit_clock::time_point next_attempt_;
};

} // namespace leasehold::internal
