// SPDX-License-Identifier: Apache-2.0
#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

namespace fleet_time_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// The store's clock starts at 08:00 UTC.
struct fixture : test::fleet_world {
  fixture() {
    next.fleet.poll = 10s;
  }

  void every_ten_minutes() {
    next.fleet.schedule.emplace("*/10 * * * *");
    advance(1s);
  }
};

BOOST_FIXTURE_TEST_SUITE(fleet_time_suite, fixture)

// contract 329
BOOST_AUTO_TEST_CASE(rerun_counts_from_the_last_success_of_any_process) {
  next.timing.rerun = 10min;
  join("a");
  join("b");
  tell("w", succeeded());
  leave("a");
  join("c");
  advance(10min - 1ms);
  BOOST_TEST(starts == 1);
  advance(1001ms);
  BOOST_TEST(starts == 2);
}

// contract 330
BOOST_AUTO_TEST_CASE(a_stopped_run_is_no_success) {
  next.timing.rerun = 1h;
  join("a");
  leave("a");
  join("b");
  BOOST_TEST(starts == 2);
  BOOST_TEST((jobs.at("w").found.reason == release_reason::stop));
}

// contract 322
BOOST_AUTO_TEST_CASE(on_an_old_table_rerun_is_per_process_with_one_warning) {
  refuse(ec::store_failed, ec::schema_outdated,
         [](auto& op) { return op.due != backend::due_rule{}; });
  next.timing.rerun = 1min;
  join("a");
  for (int i = 1; i <= 3; ++i) {
    tell("w", succeeded());
    advance(59s);
    BOOST_TEST(starts == i);
    advance(2s);
  }
  BOOST_TEST(heard->warnings.size() == 1u);
  BOOST_TEST(seen->count("acquire-") == 0u);
}

// contract 331
BOOST_AUTO_TEST_CASE(
  at_most_every_takes_over_from_a_failure_but_not_from_a_success) {
  run_work nightly{.work_id = "w", .wait = true, .at_most_every = 20h};
  call<run_result>(runner_of("a"), nightly);
  call<run_result>(runner_of("b"), nightly);
  tell("w", failed("x"));
  advance(2s);
  auto third = call<run_result>(runner_of("c"), nightly);
  tell("w", succeeded());
  advance(2s);
  BOOST_TEST(starts == 2);
  BOOST_TEST(code_of(third->failed) == ec::not_due);
  BOOST_TEST(
    detail_of(third->failed).ends_with("began " + approximate(2s) + " ago"));
  advance(20h);
  call<run_result>(runner_of("c"), nightly);
  BOOST_TEST(starts == 3);
}

// contract 332
BOOST_AUTO_TEST_CASE(a_due_time_is_one_success_in_the_fleet) {
  every_ten_minutes();
  join("a");
  join("b");
  advance(10min - 2s);
  BOOST_TEST(starts == 0);
  advance(1300ms);
  tell("w", failed("x"));
  advance(2s);
  tell("w", succeeded());
  advance(9min);
  BOOST_TEST(starts == 2);
  advance(1min);
  BOOST_TEST(starts == 3);
}

// contract 333
BOOST_AUTO_TEST_CASE(
  missed_times_are_made_up_for_once_unless_the_schedule_changed) {
  every_ten_minutes();
  join("a");
  advance(10min);
  tell("w", succeeded());
  leave("a");
  advance(35min);
  join("a");
  tell("w", succeeded());
  advance(1min);
  BOOST_TEST(starts == 2);
  leave("a");
  advance(1h);
  next.fleet.schedule.emplace("*/20 * * * *");
  join("a");
  advance(1min);
  BOOST_TEST(starts == 2);
}

// contract 333
BOOST_AUTO_TEST_CASE(
  skip_leaves_out_what_a_long_run_missed_but_not_what_is_queued) {
  every_ten_minutes();
  next.fleet.missed = fleet::missed_mode::skip;
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  advance(1min);
  join("a");
  advance(12min);
  tell("v", retired());
  BOOST_TEST(starts == 2);
  advance(10min);
  tell("w", succeeded());
  advance(6min);
  BOOST_TEST(starts == 2);
  advance(1min);
  BOOST_TEST(starts == 3);
}

// contract 333
BOOST_AUTO_TEST_CASE(skip_leaves_out_nothing_for_a_short_restart) {
  every_ten_minutes();
  next.fleet.missed = fleet::missed_mode::skip;
  join("a");
  advance(1s);
  BOOST_TEST(starts == 1);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_time_test
