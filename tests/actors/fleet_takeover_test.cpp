// SPDX-License-Identifier: Apache-2.0
//
// A standby takes over from work that keeps failing.
#include "leasehold/fleet/records.hpp"
#include "leasehold/worker/family.hpp"

#include "support/failure_world.hpp"

namespace fleet_takeover_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::failure_world {
  fixture() {
    next.timing.backoff = 1s;
    next.fleet.share = fleet::share_mode::move;
  }

  /// Starts a member for each letter. The first is the heaviest.
  void join_by_weight(std::string_view holders) {
    for (std::uint32_t weight = 1000; auto name : holders) {
      next.fleet.weight = weight /= 10;
      join(std::string{name});
    }
    advance(20s);
  }

  /// Fails the next runs after `length`, and returns who has followed each.
  std::string heirs(int runs, duration length) {
    std::string result;
    for (; runs > 0; --runs) {
      advance(length);
      waited = fail_and_await();
      result += holder();
    }
    return result;
  }

  int waited = 0;
};

BOOST_FIXTURE_TEST_SUITE(fleet_takeover_suite, fixture)

// contract 484
BOOST_AUTO_TEST_CASE(the_second_failure_moves_the_unit_however_long_it_ran) {
  next.fleet.weight = 1;
  join("b");
  advance(10s);
  for (duration length : {100ms, 4000ms, 12'000ms, 40'000ms, 900'000ms}) {
    join_by_weight("a");
    BOOST_TEST_REQUIRE(holder() == "a");
    BOOST_TEST(heirs(2, length) == "ab");
    BOOST_TEST(waited <= 3);
    advance(20min);
    BOOST_TEST(holder() == "b");
    leave("a");
  }
}

// contract 484
BOOST_AUTO_TEST_CASE(so_it_does_with_even_shares_once_the_backoff_has_ended) {
  next.fleet.share = fleet::share_mode::even;
  next.timing.backoff = 6s;
  join_by_weight("ab");
  BOOST_TEST(heirs(1, 12s) == "a");
  auto before = starts;
  tell("w", failed("no"));
  advance(5s);
  BOOST_TEST(starts == before);
  BOOST_TEST(await_start() <= 2);
  BOOST_TEST(holder() == "b");
}

// contract 484
BOOST_AUTO_TEST_CASE(a_third_member_follows_two_that_are_broken) {
  join_by_weight("abc");
  auto order = heirs(4, 12s);
  BOOST_TEST((order == "abbc" || order == "accb"), order);
}

// contract 484
BOOST_AUTO_TEST_CASE(two_broken_members_do_not_pass_units_between_them) {
  use_units(6, fleet::share_mode::even);
  join_all("abc");
  advance(20s);
  for (int round = 0; round < 12; ++round, advance(6s))
    for (const auto* who : {"a", "b"})
      for (auto& id : active(pools.at(who)))
        tell(id, failed("no"));
  BOOST_TEST(shares() == "0 0 6");
}

// contract 484
BOOST_AUTO_TEST_CASE(the_first_member_goes_on_if_nobody_has_room) {
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  join_all("ab");
  advance(20s);
  auto own = holder();
  BOOST_TEST(heirs(2, 12s) == own + own);
  BOOST_TEST(waited == 6);
}

// contract 484
BOOST_AUTO_TEST_CASE(a_member_that_is_alone_waits_for_nobody) {
  join_by_weight("a");
  BOOST_TEST(heirs(3, 12s) == "aaa");
  BOOST_TEST(waited == 1);
}

// contract 484
BOOST_AUTO_TEST_CASE(nobody_waits_for_an_unnamed_pool_with_other_units) {
  next.fleet.name = "";
  join_by_weight("ab");
  heirs(6, 12s);
  auto usual = waited;
  next.work_ids = {"other"};
  join("c");
  heirs(2, 12s);
  BOOST_TEST(waited == usual);
}

// contract 484
BOOST_AUTO_TEST_CASE(the_chance_of_the_others_begins_when_the_lease_lapses) {
  join_by_weight("ab");
  for (const auto* heir : {"a", "b"}) {
    jobs.at("w").control->family().may_have_remains = true;
    tell("w", {ec::work_threw, "no", {}});
    BOOST_TEST(await_start() < 100);
    BOOST_TEST(holder() == heir);
  }
}

// contract 484
BOOST_AUTO_TEST_CASE(many_failing_units_cost_one_write_a_poll) {
  use_units(200, fleet::share_mode::even);
  join_by_weight("a");
  next.fleet.weight = 1;
  join("b");
  advance(20s);
  int writes = 0;
  script->filter = [&writes](const backend::operation& op) {
    if (op.holder_id == "a" && fleet::is_member_record(op.work_id))
      ++writes;
    return backend::outcome{};
  };
  for (int i = 0; i < 10; ++i, advance(1s))
    for (auto& id : active(pools.at("a")))
      tell(id, failed("no"));
  script->filter = nullptr;
  BOOST_TEST(shares() == "0 200");
  BOOST_TEST(writes <= 11);
}

// contract 485
BOOST_AUTO_TEST_CASE(a_service_recovers_after_a_minute) {
  join_by_weight("ab");
  for (const auto* heir : {"a", "b"}) {
    BOOST_TEST(heirs(1, 20min) == heir);
    advance(50s);
    BOOST_TEST(condition() == "failing");
    advance(11s);
    BOOST_TEST(condition() == "running");
  }
}

// contract 485
BOOST_AUTO_TEST_CASE(a_service_that_keeps_failing_in_place_needs_longer) {
  join_by_weight("a");
  BOOST_TEST(heirs(2, 5min) == "aa");
  advance(9min);
  BOOST_TEST(condition() == "failing");
}

// contract 485
BOOST_AUTO_TEST_CASE(work_that_repeats_rarely_is_no_service) {
  next.timing.rerun = 1h;
  join_by_weight("a");
  BOOST_TEST(heirs(1, 5min) == "a");
  advance(9min);
  BOOST_TEST(condition() == "failing");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_takeover_test
