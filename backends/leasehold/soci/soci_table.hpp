// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_session.hpp"

#include <map>
#include <set>

namespace leasehold::internal {

/// The statement that creates the table, and the one that adds its counter.
std::vector<std::string> soci_schema(const backend::soci_dialect& of,
                                     const table_name& table);

/// The records and the counter in the rows of the table.
class soci_table : public soci_session {
public:
  using records = std::map<std::string, backend::record>;

  using soci_session::soci_session;

  void begin(bool writes) {
    long_keys_.clear();
    soci_session::begin(writes);
  }

  /// Nothing if the table has none.
  std::optional<sealable_counter> find_counter(bool locks);

  /// Throws if the table has none.
  sealable_counter counter(bool locks);

  /// Locks the counter. Returns false if that would have to wait.
  bool try_to_lock_counter();

  void put_counter(const sealable_counter& x);

  /// Makes the counter jump if it is behind a record's token. Call it before
  /// that record is deleted, after which only the counter remembers the token.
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

  /// Deletes a record that does not exist, and keeps an external state.
  void put(const std::string& work_id, backend::record rec, bool is_new);

  /// Changes a record and changes it back, so that the commit waits for the
  /// replicas.
  void touch(const std::string& work_id);

  /// Whether a full row comes back as it was written. Roll back after it.
  bool keeps_full_rows();

private:
  struct piece {
    long long size = 0;
    std::string record;
    std::string state;
  };

  /// By key and part. It leaves out larger states than `state_limit`.
  std::map<std::pair<std::string, int>, piece>
  read_pieces(const std::string& where, std::int64_t state_limit);

  records select(const std::string& rest, std::int64_t state_limit);

  /// The keys of this transaction that may have further parts.
  std::set<std::string> long_keys_;
};

} // namespace leasehold::internal
