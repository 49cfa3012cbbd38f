// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock.hpp"
#include "leasehold/locks/lock_store.hpp"

#include "conformance/backend_fixture.hpp"
#include "support/mysql.hpp"

#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

/// Time cannot be moved on a server; instead, all rows grow older.
struct mysql_subject {
  static constexpr bool exact_time = false;

  mysql_subject() {
    auto applied = source.apply_schema();
    BOOST_TEST_REQUIRE(applied.detail == "");
    side.run("delete from conformance");
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    auto age = std::to_string(x.count());
    side.run("update conformance set expires_at = expires_at - " + age
             + ", acquired_at = acquired_at - " + age
             + ", updated_at = updated_at - " + age
             + ", success_began_at = success_began_at - " + age
             + ", success_ended_at = success_ended_at - " + age);
  }

  static backend::store_source make() {
    backend::store_options options;
    options.table = "conformance";
    options.timeout = 20s;
    return test::mysql_source(test::mysql_url(), options);
  }

  test::side_connection side;
  backend::store_source source = make();
};

BOOST_FIXTURE_TEST_SUITE(mysql_conformance_suite,
                         backend_fixture<mysql_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()

struct mysql_locks_subject {
  static constexpr bool exact_time = false;

  mysql_locks_subject() {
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
    return test::mysql_source(test::mysql_url() + "?layout=locks&" + names,
                              options);
  }

  test::side_connection side{};
  backend::store_source source = open_as("table=distributed_locks");
};

BOOST_FIXTURE_TEST_SUITE(mysql_locks_suite,
                         backend_fixture<mysql_locks_subject>)

#include "conformance/lock_suite.hpp"
#include "conformance/sql_lock_suite.hpp"

BOOST_AUTO_TEST_CASE(a_single_lock_is_found_without_reading_the_others) {
  world.sql("insert into distributed_locks select concat('x', seq), 'somebody',"
            " 1 from "
            + test::sequence(1000));
  auto tok = take("l");
  auto before = world.side.rows_read();
  BOOST_TEST(renew(tok) == ec::none);
  BOOST_TEST(forget(tok) == ec::none);
  auto count = world.side.rows_read() - before;
  BOOST_TEST((count > 0 && count < 100), count);
}

// contract 310
BOOST_AUTO_TEST_CASE(a_table_of_locks_is_of_innodb) {
  BOOST_TEST(world.side.run("select engine from information_schema.tables"
                            " where table_name = 'distributed_locks'")
             == "InnoDB");
}

BOOST_AUTO_TEST_SUITE_END()
