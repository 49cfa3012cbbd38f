// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_session.hpp"

#include <map>
#include <set>

namespace leasehold::internal {

/// The statement that creates the table, and the one that adds its counter.
std::vector<std::string> soci_schema(const backend::soci_dialect& of,
                                     const table_name& table);

/// A session that reads and writes the records and the token counter in the
/// rows of the table. A write is conditional on what its transaction has read,
/// and otherwise calls `throw_soci_conflict`.
class soci_table : public soci_session {
public:
  using records = std::map<std::string, backend::record>;

  using soci_session::soci_session;

  void begin(bool writes) {
    long_keys_.clear();
    seen_.clear();
    updates_.clear();
    writes_ = writes;
    soci_session::begin(writes);
  }

  /// Reads the token counter; returns nothing if the table has none.
  std::optional<sealable_counter> find_counter(bool locks);

  /// Reads the token counter; throws if the table has none.
  sealable_counter counter(bool locks);

  /// Locks the counter without waiting, and returns false if another
  /// transaction has it. On a server that cannot do that, it locks nothing and
  /// returns true.
  bool try_to_lock_counter();

  /// Writes the counter that this transaction has read with `locks`.
  void put_counter(const sealable_counter& x);

  /// Advances the token counter if it is behind `token`, the token of a record.
  /// Call this in the transaction that deletes that record, because afterwards
  /// only the counter keeps the token from being issued again.
  void keep_counter_ahead(std::int64_t token);

  records get(const std::vector<std::string>& work_ids, bool locks,
              std::int64_t state_limit = 0);

  /// Locks and reads records. Where the server can tell, it leaves out those
  /// that another transaction has locked, and adds them to `busy`.
  records lock(const std::vector<std::string>& work_ids,
               std::set<std::string>& busy);

  /// Up to `count` records from `first` on that start with `prefix`.
  records scan(const std::string& first, const std::string& prefix,
               std::size_t count, std::int64_t state_limit);

  /// Writes a record, or deletes it unless `rec.exists()`. If `rec` has
  /// `external_state_bytes`, the stored state is kept. An update may wait for
  /// `flush`.
  void put(const std::string& work_id, backend::record rec, bool is_new);

  /// Sends the waiting updates as one statement. Call it before the commit.
  void flush();

  /// Changes a record and changes it back. An operation that changes nothing
  /// calls this, because only a commit with a write waits for the replicas.
  void touch(const std::string& work_id);

  /// Tests whether a row of the largest size is read back unchanged. The caller
  /// must roll back afterwards.
  bool keeps_full_rows();

private:
  struct piece {
    long long size = 0;
    std::string record;
    std::string state;
  };

  struct seen_record {
    long long size = 0;
    /// The record's text in its first row, and in all further ones.
    std::string record;
    std::string rest;
  };

  /// Reads the matching rows, by key and part number. States larger than
  /// `state_limit` are left out.
  std::map<std::pair<std::string, int>, piece>
  read_pieces(const std::string& where, std::int64_t state_limit);

  records select(const std::string& rest, std::int64_t state_limit);

  /// Runs an update or a deletion on the first row of `key`, which it must
  /// change.
  void change_first_row(const std::string& statement, const std::string& key);

  void touch_key(const std::string& key);

  /// Locks a row by writing it unchanged, if locking clauses have failed to.
  void lock_by_writing(const std::string& key);

  /// Whether the counter has changed under its lock. A slow client would then
  /// lose each race for it.
  bool are_locks_ignored_ = false;
  bool writes_ = false;
  /// By key, what this transaction has read.
  std::map<std::string, seen_record> seen_;
  /// By key, the updates that wait; a size of -1 keeps the state.
  std::map<std::string, piece> updates_;
  /// The keys read in this transaction whose record or state may span several
  /// rows.
  std::set<std::string> long_keys_;
};

} // namespace leasehold::internal
