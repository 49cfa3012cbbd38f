// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"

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

  /// Starts a nightly job, and sets the store's clock to each of `days` in
  /// turn. Returns the days on which the job ran.
  std::string days_with_a_run(std::initializer_list<int> days) {
    next.fleet.schedule.emplace("0 2 * * *");
    join("a");
    std::string result;
    for (int day : days) {
      store_skew = day * 24h;
      auto before = starts;
      advance(30s);
      if (starts == before)
        continue;
      result += std::to_string(day) + ' ';
      tell("w", succeeded());
    }
    return result;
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
  run_work nightly{
    .work_id = "w", .wait = true, .poll = 2s, .at_most_every = 20h};
  call<run_result>(runner_of("a"), nightly);
  call<run_result>(runner_of("b"), nightly);
  tell("w", failed("x"));
  advance(2s);
  auto third = call<run_result>(runner_of("c"), nightly);
  tell("w", succeeded());
  advance(2s);
  BOOST_TEST(starts == 2);
  BOOST_TEST(code_of(third->failed) == ec::not_due);
  BOOST_TEST(detail_of(third->failed)
               .ends_with("began " + internal::approximate(2s) + " ago"));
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
  advance(12s);
  tell("w", succeeded());
  advance(9min);
  BOOST_TEST(starts == 2);
  advance(1min);
  BOOST_TEST(starts == 3);
}

// contract 333
BOOST_AUTO_TEST_CASE(
  missed_times_are_made_up_for_once_even_if_the_schedule_changed) {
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
  BOOST_TEST(starts == 3);
  BOOST_TEST(report_of("w").runs.at(1).note.skipped == 2u);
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
  BOOST_TEST(report_of("w").has_skipped);
  BOOST_TEST(report_of("w").is_late);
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

// contract 377
BOOST_AUTO_TEST_CASE(the_first_due_time_is_owed_across_a_restart) {
  next.fleet.schedule.emplace("0 2 1 * *");
  join("a");
  leave("a");
  store_skew = 20 * 24h;
  BOOST_TEST(report_of("w").is_late);
  BOOST_TEST(starts == 0);
  join("a");
  BOOST_TEST(internal::rfc3339(jobs.at("w").info.due_us)
             == "2027-02-01T02:00:00.000Z");
}

// contract 377
BOOST_AUTO_TEST_CASE(a_new_unit_owes_its_due_time_even_if_it_cannot_start) {
  next.fleet.schedule.emplace("0 2 * * *");
  next.fleet.semaphore = "db";
  next.fleet.places = 1;
  next.work_ids = {"v", "w"};
  auto place = acquire(a, "db#1");
  BOOST_TEST(fleet::pause(admin, {"v"}, waiting).ok());
  join("a");
  leave("a");
  BOOST_TEST(fleet::resume(admin, {"v"}).ok());
  store_skew = 24h;
  next.fleet.places = 0;
  join("a");
  BOOST_TEST(starts == 2);
}

// contract 377
BOOST_AUTO_TEST_CASE(an_edit_cannot_move_the_coming_run_into_the_past) {
  next.fleet.schedule.emplace("0 10 * * *");
  join("a");
  leave("a");
  store_skew = 119min;
  next.fleet.schedule.emplace("0 9 * * *");
  join("a");
  BOOST_TEST(starts == 0);
  BOOST_TEST(report_of("w").runs.at(0).note.detail.ends_with("as before"));
  advance(61s);
  tell("w", succeeded());
  BOOST_TEST(internal::rfc3339(report_of("w").due_us)
             == "2027-01-16T09:00:00.000Z");
}

// contract 378
BOOST_AUTO_TEST_CASE(a_wrong_clock_neither_costs_nor_repeats_a_night) {
  BOOST_TEST(days_with_a_run({1, 365, 1, 2, -365, 2, 1, 2, 4, 2, 3, 4, 5, 365})
             == "1 365 2 4 3 5 365 ");
}

// Before the first run, nothing shows which of two clock readings is the
// correct one.
BOOST_AUTO_TEST_CASE(a_clock_that_falls_far_behind_twice_repeats_no_night) {
  BOOST_TEST(days_with_a_run({-365, 1, 2, 3, -362, -361, 3, 4})
             == "1 2 3 -361 4 ");
}

// contract 378
BOOST_AUTO_TEST_CASE(a_success_of_next_year_holds_no_interval_back) {
  run_work hourly{.work_id = "w", .at_most_every = 1h};
  store_skew = 365 * 24h;
  call<run_result>(runner_of("a"), hourly);
  tell("w", succeeded());
  store_skew -= 1min;
  BOOST_TEST(code_of(call<run_result>(runner_of("a"), hourly)->failed)
             == ec::not_due);
  store_skew = {};
  BOOST_TEST(report_of("w").is_late);
  call<run_result>(runner_of("a"), hourly);
  BOOST_TEST(starts == 2);
}

// contract 379
BOOST_AUTO_TEST_CASE(jitter_gives_each_unit_the_same_delay_each_time) {
  use_units(20, fleet::share_mode::greedy);
  next.fleet.schedule.emplace("2,4 * * * *");
  next.fleet.jitter = 1min;
  join("a");
  advance(1min);
  for (int i = 0; i < 2; ++i) {
    advance(2min);
    for (auto& id : next.work_ids)
      tell(id, succeeded());
  }
  std::set<std::int64_t> delays;
  for (auto& id : next.work_ids)
    for (auto& x : report_of(id).runs)
      delays.insert(x.began_us - x.note.due_us);
  BOOST_TEST(starts == 40);
  BOOST_TEST(delays.size() == 20u);
  BOOST_TEST(*delays.rbegin() - *delays.begin() > 30'000'000);
}

// contract 374
BOOST_AUTO_TEST_CASE(a_schedule_works_on_a_store_without_history) {
  script->lacks_history = true;
  every_ten_minutes();
  join("a");
  join("b");
  BOOST_TEST(!row_of("w").has_value());
  for (int i = 1; i <= 2; ++i) {
    advance(10min);
    BOOST_TEST(starts == i);
    tell("w", succeeded());
  }
}

BOOST_AUTO_TEST_CASE(members_with_different_schedules_say_so_once) {
  every_ten_minutes();
  join("a");
  next.fleet.schedule.emplace("*/20 * * * *");
  join("b");
  advance(1min);
  BOOST_TEST(heard->warnings == std::vector(2, ec::config_invalid));
}

BOOST_AUTO_TEST_CASE(a_member_without_a_schedule_differs_too) {
  next.fleet.only_triggered = true;
  join("a");
  next.fleet.only_triggered = false;
  every_ten_minutes();
  join("b");
  advance(1min);
  BOOST_TEST(heard->warnings == std::vector(2, ec::config_invalid));
}

BOOST_AUTO_TEST_CASE(the_probe_of_the_history_is_never_left_over) {
  auto probes = 0;
  script->filter = [&](backend::operation& op) {
    if (op.kind == backend::op_kind::acquire
        && op.work_id.starts_with(internal::reserved_prefix)
        && !data.list({.prefix = op.work_id}).rows.empty()) {
      BOOST_TEST(fleet::leftovers(data.list(fleet::view_query())).empty());
      ++probes;
    }
    return backend::outcome{};
  };
  next.fleet.schedule.emplace("0 3 * * *");
  join("a");
  advance(15s);
  script->filter = nullptr;
  BOOST_TEST(probes == 1);
  BOOST_TEST(heard->warnings.empty());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_time_test
