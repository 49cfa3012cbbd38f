// SPDX-License-Identifier: Apache-2.0
#include "support/failure_world.hpp"

namespace fleet_afresh_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::failure_world {
  fixture() {
    next.afresh = true;
  }

  std::string state() {
    return jobs.at("w").found.state.value_or("none");
  }

  std::string state_after(const work_result& result) {
    tell("w", result);
    BOOST_TEST(await_start() < 100);
    return state();
  }

  /// A holder crashes before it has written anything.
  void crash_after_grant() {
    auto op = backend::operation::acquire("w", "x", -1s);
    BOOST_TEST(admin.execute({&op, 1}).front().ok());
  }
};

BOOST_FIXTURE_TEST_SUITE(fleet_afresh_suite, fixture)

// contract 393
BOOST_AUTO_TEST_CASE(
  only_retries_and_successors_resume_also_without_a_history) {
  script->lacks_history = true;
  join("a");
  BOOST_TEST(state_after(failed("no", "1")) == "1");
  leave("a");
  join_all("b");
  BOOST_TEST(state() == "so far");
  tell("w", succeeded("Monday"));
  crash_after_grant();
  await_start();
  BOOST_TEST(state() == "none");
  BOOST_TEST(state_after(failed("no")) == "none");
}

// contract 393
BOOST_AUTO_TEST_CASE(the_state_of_a_success_without_the_option_is_not_resumed) {
  call<run_result>(runner_of("hand"), run_work{"w"});
  tell("w", succeeded("Monday"));
  crash_after_grant();
  join_all("a");
  BOOST_TEST(state() == "none");
  BOOST_TEST(state_after(failed("no")) == "none");
  BOOST_TEST(state_after(failed("no", "1")) == "1");
}

// contract 393
BOOST_AUTO_TEST_CASE(a_due_time_does_not_resume_one_that_was_given_up) {
  next.fleet.schedule.emplace("* * * * *");
  next.failures.attempts = 2;
  join("a");
  BOOST_TEST(state_after(failed("no", "1")) == "1");
  tell("w", failed("no", "2"));
  trigger();
  BOOST_TEST(state() == "2");
  BOOST_TEST(state_after(failed("no")) == "none");
  tell("w", failed_for_good("no", "3"));
  leave("a");
  advance(1min);
  runner_options single;
  single.lease = node("hand");
  single.work = puppets();
  single.afresh = true;
  auto runner = track(*spawn_runner(sys, single));
  for (const auto* expected : {"none", "by hand", "none"}) {
    call<run_result>(runner, run_work{"w"});
    BOOST_TEST(state() == expected);
    tell("w", failed("no", "by hand"));
    advance(35s);
  }
}

// contract 393
BOOST_AUTO_TEST_CASE(
  new_attempts_after_rerun_start_afresh_and_outlast_a_restart) {
  next.failures.attempts = 1;
  next.timing.rerun = 1min;
  join("a");
  BOOST_TEST(state_after(failed("no", "1")) == "none");
  leave("a");
  join_all("b");
  BOOST_TEST(state() == "so far");
  tell("w", failed("no"));
  leave("b");
  advance(1min);
  BOOST_TEST(fleet::reset(admin, {"w"}, waiting).ok());
  join_all("c");
  BOOST_TEST(state() == "none");
}

// contract 393
BOOST_AUTO_TEST_CASE(a_trigger_after_a_skipped_night_is_for_that_night) {
  next.fleet.schedule.emplace("0 8 * * *");
  next.fleet.deadline = 1h;
  join_all("a");
  auto due_us = jobs.at("w").info.due_us;
  tell("w", failed_for_good("no", "Monday"));
  store_skew = 26h;
  advance(5s);
  trigger();
  BOOST_TEST(state() == "none");
  BOOST_TEST((duration{jobs.at("w").info.due_us - due_us} == 24h));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_afresh_test
