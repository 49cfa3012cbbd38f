// SPDX-License-Identifier: Apache-2.0
//
// When work that is running counts as late, in a pool and with `every`.
#include "support/call_world.hpp"

namespace lateness_test {

using namespace leasehold;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(lateness_suite, test::call_world)

// contract 606
BOOST_AUTO_TEST_CASE(a_first_run_of_a_pool_has_its_whole_period) {
  join_on("03-01");
  BOOST_TEST(condition_at("03-02 01:59") == "running");
  BOOST_TEST(condition_at("03-02 02:01") == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(a_quick_job_of_a_pool_is_late_after_an_hour) {
  join_on("03-01");
  end_run();
  leave_pool();
  join_on("03-02");
  BOOST_TEST(condition_at("03-02 02:59") == "running");
  BOOST_TEST(condition_at("03-02 03:01") == "late");
  BOOST_TEST((report_at("03-02 03:01").longest_run > 0s));
}

// contract 607
BOOST_AUTO_TEST_CASE(the_wait_for_a_start_is_no_part_of_a_run) {
  join_on("03-01");
  end_run();
  leave_pool();
  go_to("03-02 09:00");
  join_all("a");
  BOOST_TEST(condition_at("03-02 09:59") == "running");
  BOOST_TEST(condition_at("03-02 10:02") == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(late_after_overrides_the_limits_of_a_pool) {
  next.fleet.late_after = 5h;
  join_on("03-01");
  end_run();
  leave_pool();
  join_on("03-02");
  BOOST_TEST(condition_at("03-02 06:59") == "running");
  BOOST_TEST(condition_at("03-02 07:01") == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(late_after_overrides_the_limits_of_a_call) {
  const internal::run_request patient{.every = nightly, .late_after = 30h};
  run_at("03-01 02:00", patient);
  start_at("03-02 02:00", patient);
  BOOST_TEST(condition_at("03-02 07:59") == "running");
  BOOST_TEST(condition_at("03-02 08:01") == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(a_call_may_take_ten_times_its_longest_whole_run) {
  start_at("03-01 02:00", daily);
  advance(20min);
  end_run();
  run_at("03-02 02:00", daily);
  start_at("03-03 02:00", daily);
  // That is more than 1.1 periods after the last success.
  BOOST_TEST(condition_at("03-03 05:19") == "running");
  BOOST_TEST(condition_at("03-03 05:21") == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(a_run_that_only_did_the_rest_sets_no_limit) {
  start_at("03-01 02:00", daily);
  stop_call();
  run_at("03-01 09:00", daily);
  start_at("03-02 02:00", daily);
  BOOST_TEST(condition_at("03-03 01:59") == "running");
  BOOST_TEST(condition_at("03-03 02:01") == "late");
}

// contract 606
BOOST_AUTO_TEST_CASE(the_period_of_a_call_counts_from_its_first_attempt) {
  start_at("03-01 23:00", daily);
  stop_call();
  BOOST_TEST(start_at("03-02 01:00", daily) == "03-01 02:00");
  BOOST_TEST(condition_at("03-02 22:59") == "running");
  BOOST_TEST(condition_at("03-02 23:01") == "late");
}

// contract 606
BOOST_AUTO_TEST_CASE(a_date_has_its_period_in_its_own_zone) {
  // It is 23:00 on March 1 there.
  go_to("03-02 07:00");
  auto spec = internal::resolve(daily, present()).value();
  std::get<internal::when::each_period>(spec.when).times
    = internal::calendar::of_dates(-8h);
  spec.call_at(present());
  BOOST_TEST(start(spec) == "03-01 00:00");
  BOOST_TEST(condition_at("03-03 06:59") == "running");
  BOOST_TEST(condition_at("03-03 07:01") == "late");
}

// contract 606
BOOST_AUTO_TEST_CASE(a_backlog_is_late_until_its_last_time_runs) {
  run_at("03-01 02:00", each_night);
  BOOST_TEST(start_at("03-03 03:00", each_night) == "03-02 02:00");
  BOOST_TEST(condition() == "late");
  end_run();
  BOOST_TEST(start_at("03-03 03:01", each_night) == "03-03 02:00");
  BOOST_TEST(condition() == "running");
}

// contract 607
BOOST_AUTO_TEST_CASE(progress_does_not_end_the_rule_of_a_call) {
  run_at("03-01 02:00", daily);
  start_at("03-02 02:00", daily);
  ask<confirmation>(
    caller, note_request(jobs.at("w").tok, {.progress = run_progress{1, 2}}));
  BOOST_TEST(report_of("w").runs.at(0).note.every.count() != 0);
  BOOST_TEST(condition_at("03-02 03:01") == "late");
}

// contract 606
BOOST_AUTO_TEST_CASE(runs_that_keep_replacing_each_other_are_late) {
  for (const auto* time : {"03-01 02:00", "03-02 02:00"}) {
    start_at(time, daily);
    BOOST_TEST(condition() == "running");
    stop_call();
  }
  start_at("03-03 02:00", daily);
  BOOST_TEST(condition() == "late");
}

// contract 607
BOOST_AUTO_TEST_CASE(a_run_by_hand_alone_sets_no_limit) {
  run_at("03-01 02:00", {.due = time_at("03-01 02:00"), .afresh = true});
  start_at("03-02 02:00", daily);
  BOOST_TEST(condition_at("03-02 20:00") == "running");
}

// contract 607
BOOST_AUTO_TEST_CASE(a_follower_without_a_schedule_can_hang_too) {
  next.work_ids = {"first"};
  auto leading = next;
  next.work_ids = {"w"};
  next.fleet.name = "q";
  next.fleet.after = "p";
  next.fleet.schedule.reset();
  auto following = next;
  auto begin_night = [&](const std::string& day) {
    go_to(day + " 01:59:00");
    next = leading;
    join("b");
    next = following;
    join("a");
    advance(70s);
    tell("first", succeeded());
    BOOST_TEST_REQUIRE(await_start() < 100);
  };
  begin_night("03-01");
  end_run();
  leave("b");
  leave_pool();
  begin_night("03-02");
  advance(55min);
  BOOST_TEST(condition() == "running");
  advance(10min);
  BOOST_TEST(condition() == "late");
}

// contract 615
BOOST_AUTO_TEST_CASE(a_success_for_an_earlier_time_hides_no_later_one) {
  start_at("03-01 02:00", each_night);
  stop_call();
  BOOST_TEST(run_at("03-02 02:01", each_night) == "03-01 02:00");
  BOOST_TEST(condition_at("03-02 04:00") == "idle");
  BOOST_TEST(condition_at("03-02 05:00") == "late");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lateness_test
