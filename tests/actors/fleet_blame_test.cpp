// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/plan_state.hpp"
#include "leasehold/unit/counting.hpp"

#include "support/failure_world.hpp"

namespace fleet_blame_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::failure_world {
  void cut_off(const std::string& who) {
    refuse(ec::unavailable, ec::none,
           [who](auto& op) { return op.holder_id == who; });
  }

  /// Lets `seconds` pass. Runs succeed every `length` seconds, except that they
  /// fail at once on the holders named in `broken`.
  void play(int seconds, int length, const std::string& broken) {
    for (int now = 0; now < seconds; ++now) {
      for (auto& [who, pool] : pools)
        for (auto& id : active(pool))
          if (auto fails = broken.find(who) != broken.npos;
              fails || now % length == 0)
            tell(id, fails ? failed("no") : succeeded());
      advance(1s);
    }
  }

  std::string named() {
    std::string result;
    auto all = fleet::read_view(admin).value();
    for (auto& x : all.members)
      result += x.own_failures != 0 ? x.holder_id : "";
    return result;
  }
};

BOOST_FIXTURE_TEST_SUITE(fleet_blame_suite, fixture)

// contract 394
BOOST_AUTO_TEST_CASE(the_report_of_a_loss_reopens_a_night_that_was_given_up) {
  next.fleet.schedule.emplace("0 8 * * *");
  next.failures.attempts = 1;
  join_all("ab");
  auto due_us = jobs.at("w").info.due_us;
  cut_off(holder());
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(condition() == "failed");
  script->filter = nullptr;
  BOOST_TEST(await_start() < 5);
  BOOST_TEST(jobs.at("w").info.due_us == due_us);
  BOOST_TEST(jobs.at("w").info.attempt == 1u);
  BOOST_TEST(condition() == "running");
}

// contract 394
BOOST_AUTO_TEST_CASE(the_report_of_a_loss_ends_a_quarantine) {
  next.failures.quarantine_after = 1;
  join_all("ab");
  cut_off(holder());
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(condition() == "quarantined");
  script->filter = nullptr;
  BOOST_TEST(await_start() < 5);
  BOOST_TEST(report_of("w").standing.failures == 0u);
}

// contract 394
BOOST_AUTO_TEST_CASE(
  a_loss_that_is_reported_during_the_next_run_causes_no_alert) {
  next.failures.attempts = 2;
  next.timing.rerun = 1h;
  join_all("ab");
  cut_off(holder());
  await_start();
  script->filter = nullptr;
  advance(5s);
  BOOST_TEST(fail_and_await() < 20);
  BOOST_TEST(log->given_up.empty());
  BOOST_TEST(fail_and_await() == 100);
  BOOST_TEST(log->given_up.size() == 1u);
}

// contract 394
BOOST_AUTO_TEST_CASE(
  an_outage_of_the_store_causes_no_alert_whoever_is_back_first) {
  next.failures.attempts = 1;
  join_all("ab");
  refuse(ec::unavailable, ec::none, [](auto&) { return true; });
  advance(5min);
  cut_off(holder());
  advance(20s);
  script->filter = nullptr;
  BOOST_TEST(await_start() < 5);
  BOOST_TEST(log->given_up.empty());
}

// contract 395
BOOST_AUTO_TEST_CASE(the_last_attempt_waits_ten_minutes_for_a_busy_member) {
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  next.failures.attempts = 3;
  next.timing.rerun = 24h;
  join_all("ab");
  BOOST_TEST(fail_and_await() < 20);
  tell("w", failed("no"));
  advance(10min);
  BOOST_TEST(starts == 3);
  BOOST_TEST(await_start() < 20);
  BOOST_TEST(fail_and_await() == 100);
  BOOST_TEST(log->given_up.size() == 1u);
  BOOST_TEST(named() == "");
}

// contract 395, 396
BOOST_AUTO_TEST_CASE(
  a_broken_member_costs_no_unit_and_is_named_until_it_is_mended) {
  use_units(100, fleet::share_mode::greedy);
  next.max_held = 2;
  next.failures.attempts = 3;
  next.timing = {.rerun = 10min, .backoff = 1s};
  join_all("abcde");
  play(300, 20, "c");
  for (auto& id : next.work_ids)
    BOOST_TEST(report_of(id).success_us() != 0, id);
  BOOST_TEST(log->given_up.empty());
  BOOST_TEST(named() == "c");
  play(400, 20, "");
  BOOST_TEST(named() == "");
}

// contract 396
BOOST_AUTO_TEST_CASE(a_member_that_cannot_start_its_work_takes_it_last) {
  use_units(20, fleet::share_mode::even);
  next.max_held = 1;
  next.failures.attempts = 1;
  next.timing.rerun = 24h;
  join_all("ab");
  auto result = failed("no such program");
  result.note.is_unstarted = true;
  for (int i = 0; i < 100; ++i, advance(1s))
    for (auto& id : active(pools.at("b")))
      tell(id, result);
  BOOST_TEST(log->given_up.size() == 3u);
  BOOST_TEST(named() == "b");
}

// contract 397
BOOST_AUTO_TEST_CASE(
  a_long_run_clears_the_count_unless_it_always_takes_so_long) {
  next.failures.quarantine_after = 2;
  join("a");
  fail_and_await();
  advance(11min);
  BOOST_TEST(report_of("w").standing.failures == 0u);
  BOOST_TEST(fail_and_await() == 10);
  advance(11min);
  BOOST_TEST(fail_and_await() == 100);
}

// contract 397
BOOST_AUTO_TEST_CASE(a_service_that_fails_once_a_week_is_never_given_up) {
  internal::standing x;
  internal::history_entry week{.ending = run_ending::failed,
                               .seen = internal::store_time{7 * 24h},
                               .rerun = 1s,
                               .note = {.attempt = 1}};
  for (int i = 0; i < 3; ++i) {
    BOOST_TEST(internal::count_run(x, week));
    BOOST_TEST(!internal::judge_failure(
      x, week, {.attempts = 2, .quarantine_after = 2}));
  }
  week.note.is_overdue = true;
  internal::count_run(x, week);
  BOOST_TEST(x.counts.attempts == 2u);
}

// contract 373
BOOST_AUTO_TEST_CASE(
  members_with_different_limits_report_a_quarantine_once_each) {
  next.failures.quarantine_after = 1;
  join("a");
  fail_and_await();
  next.failures.quarantine_after = 5;
  join_all("b");
  for (int i = 0; i < 3; ++i)
    fail_and_await();
  BOOST_TEST(log->given_up.size() == 1u);
  BOOST_TEST(fail_and_await() == 100);
  BOOST_TEST(log->given_up.size() == 2u);
}

BOOST_AUTO_TEST_CASE(a_standing_keeps_the_causes_of_its_failures_in_a_note) {
  run_note note{.standing = unit_standing{.failures = 2,
                                          .crashes = {7, 9},
                                          .crashed_attempts = {9},
                                          .spent_attempts = 3,
                                          .had_given_up = true,
                                          .quarantine_limit = 2,
                                          .failed_on = 4'000'000'000,
                                          .failed_after = 5s},
                .is_afresh = true};
  BOOST_TEST((internal::decode_note(internal::encode_note(note)) == note));
  note.standing
    = unit_standing{.settled = {{1'000'000, 2'000'000}}, .crashes = {7}};
  BOOST_TEST((internal::decode_note(internal::encode_note(note)) == note));
}

BOOST_AUTO_TEST_CASE(the_planner_allows_a_unit_only_after_a_read) {
  using enum fleet::plan_stage;
  using enum fleet::plan_event;
  for (auto stage : {unknown, reading, marking, waiting, allowed}) {
    for (auto event : {mark, stand_by, allow, urge})
      BOOST_TEST(fleet::next_plan_state({stage}, event).has_value()
                 == (stage == reading));
    for (auto event : {call, block, rest})
      BOOST_TEST((fleet::next_plan_state({stage}, event)
                    .value_or(fleet::plan_state{allowed})
                    .stage
                  != allowed));
  }
}

// contract 396
BOOST_AUTO_TEST_CASE(a_member_that_fails_everything_leaves_triggers_to_others) {
  use_units(30, fleet::share_mode::greedy);
  next.max_held = 1;
  next.fleet.only_triggered = true;
  join_all("ab");
  auto got
    = fleet::trigger(admin, {.wait = true, .prefix = "unit"}, [this](duration) {
        play(1, 1, "b");
        return true;
      });
  BOOST_TEST(got.ok());
  BOOST_TEST(starts == 30);
  BOOST_TEST(log->given_up.size() == 5u);
  BOOST_TEST(named() == "b");
}

// contract 395, 396
BOOST_AUTO_TEST_CASE(two_broken_members_wait_for_a_sound_one_that_restarts) {
  use_units(20, fleet::share_mode::greedy);
  next.max_held = 2;
  next.failures.attempts = 3;
  next.timing.rerun = 24h;
  join_all("abc");
  play(60, 1000, "bc");
  BOOST_TEST(named() == "bc");
  leave("a");
  play(60, 1000, "bc");
  BOOST_TEST(log->given_up.empty());
}

// contract 374
BOOST_AUTO_TEST_CASE(without_a_history_a_due_time_keeps_to_its_attempts) {
  script->lacks_history = true;
  next.fleet.schedule.emplace("0 8 * * *");
  next.failures.attempts = 2;
  join_all("a");
  BOOST_TEST(fail_and_await() == 10);
  tell("w", failed("no"));
  BOOST_TEST(log->given_up.size() == 1u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_blame_test
