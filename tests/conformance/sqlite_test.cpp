// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"
#include "leasehold/lock.hpp"
#include "leasehold/locks/lock_store.hpp"

#include "conformance/backend_fixture.hpp"
#include "support/temporary_folder.hpp"

#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>

#include <filesystem>
#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

struct sqlite_subject {
  static constexpr bool exact_time = true;

  sqlite_subject() {
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    now_us += x.count();
  }

  backend::store_source make() {
    backend::store_options options;
    options.timeout = 20s;
    options.clock = [this] { return now_us; };
    auto result = backend::store_source::parse(
      "sqlite://" + folder.path() + "/leases.db", options);
    return std::get<backend::store_source>(std::move(result));
  }

  test::temporary_folder folder;
  std::int64_t now_us = 1'700'000'000'000'000;
  backend::store_source source = make();
};

BOOST_FIXTURE_TEST_SUITE(sqlite_conformance_suite,
                         backend_fixture<sqlite_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()

struct sqlite_locks_subject {
  static constexpr bool exact_time = true;

  sqlite_locks_subject() {
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    now_us += x.count();
  }

  void sql(const std::string& text) {
    soci::session{soci::sqlite3, "db=" + folder.path() + "/locks.db"} << text;
  }

  backend::store_source open_as(const std::string& names) {
    backend::store_options options;
    options.timeout = 20s;
    options.clock = [this] { return now_us; };
    auto result = backend::store_source::parse(
      "sqlite://" + folder.path() + "/locks.db?layout=locks&" + names, options);
    return std::get<backend::store_source>(std::move(result));
  }

  test::temporary_folder folder;
  std::int64_t now_us = 1'700'000'000'000'000;
  backend::store_source source = open_as("table=distributed_locks");
};

BOOST_FIXTURE_TEST_SUITE(sqlite_locks_suite,
                         backend_fixture<sqlite_locks_subject>)

#include "conformance/lock_suite.hpp"
#include "conformance/sql_lock_suite.hpp"

// contract 311
BOOST_AUTO_TEST_CASE(a_file_is_the_same_from_everywhere_and_waited_for) {
  auto here = std::filesystem::current_path();
  std::filesystem::current_path(world.folder.path());
  backend::store_options options;
  options.timeout = 2s;
  options.clock = [this] { return world.now_us; };
  auto relative = std::get<backend::store_source>(
    backend::store_source::parse("sqlite:locks.db?layout=locks", options));
  std::filesystem::current_path(here);
  auto other = relative.open();
  auto tok = take("l");
  auto again = operation::acquire("l", "bob", 10s);
  BOOST_TEST(run(*other, again).code == ec::lease_held);
  soci::session busy{soci::sqlite3, "db=" + world.folder.path() + "/locks.db"};
  busy << "begin immediate";
  auto began = std::chrono::steady_clock::now();
  BOOST_TEST(run(*other, operation::forget(tok)).code == ec::unavailable);
  BOOST_TEST((std::chrono::steady_clock::now() - began >= 2s));
  // Who only looks waits for nobody.
  BOOST_TEST(run(*other, again).code == ec::lease_held);
  busy << "commit";
  BOOST_TEST(run(*other, operation::forget(tok)).code == ec::none);
}

BOOST_AUTO_TEST_SUITE_END()
