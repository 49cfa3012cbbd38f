// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock.hpp"

#include "conformance/backend_fixture.hpp"
#include "support/redis.hpp"

#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

/// Time cannot be moved on a server; instead, all leases grow older.
struct redis_subject {
  static constexpr bool exact_time = false;

  redis_subject() {
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
    side.run({"FLUSHDB"});
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    // The times are the first two numbers of a record.
    side.run(
      {"EVAL",
       "local function older(x) return string.format('%.0f', x - ARGV[1]) end "
       "for _, key in ipairs(redis.call('HKEYS', KEYS[1])) do"
       "  local record = redis.call('HGET', KEYS[1], key)"
       "  record = string.gsub(record, '%d+', older, 2)"
       "  redis.call('HSET', KEYS[1], key, record)"
       "  for _, field in ipairs({'acquired', 'began', 'ended'}) do"
       "    local time = redis.call('HGET', key, field)"
       "    if time then redis.call('HSET', key, field, older(time)) end end "
       "end",
       "1", test::redis_stem("conformance") + "records",
       std::to_string(x.count())});
  }

  static backend::store_source make() {
    backend::store_options options;
    options.table = "conformance";
    options.timeout = 20s;
    return test::redis_source(test::redis_url(), options);
  }

  test::side_connection side;
  backend::store_source source = make();
};

BOOST_FIXTURE_TEST_SUITE(redis_conformance_suite,
                         backend_fixture<redis_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()

struct redis_locks_subject {
  static constexpr bool exact_time = false;

  redis_locks_subject() {
    side.run({"FLUSHDB"});
  }

  store_ptr open() {
    return source.open();
  }

  void pass(duration x) {
    side.run({"EVAL",
              "for _, key in ipairs(redis.call('KEYS', KEYS[1] .. '*')) do"
              "  redis.call('PEXPIRE', key, redis.call('PTTL', key) - ARGV[1])"
              "end",
              "1", prefix, std::to_string(x.count() / 1000)});
  }

  test::side_connection side;
  const std::string prefix = test::redis_stem("distributed_lock");
  backend::store_source source = test::redis_source(
    test::redis_url(test::is_redis_cluster() ? "layout=locks&prefix=" + prefix
                                             : "layout=locks"));
};

BOOST_FIXTURE_TEST_SUITE(redis_locks_suite,
                         backend_fixture<redis_locks_subject>)

#include "conformance/lock_suite.hpp"

// contract 313, 314
BOOST_AUTO_TEST_CASE(a_lock_is_a_key_of_its_owner_that_expires) {
  auto tok = take("l", "ann", 60s);
  auto owner = world.side.run({"GET", world.prefix + "l"});
  BOOST_TEST(owner.size() == 32u);
  BOOST_TEST(std::stoi(world.side.run({"PTTL", world.prefix + "l"})) > 30'000);
  BOOST_TEST(forget(tok) == ec::none);
  world.side.run({"SET", world.prefix + "l", "somebody", "PX", "60000"});
  BOOST_TEST(acquire("l").holder_id == "somebody");
  BOOST_TEST(forget(tok) == ec::fenced);
  BOOST_TEST(renew(tok) == ec::fenced);
  auto other = test::redis_source(
    test::redis_url("layout=locks&prefix=" + test::redis_stem("app")));
  BOOST_TEST(run(*other.open(), operation::acquire("l", "ann", 1s)).ok());
  BOOST_TEST(world.side.run({"EXISTS", test::redis_stem("app") + "l"}) == "1");
}

BOOST_AUTO_TEST_SUITE_END()
