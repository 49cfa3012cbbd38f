// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/sql/details.hpp"
#include "leasehold/sqlite/sqlite_api.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"
#include "leasehold/support/immovable.hpp"

#include <soci/soci.h>

#include <exception>
#include <optional>
#include <random>

namespace leasehold::internal {

/// Converts an exception into a `failure` with an error code and advice.
/// `in_commit` says that a commit threw it, so the write may have succeeded.
backend::failure explain_fault(const std::exception& e,
                               const sqlite_options& options,
                               bool in_commit = false);

/// Whether the error says that the disk is full or a value too large, so that a
/// smaller write might have succeeded.
bool is_out_of_space(const std::exception& e);

/// An open file with our settings and a deadline. Errors are exceptions. Not
/// movable: SQLite keeps a pointer to it.
class sqlite_connection : immovable {
public:
  sqlite_connection(const sqlite_options& options, bool create,
                    limit_clock::time_point end);

  ~sqlite_connection() {
    roll_back();
  }

  soci::session& sql() {
    return *sql_;
  }

  void limit(limit_clock::time_point end) noexcept {
    end_ = end;
  }

  /// Whether the path still leads to the open file. Writing to a replaced file
  /// would give a lease two holders.
  bool is_current() noexcept;

  /// Begins a write transaction, if it gets the lock by `until`.
  bool try_begin_write(limit_clock::time_point until) noexcept;

  /// Ends the open transaction, if there is one.
  void roll_back() noexcept;

private:
  sqlite_api::sqlite3* handle();
  void use_wal();
  static int on_busy(void* self, int count);
  static int on_progress(void* self);

  std::minstd_rand random_;
  limit_clock::time_point end_;
  /// A moving average of how late the pauses of the present wait have ended.
  limit_clock::duration lateness_{0};
  std::optional<soci::session> sql_;
};

} // namespace leasehold::internal
