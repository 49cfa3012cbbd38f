// SPDX-License-Identifier: Apache-2.0
//
// Stores of plain locks: a record has a name, an owner and an expiry, and no
// state. LOCK actors use them as lease stores, in which the token is a random
// part of the owner.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/random.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/sql/sql_text.hpp"

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// The column names of a table of locks, and the key prefix on Redis.
struct lock_layout {
  std::string key = "lock_key";
  std::string owner = "owner_token";
  std::string expires = "expires_at";
  std::string prefix = "distributed_lock:";
};

/// The statements for a table of locks.
sql_text lock_sql(dialect kind, const table_name& table,
                  const lock_layout& names);

/// A source of plain locks. `create` runs `statements` if the table is missing.
source_parts lock_source(const table_options& options,
                         const std::function<backend::store_ptr()>& open,
                         std::function<backend::failure()> create,
                         std::vector<std::string> statements);

struct lock_record {
  std::string name;
  std::string owner;
  std::int64_t expires_us = 0;
};

/// An operation on records. A record is live while its expiry is in the future.
enum class lock_verb : std::uint8_t {
  /// Gives the record to the caller for the ttl, unless it is live and has
  /// another owner.
  claim,
  /// Moves the expiry to now + ttl if that is later and the record is live and
  /// the caller's.
  extend,
  /// Deletes the record if it is the caller's.
  remove,
  /// Deletes the record if it is the caller's and expired more than the ttl
  /// ago.
  sweep,
};

/// The call of the statement for `verb`.
std::string_view statement_of(lock_verb verb);

struct lock_call {
  std::string name;
  std::string owner;
};

struct lock_answer {
  backend::failure why;

  /// One record caused the failure, so the others may succeed without it.
  bool by_one_row = false;

  std::int64_t now_us = 0;

  /// The named records after the operation; for `remove` and `sweep`, the
  /// deleted ones.
  std::vector<lock_record> records;
};

/// The answer for a statement that failed.
inline lock_answer lock_failure(const statement_fault& fault) {
  return {fault.why, fault.bad_row || fault.locked_row, 0, {}};
}

/// Turns operations on leases into verbs on records.
class lock_store : public backend::store {
public:
  explicit lock_store(duration timeout);

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override;

  /// Reads the whole table, unless the query has a work ID.
  backend::listing list(const backend::list_query& query) final;

  backend::sweep_result sweep(const backend::sweep_query& query) final;

protected:
  /// Calls have different names, in byte order.
  virtual lock_answer run(lock_verb verb, duration ttl,
                          std::span<const lock_call> calls,
                          limit_clock::time_point end)
    = 0;

  /// One record, or all of them in any order if `name` is empty.
  virtual lock_answer look(const std::string& name, limit_clock::time_point end)
    = 0;

  /// Commits a write without visible effect, to wait for synchronous replicas.
  virtual backend::failure await_replicas(limit_clock::time_point) {
    return {};
  }

private:
  void run_all(lock_verb verb, std::span<const backend::operation> ops,
               std::span<const std::size_t> chosen,
               std::vector<backend::outcome>& results);

  void read(const backend::operation& op, backend::outcome& result);

  const duration timeout_;
  random_source_ptr random_;
  limit_clock::time_point end_;
};

} // namespace leasehold::internal
