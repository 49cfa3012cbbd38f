// SPDX-License-Identifier: Apache-2.0
#include "support/failure_world.hpp"

namespace fleet_failures_test {

using namespace leasehold;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(fleet_failures_suite, test::failure_world)

// contract 368, 369
BOOST_AUTO_TEST_CASE(the_pause_grows_in_the_whole_fleet_and_others_try_first) {
  next.failures.max_backoff = 30s;
  join_all("abc");
  std::uint32_t attempt = 1;
  for (auto pause : {10, 20, 30, 30}) {
    auto before = holder();
    BOOST_TEST(fail_and_await() == pause);
    BOOST_TEST(holder() != before);
    BOOST_TEST(jobs.at("w").info.attempt == ++attempt);
  }
  tell("w", succeeded());
  await_start();
  BOOST_TEST(fail_and_await() == 10);
}

// contract 368
BOOST_AUTO_TEST_CASE(the_count_outlasts_the_history_and_progress_resets_it) {
  next.timing.backoff = 1s;
  join("a");
  for (int i = 0; i < 25; ++i)
    fail_and_await();
  BOOST_TEST(report_of("w").standing.failures == 25u);
  post_anon(workers.at("w"), std::string{"line 7"});
  run();
  fail_and_await();
  BOOST_TEST(report_of("w").standing.failures == 0u);
}

// contract 369
BOOST_AUTO_TEST_CASE(a_single_run_ignores_a_backoff_and_its_success_ends_it) {
  next.timing.backoff = 1h;
  join("a");
  BOOST_TEST(fail_and_await() == 100);
  for (auto& result : {failed("again"), succeeded()}) {
    call<run_result>(runner_of("hand"), run_work{"w"});
    BOOST_TEST(holder() == "hand");
    tell("w", result);
    BOOST_TEST(report_of("w").standing.failures
               == (result.detail.empty() ? 0u : 2u));
  }
  BOOST_TEST(await_start() <= 2);
}

// contract 370, 373
BOOST_AUTO_TEST_CASE(five_members_make_four_attempts_a_night) {
  next.fleet.schedule.emplace("1 8 * * *");
  next.failures.attempts = 4;
  next.timing.backoff = 2s;
  join_all("abcde");
  store_skew = 55s;
  await_start();
  for (std::size_t night = 1; night <= 2; ++night) {
    for (int i = 0; i < 3; ++i)
      BOOST_TEST(fail_and_await() < 10);
    BOOST_TEST(fail_and_await() == 100);
    BOOST_TEST(log->given_up.size() == night);
    BOOST_TEST(condition() == "failed");
    store_skew += 24h;
    await_start();
    BOOST_TEST(jobs.at("w").info.attempt == 1u);
    BOOST_TEST(condition() == "failed");
  }
  BOOST_TEST(log->given_up.back() == "no; gave up after 4 attempts");
  BOOST_TEST(internal::rfc3339(jobs.at("w").info.due_us)
             == "2027-01-17T08:01:00.000Z");
  tell("w", succeeded());
  BOOST_TEST(condition() == "idle");
}

// contract 370
BOOST_AUTO_TEST_CASE(without_a_schedule_the_next_round_comes_after_rerun) {
  next.failures.attempts = 2;
  next.timing.rerun = 1min;
  join("a");
  for (auto pause : {10, 60, 10, 60})
    BOOST_TEST(fail_and_await() == pause);
}

// contract 370
BOOST_AUTO_TEST_CASE(pauses_that_outlast_the_interval_end_in_giving_up) {
  next.fleet.schedule.emplace("* * * * *");
  next.failures.attempts = 3;
  next.timing.backoff = 50s;
  join("a");
  BOOST_TEST(fail_and_await() == 50);
  BOOST_TEST(fail_and_await() == 50);
  BOOST_TEST(log->given_up.empty());
  BOOST_TEST(fail_and_await() < 25);
  BOOST_TEST(log->given_up.size() == 1u);
  BOOST_TEST(condition() == "failed");
  BOOST_TEST(jobs.at("w").info.attempt == 1u);
}

// contract 370
BOOST_AUTO_TEST_CASE(a_permanent_failure_costs_one_due_time) {
  next.fleet.schedule.emplace("* * * * *");
  join("a");
  tell("w", failed_for_good("bad input"));
  BOOST_TEST(await_start() == 60);
  BOOST_TEST(log->given_up.size() == 1u);
  auto due_us = jobs.at("w").info.due_us;
  tell("w", failed_for_good("bad input"));
  trigger();
  BOOST_TEST(jobs.at("w").info.due_us == due_us);
  BOOST_TEST(fail_and_await() > 50);
}

// contract 368, 371, 373
BOOST_AUTO_TEST_CASE(crashes_lead_to_a_quarantine_that_outlasts_all_members) {
  next.failures.quarantine_after = 2;
  join("a");
  // The first run stores a checkpoint, so its crash does not count toward the
  // quarantine.
  post_anon(workers.at("w"), std::string{"line 7"});
  run();
  for (auto wait : {31, 31, 100}) {
    crash("a");
    join("a");
    BOOST_TEST(await_start() <= wait);
  }
  BOOST_TEST(starts == 3);
  leave("a");
  BOOST_TEST(condition() == "quarantined");
  join_all("bc");
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(log->given_up.size() == 1u);
  BOOST_TEST(fleet::reset(admin, {"w"}, waiting).value().failures == 2u);
  BOOST_TEST(await_start() <= 2);
  // The worker finds the crashed run as its predecessor, and not the entries
  // that the quarantine and the reset have added to the history.
  BOOST_TEST((jobs.at("w").found == prior{"line 7", exit_mode::expired, "a"}));
}

// contract 372
BOOST_AUTO_TEST_CASE(a_run_that_outlasts_its_time_limit_has_failed) {
  next.failures.time_limit = 20s;
  join("a");
  advance(15s);
  tell("w", succeeded());
  await_start();
  advance(18s);
  BOOST_TEST(condition() == "running");
  advance(2s);
  BOOST_TEST(condition() == "failing");
  BOOST_TEST(report_of("w").runs.at(0).note.detail.ends_with("limit of 20s"));
}

// contract 374
BOOST_AUTO_TEST_CASE(without_a_history_each_process_counts_and_says_so) {
  script->lacks_history = true;
  next.failures = {.max_backoff = 1h, .quarantine_after = 3};
  join("a");
  for (auto pause : {10, 20, 100})
    BOOST_TEST(fail_and_await() == pause);
  BOOST_TEST(heard->warnings.size() == 1u);
  trigger();
  BOOST_TEST(fail_and_await() == 10);
}

// contract 375
BOOST_AUTO_TEST_CASE(a_trigger_is_one_run_whatever_holds_the_unit_back) {
  next.timing.backoff = next.timing.rerun = 1h;
  next.failures.quarantine_after = 1;
  join_all("abc");
  BOOST_TEST(trigger().was_running);
  for (auto& result :
       {succeeded(), failed("x"), failed("x", "new"), failed_for_good("x")}) {
    auto before = starts;
    tell("w", result);
    advance(15s);
    BOOST_TEST(starts == before);
    auto got = trigger();
    BOOST_TEST(got.number == jobs.at("w").tok.number());
    BOOST_TEST(jobs.at("w").info.is_triggered);
    BOOST_TEST(starts == before + 1);
  }
  BOOST_TEST(fleet::read_view(admin).value().wishes.empty());
}

// contract 375
BOOST_AUTO_TEST_CASE(a_trigger_leaves_the_schedule_and_outlasts_a_restart) {
  next.fleet.schedule.emplace("1 8 * * *");
  next.afresh = true;
  join_all("a");
  trigger();
  BOOST_TEST((jobs.at("w").found == prior{}));
  BOOST_TEST(jobs.at("w").info.due_us == 0);
  leave("a");
  join_all("b");
  BOOST_TEST(starts == 2);
  tell("w", succeeded());
  BOOST_TEST(await_start() < 60);
  BOOST_TEST(!jobs.at("w").info.is_triggered);
}

// contract 375
BOOST_AUTO_TEST_CASE(a_trigger_that_cannot_run_says_why_and_is_withdrawn) {
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  join_all("a");
  auto refusal = [this](const char* id) {
    return fleet::trigger(admin, {id}, waiting).why().code;
  };
  BOOST_TEST(refusal("typo") == ec::invalid_argument);
  BOOST_TEST(refusal("w") == ec::deadline_exceeded);
  BOOST_TEST(fleet::read_view(admin).value().wishes.empty());
  BOOST_TEST(fleet::pause(admin, {"w"}, waiting).ok());
  BOOST_TEST(refusal("w") == ec::paused);
}

// contract 373
BOOST_AUTO_TEST_CASE(a_triggered_run_that_crashes_is_given_up) {
  next.fleet.schedule.emplace("0 2 * * *");
  join_all("a");
  trigger();
  crash("a");
  join("b");
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(log->given_up.size() == 1u);
  BOOST_TEST(condition() == "failed");
}

// contract 375
BOOST_AUTO_TEST_CASE(a_trigger_outwaits_a_lock_and_an_impatient_trigger) {
  next.timing.rerun = 1h;
  join_all("a");
  tell("w", succeeded());
  auto lock = acquire(a, "w");
  int waits = 0;
  auto got = fleet::trigger(admin, {"w"}, [&](duration time) {
    if (++waits == 1)
      BOOST_TEST(
        !fleet::trigger(admin, {.work_id = "w", .timeout = 2s}, waiting).ok());
    if (waits == 100)
      ask<confirmation>(a, release_request{lock.tok, exit_mode::finished,
                                           release_reason::unused});
    return waiting(time);
  });
  BOOST_TEST(got.value().holder_id == "a");
  BOOST_TEST(starts == 2);
}

BOOST_AUTO_TEST_CASE(a_grant_that_is_returned_does_not_answer_a_trigger) {
  next.timing.rerun = 1h;
  join_all("a");
  tell("w", succeeded());
  script->during = [this] { BOOST_TEST(fleet::pause(admin, {"w"}).ok()); };
  auto got = fleet::trigger(admin, {"w"}, [this](duration) {
    advance(5s);
    return fleet::resume(admin, {"w"}).ok();
  });
  BOOST_TEST(got.ok());
  BOOST_TEST(script->count(backend::op_kind::acquire) == 3u);
  BOOST_TEST(starts == 2);
}

BOOST_AUTO_TEST_CASE(a_reset_revives_a_unit_that_has_failed_for_good) {
  next.work_ids = {"v", "w"};
  join_all("a");
  tell("w", failed_for_good("x"));
  BOOST_TEST(fleet::reset(admin, {"w"}, waiting).ok());
  BOOST_TEST(await_start() == 1);
}

// contract 376
BOOST_AUTO_TEST_CASE(a_stop_lets_runs_finish_up_to_a_limit) {
  next.work_ids = {"v", "w"};
  next.timing.finish = 1min;
  join("a");
  leave("a");
  advance(50s);
  tell("v", succeeded());
  advance(9s);
  BOOST_TEST(!jobs.at("w").control->stop_requested());
  advance(1s);
  BOOST_TEST(to_string(report_of("v").runs.at(0).ending) == "succeeded");
  BOOST_TEST(to_string(report_of("w").runs.at(0).ending) == "stopped");
  BOOST_TEST(starts == 2);
}

// contract 376
BOOST_AUTO_TEST_CASE(a_drain_and_a_pause_let_runs_finish_and_start_nothing) {
  next.work_ids = {"v", "w"};
  join_all("a");
  int waits = 0;
  auto meanwhile = [&](duration) {
    if (++waits == 5)
      tell("v", succeeded());
    if (waits == 29)
      BOOST_TEST(active(pools.at("a")) == std::vector<std::string>{"w"});
    return waiting(1s);
  };
  auto paused = fleet::pause(admin, {.stop = true, .finish = 30s}, meanwhile);
  BOOST_TEST(paused.value().stopped == 2u);
  BOOST_TEST(std::exchange(waits, 0) > 30);
  BOOST_TEST(heard->interrupts == 1);
  BOOST_TEST(fleet::resume(admin, {}).ok());
  advance(3s);
  auto moved = fleet::hand_over(admin, {.from = "a", .finish = 30s}, meanwhile);
  BOOST_TEST(to_string(moved.value().units.at(0).result) == "ended");
  BOOST_TEST(waits > 30);
  BOOST_TEST(heard->interrupts == 2);
}

BOOST_AUTO_TEST_CASE(a_run_that_is_broken_during_a_drain_has_not_ended_well) {
  join_all("a");
  auto meanwhile
    = [&, op = backend::operation::fence(jobs.at("w").tok)](duration) {
        admin.execute({&op, 1});
        return waiting(1ms);
      };
  auto moved = fleet::hand_over(admin, {.from = "a", .finish = 30s}, meanwhile);
  BOOST_TEST(to_string(moved.value().units.at(0).result) == "lapsed");
}

// contract 330
BOOST_AUTO_TEST_CASE(work_that_completes_during_a_stop_is_not_run_again) {
  on_stop = [](test::puppet* me) { me->end(completed()); };
  next.timing.rerun = 1h;
  join_all("ab");
  leave("a");
  BOOST_TEST(await_start() == 100);
  auto single = call<run_result>(runner_of("hand"), run_work{"w"});
  BOOST_TEST(fleet::pause(admin, {.stop = true}, waiting).ok());
  BOOST_TEST(single->result.has_value());
}

// contract 323
BOOST_AUTO_TEST_CASE(an_exact_pause_spares_longer_names) {
  next.work_ids = {"w", "w1"};
  join("a");
  BOOST_TEST(fleet::pause(
               admin, {.prefix = "w", .stop = true, .is_exact = true}, waiting)
               .value()
               .running.empty());
  BOOST_TEST(active(pools.at("a")) == std::vector<std::string>{"w1"});
  BOOST_TEST(fleet::resume(admin, {"w"}).ok());
  BOOST_TEST(await_start() == 1);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_failures_test
