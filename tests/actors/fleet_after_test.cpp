// SPDX-License-Identifier: Apache-2.0
//
// What a due run of a pool waits for, and what a stop of that pool waits for.
#include "leasehold/fleet/completion.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/pool_order.hpp"
#include "leasehold/support/log_line.hpp"
#include "leasehold/vacuum/record_sweep.hpp"

#include "support/fleet_world.hpp"

#include <cstdlib>

namespace fleet_after_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// The store's clock starts at 08:00 UTC.
struct fixture : test::fleet_world {
  fixture() {
    next.timing.backoff = 10s;
  }

  /// Sets the options for the next pool. An empty `cron` is no schedule.
  void describe(const std::string& name, std::vector<std::string> work_ids,
                const std::string& cron, const std::string& after = {}) {
    next.fleet.name = name;
    next.work_ids = std::move(work_ids);
    next.fleet.after = after;
    next.fleet.schedule.reset();
    if (!cron.empty())
      next.fleet.schedule.emplace(cron, "UTC");
  }

  void join_import(const std::string& holder,
                   std::vector<std::string> work_ids = {"i"}) {
    describe("import", std::move(work_ids), "0 9 * * *");
    join(holder);
    advance(3s);
  }

  void join_report(const std::string& cron, const std::string& holder = "r") {
    describe("report", {"r"}, cron, "import");
    join(holder);
    advance(3s);
  }

  void skip(duration time) {
    store_skew += time;
    advance(4s);
  }

  /// As `skip`, which makes the leases lapse, and waits for their runs to go
  /// on.
  void skip_amid_runs(duration time) {
    skip(time);
    advance(1min);
  }

  bool is_running(const std::string& work_id) {
    return fleet::read_holder(admin, work_id).value().held();
  }

  /// The hours from the first 08:00 to the due time of the running unit, or -1.
  std::int64_t hour_of(const std::string& work_id) {
    if (!is_running(work_id))
      return -1;
    return duration{jobs.at(work_id).info.due_us} / 1h - start_ / 1h;
  }

  void succeed(const std::string& work_id) {
    tell(work_id, succeeded());
    advance(4s);
  }

  /// What the members of the pool publish as their problems.
  std::string problems_of(const std::string& pool) {
    std::string text;
    auto all = fleet::read_view(admin).value();
    for (const auto& who : all.members)
      for (const auto& x : who.problems)
        text += x.pool == pool ? x.text : "";
    return text;
  }

  std::string condition(const std::string& work_id) {
    return to_string(report_of(work_id).condition);
  }

  /// Makes the next pool ask for its list, and notes the time in `asked_us`.
  void reread_list() {
    next.fleet.read_list = [this](std::int64_t due_us) { asked_us = due_us; };
  }

  void answer_list(const std::string& holder, std::vector<std::string> ids) {
    post_anon(work_list_of(pools.at(holder)),
              replace_work_ids{.work_ids = std::move(ids), .due_us = asked_us});
    advance(4s);
  }

  std::int64_t asked_us = 0;

private:
  duration start_{data.list({}).now_us};
};

BOOST_FIXTURE_TEST_SUITE(fleet_after_suite, fixture)

// contract 581
BOOST_AUTO_TEST_CASE(after_an_outage_a_follower_waits_for_all_units) {
  join_import("a", {"i", "j"});
  join_report("0 12 * * *");
  auto token = report_of("r").record.value_or(backend::row{}).number;
  skip(5h);
  BOOST_TEST(hour_of("i") == 1);
  succeed("i");
  BOOST_TEST(!is_running("r"));
  BOOST_TEST(report_of("r").record.value_or(backend::row{}).number == token);
  succeed("j");
  BOOST_TEST(hour_of("r") == 4);
  succeed("r");
  skip(24h);
  BOOST_TEST(!is_running("r"));
  succeed("i");
  succeed("j");
  BOOST_TEST(hour_of("r") == 28);
}

// contract 581
BOOST_AUTO_TEST_CASE(each_member_must_have_done_its_own_list) {
  join_import("a", {"i"});
  join_import("b", {"j"});
  join_import("c", {"j"});
  join_report("");
  skip(1h);
  succeed("i");
  BOOST_TEST(!is_running("r"));
  succeed("j");
  advance(4s);
  BOOST_TEST(hour_of("r") == 1);
}

// contract 581
BOOST_AUTO_TEST_CASE(the_record_outlasts_the_members_of_its_pool) {
  join_import("a");
  skip(1h);
  succeed("i");
  leave("a");
  join_report("0 12 * * *");
  skip(3h);
  BOOST_TEST(hour_of("r") == 4);
  auto sweep = [this] {
    fleet::sweep_plan plan;
    plan.query = {.retention = 1min, .include_expired = true};
    return fleet::sweep_records(admin, plan).deleted;
  };
  BOOST_TEST(sweep() == 0u);
  succeed("r");
  leave("r");
  store_skew += 1h;
  BOOST_TEST(sweep() == 2u);
  BOOST_TEST(reserved_rows() == 0u);
}

// contract 581
BOOST_AUTO_TEST_CASE(a_later_time_will_do_and_a_new_pool_has_done_none) {
  store_skew += 2h;
  join_import("a");
  join_report("0 12 * * *");
  skip(2h);
  BOOST_TEST(!is_running("r"));
  skip(21h);
  succeed("i");
  BOOST_TEST(hour_of("r") == 4);
}

// contract 581
BOOST_AUTO_TEST_CASE(a_unit_that_is_added_later_holds_nobody_back) {
  join_import("a");
  join_report("0 12 * * *");
  skip(2h);
  post_anon(work_list_of(pools.at("a")), replace_work_ids{{"i", "j"}});
  succeed("i");
  skip(2h);
  BOOST_TEST(!is_running("j"));
  BOOST_TEST(hour_of("r") == 4);
}

// contract 582
BOOST_AUTO_TEST_CASE(with_missed_all_each_time_waits_for_its_own) {
  next.fleet.missed = fleet::missed_mode::all;
  next.failures.attempts = 1;
  join_import("a");
  join_report("");
  skip(50h);
  auto second = internal::due_text(jobs.at("i").info.due_us + 86'400'000'000);
  succeed("i");
  BOOST_TEST(hour_of("r") == 1);
  succeed("r");
  BOOST_TEST(hour_of("i") == 25);
  tell("i", failed("no"));
  advance(4s);
  BOOST_TEST(hour_of("i") == 49);
  succeed("i");
  BOOST_TEST(!is_running("r"));
  BOOST_TEST(problems_of("report").contains(second));
  BOOST_TEST(
    fleet::trigger(admin, {.work_id = "i", .due = second}, waiting).ok());
  succeed("i");
  BOOST_TEST(hour_of("r") == 25);
  succeed("r");
  BOOST_TEST(hour_of("r") == 49);
}

// contract 582
BOOST_AUTO_TEST_CASE(a_changed_schedule_keeps_its_gaps_and_gets_no_others) {
  next.fleet.missed = fleet::missed_mode::all;
  next.failures.attempts = 1;
  join_import("a");
  join_report("0 12 * * *");
  leave("r");
  skip(50h);
  succeed("i");
  tell("i", failed("no"));
  advance(4s);
  // The pool stops before it has recorded its last time.
  tell("i", succeeded());
  leave("a");
  describe("import", {"i"}, "10 9 * * *");
  join("b");
  advance(4s);
  leave("b");
  describe("import", {"i"}, "20 9 * * *");
  join("c");
  skip(3h);
  join_report("0 12 * * *", "s");
  BOOST_TEST(hour_of("r") == 4);
  succeed("r");
  BOOST_TEST(!is_running("r"));
  BOOST_TEST(fleet::trigger(admin, {"r"}, waiting).ok());
  succeed("r");
  BOOST_TEST(hour_of("r") == 52);
}

// contract 583
BOOST_AUTO_TEST_CASE(work_that_runs_once_is_complete_when_all_has_retired) {
  join_report("");
  for (auto* id : {"i", "j"}) {
    describe("import", {id}, "");
    join(id);
  }
  advance(30s);
  BOOST_TEST(condition("r") == "idle");
  BOOST_TEST(problems_of("report") == "");
  BOOST_TEST(!is_running("r"));
  // Both members end at once, and neither has seen the other's end.
  post_anon(workers.at("i"), retired());
  tell("j", retired());
  advance(3s);
  BOOST_TEST(is_running("r"));
}

// contract 583
BOOST_AUTO_TEST_CASE(one_member_that_ends_does_not_end_the_work) {
  join_report("");
  for (auto* id : {"i", "j"}) {
    describe("import", {id}, "");
    join(id);
  }
  advance(3s);
  tell("i", retired());
  skip(2h);
  BOOST_TEST(!is_running("r"));
  BOOST_TEST(problems_of("report").contains("all its units must retire"));
}

// contract 583
BOOST_AUTO_TEST_CASE(the_end_of_the_last_deploy_does_not_count_for_this_one) {
  describe("import", {"v1"}, "");
  join("a");
  advance(1s);
  tell("v1", retired());
  skip(24h);
  BOOST_TEST(fleet::sweep_records(admin, {{.retention = 1min}}).deleted == 0u);
  describe("report", {"r"}, "", "import");
  reread_list();
  join("r");
  describe("import", {"v1", "v2"}, "");
  next.fleet.read_list = nullptr;
  join("b");
  advance(10s);
  BOOST_TEST(asked_us == 0);
  tell("v2", retired());
  advance(3s);
  BOOST_TEST(!is_running("r"));
  answer_list("r", {"r"});
  // Without due times, the follower is a service that keeps its checkpoint.
  tell("r", succeeded("cursor"));
  advance(3s);
  BOOST_TEST(jobs.at("r").found.state.value_or("") == "cursor");
}

// contract 581
BOOST_AUTO_TEST_CASE(a_member_that_restarts_is_not_done) {
  join_import("a", {"i"});
  join_import("b", {"j"});
  join_report("");
  skip(1h);
  succeed("i");
  leave("b");
  advance(30s);
  BOOST_TEST(!is_running("r"));
  join_import("c", {"j"});
  succeed("j");
  advance(4s);
  BOOST_TEST(hour_of("r") == 1);
}

// contract 586
BOOST_AUTO_TEST_CASE(after_an_outage_the_first_list_is_that_of_the_open_time) {
  reread_list();
  join_import("a");
  skip(1h);
  answer_list("a", {"i"});
  succeed("i");
  leave("a");
  skip(26h);
  join_import("b", {"new"});
  BOOST_TEST(hour_of("new") == 25);
}

// contract 586
BOOST_AUTO_TEST_CASE(a_list_in_doubt_completes_nothing) {
  next.outlives_units = true;
  auto is_blank = std::make_shared<bool>(true);
  next.fleet.current_problems = [is_blank] {
    return std::vector<fleet::member_problem>(*is_blank ? 1 : 0,
                                              {"it prints nothing", "import"});
  };
  join_import("a", {});
  next.fleet.current_problems = nullptr;
  join_report("");
  skip(1h);
  BOOST_TEST(!is_running("r"));
  *is_blank = false;
  advance(4s);
  BOOST_TEST(hour_of("r") == 1);
}

// contract 584
BOOST_AUTO_TEST_CASE(only_a_late_follower_has_a_problem) {
  join_import("a");
  join_report("");
  describe("mail", {"m"}, "0 10 * * *", "import");
  join("m");
  advance(3s);
  skip(2h + 30min);
  BOOST_TEST(problems_of("mail") == "");
  BOOST_TEST(condition("m") == "idle");
  skip_amid_runs(1h);
  BOOST_TEST(condition("m") == "late");
  BOOST_TEST(problems_of("mail").contains("waits for pool \"import\""));
  BOOST_TEST(condition("r") == "idle");
  BOOST_TEST(problems_of("report") == "");
  succeed("i");
  BOOST_TEST(problems_of("mail") == "");
}

// contract 584
BOOST_AUTO_TEST_CASE(an_unknown_pool_is_named_and_a_trigger_overrides_it) {
  join_report("0 12 * * *");
  advance(10s);
  BOOST_TEST(problems_of("report").contains("does not know"));
  skip(4h);
  BOOST_TEST(!is_running("r"));
  BOOST_TEST(fleet::trigger(admin, {"r"}, waiting).ok());
  BOOST_TEST(hour_of("r") == 4);
}

// contract 584
BOOST_AUTO_TEST_CASE(a_wait_is_no_miss_but_ends_at_the_deadline) {
  join_import("a");
  next.fleet.missed = fleet::missed_mode::skip;
  next.fleet.deadline = 2h;
  join_report("");
  skip(1h);
  skip_amid_runs(1h);
  leave("r");
  join_report("", "restarted");
  succeed("i");
  BOOST_TEST(hour_of("r") == 1);
  succeed("r");
  skip(23h);
  skip(3h);
  BOOST_TEST(report_of("r").has_skipped);
}

// contract 581
BOOST_AUTO_TEST_CASE(a_new_timetable_adds_and_removes_the_wait) {
  auto times = std::make_shared<fleet::timetable>();
  times->schedule.emplace("0 9 * * *", "UTC");
  next.fleet.current_timetable = [times] { return *times; };
  join("a");
  advance(3s);
  times->after = "import";
  skip(1min);
  skip(1h);
  BOOST_TEST(!is_running("w"));
  times->after.clear();
  advance(3s);
  BOOST_TEST(is_running("w"));
}

// contract 585
BOOST_AUTO_TEST_CASE(pools_that_would_wait_for_ever_are_refused) {
  auto problem = [](const std::vector<internal::ordered_pool>& all) {
    return internal::order_problem(all, all.front(), "mend it");
  };
  BOOST_TEST(
    problem({{"a", "b", true}, {"b", "c"}, {"c", "a"}}).contains("remove one"));
  BOOST_TEST(problem({{"a", "b"}, {"b", ""}}).ends_with("mend it"));
  BOOST_TEST(problem({{"a", "b"}, {"b", "c"}, {"c", "", false, true}})
               .ends_with("mend it"));
  BOOST_TEST(problem({{"a", "b"}, {"b", "c"}, {"c", "", true}}) == "");
  BOOST_TEST(problem({{"a", "b"}, {"b", "elsewhere"}}) == "");
  BOOST_TEST(problem({{"a", "b"}, {"b", "", false, true}}) == "");
  describe("a", {"w"}, "", "a");
  BOOST_TEST(render(check(next)).contains("after itself"));
}

BOOST_AUTO_TEST_CASE(gaps_that_are_too_many_to_keep_stay_incomplete) {
  auto day = [](int n) { return internal::store_time{std::chrono::days{n}}; };
  fleet::completion found{.until = day(200)};
  for (int i = 10; i < 100; ++i)
    found.gaps.insert(day(i));
  auto stored = fleet::advanced({}, found);
  BOOST_TEST(stored.gaps.size() < 90u);
  for (int i = 10; i <= 201; ++i)
    BOOST_TEST(stored.covers(day(i)) == (i >= 100 && i <= 200));
}

// contract 586
BOOST_AUTO_TEST_CASE(a_due_time_runs_the_units_of_the_list_for_that_time) {
  join_report("");
  reread_list();
  join_import("a", {"stays", "former"});
  BOOST_TEST(asked_us == 0);
  skip(1h);
  BOOST_TEST(starts == 0);
  skip(2h);
  BOOST_TEST(problems_of("import").contains("waits for its list"));
  answer_list("a", {"stays", "new"});
  BOOST_TEST(hour_of("stays") == 1);
  BOOST_TEST(hour_of("new") == 1);
  BOOST_TEST(!jobs.contains("former"));
  succeed("stays");
  BOOST_TEST(!is_running("r"));
  succeed("new");
  BOOST_TEST(hour_of("r") == 1);
  succeed("r");
  skip(24h);
  BOOST_TEST(!is_running("r"));
  answer_list("a", {});
  BOOST_TEST(hour_of("r") == 25);
}

// contract 586
BOOST_AUTO_TEST_CASE(a_follower_reads_its_list_after_the_other_pool) {
  join_import("a");
  reread_list();
  join_report("");
  skip(1h);
  BOOST_TEST(asked_us == 0);
  succeed("i");
  BOOST_TEST(!is_running("r"));
  answer_list("r", {"r", "imported"});
  BOOST_TEST(hour_of("imported") == 1);
}

// contract 587
BOOST_AUTO_TEST_CASE(a_schedule_implies_afresh) {
  join_import("a");
  skip(1h);
  tell("i", succeeded("done"));
  skip(24h);
  BOOST_TEST(hour_of("i") == 25);
  BOOST_TEST(!jobs.at("i").found.state);
}

// contract 587
BOOST_AUTO_TEST_CASE(without_an_observer_a_refusal_is_logged_once) {
  static std::vector<std::string> lines;
  auto former = internal::log_taker.exchange([](const std::string& line) {
    lines.push_back(line);
    return true;
  });
  next.observer = nullptr;
  next.timing.rerun = 1s;
  join("a");
  advance(1s);
  tell("w", succeeded("done"));
  advance(1min);
  internal::log_taker = former;
  BOOST_TEST_REQUIRE(lines.size() == 1u);
  BOOST_TEST(lines.front().contains("`.afresh = true`"));
}

// contract 588
BOOST_AUTO_TEST_CASE(a_schedule_needs_a_zone_where_that_matters) {
  const auto* old = std::getenv("TZ");
  auto former = old != nullptr ? std::optional<std::string>{old} : std::nullopt;
  auto is_refused = [this](const char* zone, const char* cron) {
    setenv("TZ", zone, 1);
    next.fleet.schedule.emplace(cron);
    return render(check(next)).contains("no time zone");
  };
  BOOST_TEST(is_refused("America/New_York", "0 0 1 * *"));
  BOOST_TEST(is_refused("America/New_York", "0 * * * mon"));
  BOOST_TEST(is_refused("Asia/Kolkata", "0 * * * *"));
  BOOST_TEST(is_refused("Europe/London", "0 2 * * *"));
  BOOST_TEST(is_refused("CST-8", "TZ=UTC 0 2 * * *; 0 3 * * *"));
  BOOST_TEST(!is_refused("Europe/London", "0 2 * 1 *"));
  BOOST_TEST(!is_refused("Asia/Kolkata", "*/15 * * * *"));
  BOOST_TEST(!is_refused("Asia/Tokyo", "CRON_TZ=UTC 0 2 * * *"));
  BOOST_TEST(!is_refused("UTC", "0 2 * * *"));
  BOOST_TEST(!is_refused("America/New_York", "0 * * * *"));
  auto times = std::make_shared<fleet::timetable>();
  times->schedule = next.fleet.schedule;
  next.fleet.name = "p";
  next.fleet.current_timetable = [times] { return *times; };
  join("a");
  times->schedule.emplace("0 2 * * *");
  advance(3s);
  BOOST_TEST(problems_of("p").contains("no time zone"));
  BOOST_TEST(fleet::read_view(admin).value().members.at(0).schedule
             == "0 * * * * UTC");
  former ? setenv("TZ", former->c_str(), 1) : unsetenv("TZ");
}

// contract 590
BOOST_AUTO_TEST_CASE(a_stop_lets_a_scheduled_run_without_checkpoint_go_on) {
  next.timing.finish.reset();
  next.timing.grace = 20s;
  join_import("a", {"short", "long", "saved", "removed"});
  skip(1h);
  post_anon(workers.at("saved"), std::string{"1"});
  post_anon(work_list_of(pools.at("a")),
            replace_work_ids{{"short", "long", "saved"}});
  run();
  leave("a");
  advance(15s);
  BOOST_TEST(!is_running("saved"));
  for (auto* id : {"short", "removed"}) {
    tell(id, succeeded());
    BOOST_TEST(report_of(id).success_us() != 0);
  }
  BOOST_TEST(is_running("long"));
  advance(6s);
  BOOST_TEST(!is_running("long"));
}

// contract 591
BOOST_AUTO_TEST_CASE(a_drain_waits_for_a_scheduled_run_without_checkpoint) {
  next.fleet.share = fleet::share_mode::move;
  join_import("a", {"plain", "saved", "slow"});
  advance(3s);
  skip(1h);
  post_anon(workers.at("saved"), std::string{"1"});
  join_import("b", {"plain", "saved", "slow"});
  duration waited{0};
  auto got = fleet::hand_over(admin, {.from = "a"}, [&](duration time) {
    advance(time);
    auto before = std::exchange(waited, waited + time);
    if (before < 30s && waited >= 30s)
      post_anon(workers.at("slow"), std::string{"1"});
    if (before < 2min && waited >= 2min)
      tell("plain", succeeded());
    return waited < 5min;
  });
  std::string results;
  for (const auto& x : got.value().units)
    results += to_string(x.result) + ' ';
  BOOST_TEST(results == "ended moved moved ");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_after_test
