// SPDX-License-Identifier: Apache-2.0
#include "support/failure_world.hpp"

namespace fleet_operator_test {

using namespace leasehold;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(fleet_operator_suite, test::failure_world)

// contract 398
BOOST_AUTO_TEST_CASE(
  a_unit_that_runs_only_when_triggered_is_taken_over_and_retried) {
  next.fleet.only_triggered = true;
  next.failures.attempts = 4;
  join_all("abc");
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(condition() == "idle");
  trigger();
  crash(holder());
  BOOST_TEST(await_start() < 40);
  BOOST_TEST(fail_and_await() < 20);
  leave(holder());
  advance(5s);
  BOOST_TEST(starts == 4);
  tell("w", succeeded());
  BOOST_TEST(await_start() == 100);
  leave(holder());
  BOOST_TEST(condition() == "idle");
}

// contract 398
BOOST_AUTO_TEST_CASE(by_default_such_a_unit_has_one_attempt_for_each_trigger) {
  next.fleet.only_triggered = true;
  join_all("a");
  for (std::size_t round = 1; round <= 2; ++round) {
    trigger();
    BOOST_TEST(fail_and_await() == 100);
    BOOST_TEST(log->given_up.size() == round);
  }
  BOOST_TEST(fleet::pause(admin, {"w"}, waiting).ok());
  BOOST_TEST(condition() == "failed");
}

// contract 399
BOOST_AUTO_TEST_CASE(
  after_its_deadline_a_due_time_is_neither_begun_nor_retried) {
  next.work_ids = {"w", "x"};
  next.max_held = 1;
  next.fleet.schedule.emplace("1 8 * * *");
  next.fleet.deadline = 1min;
  join("a");
  advance(3min);
  BOOST_TEST(report_of("x").has_skipped);
  leave("a");
  join_all("b");
  BOOST_TEST(starts == 2);
  BOOST_TEST(fail_and_await() == 100);
  BOOST_TEST_REQUIRE(log->given_up.size() == 1u);
  BOOST_TEST(log->given_up[0] == "no; gave up at its deadline of 1m");
  store_skew = 24h - 4min;
  BOOST_TEST(await_start() < 100);
}

// contract 333
BOOST_AUTO_TEST_CASE(
  a_batch_that_has_begun_outlasts_a_restart_and_a_new_member) {
  next.work_ids = {"w", "x", "y"};
  next.max_held = 1;
  next.fleet.schedule.emplace("1 8 * * *");
  next.fleet.missed = fleet::missed_mode::skip;
  join("a");
  advance(5min);
  leave("a");
  std::ranges::reverse(next.work_ids);
  join_all("bcd");
  BOOST_TEST(shares() == "1 1 1");
}

// contract 400
BOOST_AUTO_TEST_CASE(a_trigger_and_a_reset_take_several_units) {
  next.work_ids = {"t1", "t2", "t3", "w"};
  next.max_held = 1;
  next.fleet.only_triggered = true;
  join_all("a");
  BOOST_TEST(fleet::pause(admin, {"t3"}, waiting).ok());
  int waits = 0;
  auto slow_failures = [&](duration) {
    for (auto& id : active(pools.at("a")))
      if (++waits % 100 == 0)
        tell(id, failed("no"));
    return waiting(1s);
  };
  auto got = fleet::trigger(admin, {.wait = true, .prefix = "t"}, slow_failures)
               .value();
  BOOST_TEST_REQUIRE(got.units.size() == 3u);
  BOOST_TEST(starts == 2);
  BOOST_TEST(to_string(got.units[1].ending) == "failed");
  BOOST_TEST(got.units[2].code == ec::paused);
  auto cleared
    = fleet::reset(admin, {.work_ids = {"a"}, .prefix = "t"}, waiting).value();
  BOOST_TEST(cleared.units.at(0).code == ec::invalid_argument);
  BOOST_TEST(
    (cleared.units.at(1).is_changed && cleared.units.at(2).is_changed));
  BOOST_TEST(await_start() == 100);
}

BOOST_AUTO_TEST_CASE(a_trigger_does_not_get_the_due_time_of_a_success) {
  next.fleet.schedule.emplace("0 8 * * *");
  join_all("a");
  for (auto& result : {succeeded(), failed("no")}) {
    tell("w", result);
    trigger();
    BOOST_TEST(jobs.at("w").info.due_us == 0);
  }
}

// contract 341
BOOST_AUTO_TEST_CASE(nightly_work_is_late_after_an_hour_or_as_its_pool_says) {
  next.fleet.schedule.emplace("0 8 * * *");
  for (auto slack : {0h, 5h}) {
    next.fleet.late_after = slack;
    join_all("a");
    tell("w", succeeded());
    leave("a");
    store_skew
      = duration{store_skew} / 24h * 24h + 24h + std::max(slack, 1h) - 1min;
    BOOST_TEST(condition() == "idle");
    store_skew += 2min;
    BOOST_TEST(condition() == "late");
  }
}

// contract 341
BOOST_AUTO_TEST_CASE(periodic_work_that_hangs_or_gets_no_place_is_late) {
  next.work_ids = {"w", "x"};
  next.timing.rerun = 1min;
  next.fleet.places = 1;
  next.fleet.poll = 10s;
  join_all("a");
  for (auto& id : next.work_ids) {
    tell(id, succeeded());
    advance(5s);
  }
  advance(2min);
  BOOST_TEST(condition() == "running");
  BOOST_TEST(report_of("x").is_late);
  advance(1h);
  BOOST_TEST(condition() == "late");
}

// contract 341
BOOST_AUTO_TEST_CASE(late_after_also_limits_a_first_run) {
  next.fleet.late_after = 1min;
  join_all("a");
  BOOST_TEST(condition() == "running");
  advance(1min);
  BOOST_TEST(condition() == "late");
}

// contract 400
BOOST_AUTO_TEST_CASE(a_prefix_finds_new_units_that_no_roster_has_room_for) {
  next.fleet.only_triggered = true;
  for (char c = 'a'; c <= 'z'; ++c)
    next.work_ids.push_back('t' + std::string(400, c));
  join_all("a");
  BOOST_TEST(fleet::trigger(admin, {.prefix = "t"}, waiting).ok());
  BOOST_TEST(starts == 26);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_operator_test
