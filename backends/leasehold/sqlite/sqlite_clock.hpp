// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/sqlite/sqlite_connection.hpp"
#include "leasehold/sqlite/sqlite_statements.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::internal {

/// The clock by which the leases in a SQLite table expire. It adds the
/// machine's uptime, which nobody can set, to the boot time that is stored in
/// the file. See README.md in this directory.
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
  /// fails, the stored boot time stays as it is, and a later call tries again.
  void synchronize(sqlite_connection& connection,
                   limit_clock::time_point end) noexcept;

  /// If the stored boot time disagrees with the wall clock, corrects it and
  /// adjusts the times in the table. Call this inside a write transaction.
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
