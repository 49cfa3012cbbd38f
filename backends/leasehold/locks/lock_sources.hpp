// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/locks/lock_store.hpp"
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"

#include <functional>
#include <memory>

namespace soci {

class session;

} // namespace soci

namespace leasehold::internal {

lock_source_parts postgres_locks(const postgres_options& options,
                                 const lock_layout& names);

lock_source_parts mysql_locks(const mysql_options& options,
                              const lock_layout& names);

lock_source_parts sqlite_locks(const sqlite_options& options,
                               const lock_layout& names);

lock_source_parts redis_locks(const redis_options& options,
                              const lock_layout& names);

// -- what the stores of leases know of their databases ------------------------

struct statement_fault {
  backend::failure why;

  /// The server asks to run the same statement again.
  bool again = false;

  /// Another connection may do better.
  bool reconnect = false;

  /// One row is at fault, or somebody keeps it locked.
  bool by_one_row = false;
};

statement_fault explain_fault(const reply& res, const postgres_options& options,
                              bool is_write);

statement_fault explain_fault(const mysql_reply& res,
                              const mysql_options& options, bool uncertain);

/// A file that heals by itself: after a fault the next call opens it anew.
class sqlite_file {
public:
  explicit sqlite_file(const sqlite_options& options);

  ~sqlite_file();

  /// Runs `body`, which may throw what SOCI throws, and commits if `writes`.
  /// Creates the file if `create`.
  backend::failure run(bool writes, limit_clock::time_point end,
                       const std::function<void(soci::session&)>& body,
                       bool create = false);

private:
  class impl;

  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::internal
