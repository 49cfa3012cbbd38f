// SPDX-License-Identifier: Apache-2.0
//
// Declares what the source files of the SQLite store share. README.md in this
// directory describes the store.
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/locks/lock_store.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/url/drivers.hpp"

#include <functional>
#include <memory>
#include <string>

namespace leasehold::internal {

class sqlite_spare;

struct sqlite_options : table_options {
  /// The absolute path of the file, which contains no double quote.
  std::string path;

  /// Accept a file on a shared file system.
  bool has_single_mount = false;

  duration timeout{0};
  store_clock clock;

  /// The machine's uptime and boot. If `clock` is the system's, this is used
  /// instead, so that setting the wall clock does not change the time that a
  /// lease has left.
  std::function<machine_time()> machine = read_machine_time;

  /// Passes the connection of a schema check on to a session. May be null.
  std::shared_ptr<sqlite_spare> spare;
};

backend::store_ptr make_sqlite_store(const sqlite_options& options);

std::unique_ptr<table_transfer>
make_sqlite_transfer(const sqlite_options& options);

backend::failure check_sqlite_schema(const sqlite_options& options);

backend::failure apply_sqlite_schema(const sqlite_options& options);

source_parts sqlite_locks(const sqlite_options& options,
                          const lock_layout& names);

} // namespace leasehold::internal
