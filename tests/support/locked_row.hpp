// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include "support/write_samples.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace leasehold::test {

/// Makes a table of locks whose names have no more than 20 characters.
inline std::string short_locks(const std::string& table) {
  return "create table " + table
         + " (lock_key varchar(20) primary key, owner_token varchar(64) not "
           "null, expires_at bigint not null)";
}

/// In such a table neither a name that is too long nor a record that somebody
/// keeps locked costs others their locks.
template <class Sql>
void check_bad_lock(backend::store& st, const std::string& table, Sql sql) {
  using backend::operation;
  using namespace std::chrono_literals;
  std::vector<operation> claims;
  for (std::string id : {"a", "b", "a name that is too long", "c"})
    claims.push_back(operation::acquire(id, "ann", 60s));
  auto granted = st.execute(claims);
  BOOST_TEST(!granted[2].ok());
  std::vector<operation> renewals;
  for (std::size_t i : {0u, 1u, 3u}) {
    BOOST_TEST(granted[i].ok());
    renewals.push_back(
      operation::renew(internal::token_access::make(claims[i].work_id, "ann",
                                                    granted[i].number, 0),
                       60s));
  }
  sql("start transaction");
  sql("delete from " + table + " where lock_key = 'b'");
  auto renewed = st.execute(renewals);
  sql("rollback");
  BOOST_TEST(renewed[0].ok());
  BOOST_TEST((renewed[1].code == ec::unavailable));
  BOOST_TEST(renewed[2].ok());
}

} // namespace leasehold::test
