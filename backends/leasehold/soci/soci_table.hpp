// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/soci_store.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/sql/schema.hpp"

#include <soci/soci.h>

#include <map>
#include <set>

namespace leasehold::internal {

struct soci_options : table_options {
  std::function<void(soci::session&)> open;
  std::shared_ptr<login_source> login;
  duration timeout{0};
  bool durable = true;
};

/// Throws `session_error` if there is none.
backend::soci_dialect soci_dialect_of(const std::string& name);

/// Fills in the placeholders of a dialect.
std::string with_timeouts(std::string_view text, duration timeout);

std::vector<std::string> soci_schema(const backend::soci_dialect& of,
                                     const table_name& table);

/// One line, without values.
std::string soci_message(const std::exception& error);

/// An open session, and all statements. Each member may block for ever, or
/// throw.
class soci_table {
public:
  using records = std::map<std::string, backend::record>;

  explicit soci_table(soci_options given);

  /// Binds `values`, which are soci::into, and calls `on_row` for each
  /// row. Returns whether there was one.
  template <class... Values>
  bool run(const std::string& text, const std::function<void()>& on_row = {},
           const Values&... values) {
    if (limit_clock::now() > end)
      throw std::runtime_error{std::string{too_late}};
    std::unique_ptr<soci::statement, closer> stmt{new soci::statement{*sql}};
    (stmt->exchange(values), ...);
    stmt->alloc();
    stmt->prepare(text, soci::details::st_one_time_query);
    stmt->define_and_bind();
    auto has_row = stmt->execute(true);
    for (auto more = has_row && on_row; more; more = stmt->fetch())
      on_row();
    return has_row;
  }

  /// Returns whether it works. Without a query, it rolls back.
  bool attempt(const std::string& query) noexcept;

  void begin(bool writes);

  /// Says why the last statement has failed, and ends its transaction. Throws
  /// if the connection is lost.
  failure diagnose(const std::exception& error);

  std::int64_t now();

  sealable_counter counter(bool locks);

  void put_counter(const sealable_counter& x);

  records get(const std::vector<std::string>& work_ids, bool locks,
              std::int64_t state_limit = 0);

  /// Up to `count` records from `first` on that start with `prefix`.
  records scan(const std::string& first, const std::string& prefix,
               std::size_t count, std::int64_t state_limit);

  /// Deletes a record that does not exist, and keeps an external state.
  void put(const std::string& work_id, backend::record rec, bool is_new);

  /// After a lost connection, the destructors of the backend for Firebird
  /// throw, which ends the process. What cannot be cleaned up first is leaked
  /// instead.
  struct closer {
    void operator()(soci::statement* x) const noexcept;
    void operator()(soci::session* x) const noexcept;
  };

  const soci_options options;
  const std::unique_ptr<soci::session, closer> sql{new soci::session};
  backend::soci_dialect dialect;
  std::string name;
  /// After this nobody waits for the transaction, so it must free its locks.
  limit_clock::time_point end = limit_clock::time_point::max();

private:
  records select(const std::string& rest, std::int64_t state_limit);

  /// The keys of this transaction that may have further parts.
  std::set<std::string> long_keys_;
};

source_parts soci_parts(const soci_options& options);

} // namespace leasehold::internal
