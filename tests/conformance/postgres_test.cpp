// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock.hpp"
#include "leasehold/locks/lock_store.hpp"

#include "conformance/backend_fixture.hpp"
#include "support/postgres.hpp"

#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

/// Time cannot be moved on a server; instead, all rows grow older.
struct postgres_subject {
  static constexpr bool exact_time = false;

  postgres_subject() {
    if (table == "worklease_leases")
      test::make_worklease_table(side);
    auto applied = source.apply_schema();
    BOOST_TEST_REQUIRE(applied.detail == "");
    side.run("delete from " + table);
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    auto age = std::to_string(x.count()) + " * interval '1 microsecond'";
    side.run("update " + table + " set expires_at = expires_at - " + age
             + ", acquired_at = acquired_at - " + age
             + ", updated_at = updated_at - " + age);
    if (table != "worklease_leases")
      side.run("update " + table + " set success_began_at = success_began_at - "
               + age + ", success_ended_at = success_ended_at - " + age);
  }

  backend::store_source make() const {
    backend::store_options options;
    options.table = table;
    options.timeout = 20s;
    return test::postgres_source(test::postgres_url(), options);
  }

  static std::string choose_table() {
    auto name = std::getenv("LEASEHOLD_TEST_TABLE");
    return name == nullptr ? "conformance" : name;
  }

  const std::string table = choose_table();
  test::side_connection side;
  backend::store_source source = make();
};

BOOST_FIXTURE_TEST_SUITE(postgres_conformance_suite,
                         backend_fixture<postgres_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()

struct postgres_locks_subject {
  static constexpr bool exact_time = false;

  postgres_locks_subject() {
    sql("drop table if exists distributed_locks");
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    sql("update distributed_locks set expires_at = expires_at - "
        + std::to_string(x.count()));
  }

  void sql(const std::string& text) {
    side.run(text);
  }

  static backend::store_source open_as(const std::string& names) {
    backend::store_options options;
    options.timeout = 20s;
    return test::postgres_source(
      test::postgres_url() + "?layout=locks&" + names, options);
  }

  test::side_connection side{test::postgres_url()};
  backend::store_source source = open_as("table=distributed_locks");
};

BOOST_FIXTURE_TEST_SUITE(postgres_locks_suite,
                         backend_fixture<postgres_locks_subject>)

#include "conformance/lock_suite.hpp"
#include "conformance/sql_lock_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()
