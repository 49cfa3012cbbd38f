// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/overview.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/worker/family.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

#include <random>
#include <set>

namespace fleet_overview_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// The store's clock starts at 08:00 UTC.
struct fixture : test::fleet_world {
  fleet::overview all;

  fixture() {
    next.fleet.name = "p";
  }

  const fleet::unit_report& unit(const std::string& work_id = "w") {
    auto records = data.list(fleet::overview_query());
    all = fleet::to_overview(records, fleet::to_view(records));
    auto pos
      = std::ranges::find(all.units, work_id, &fleet::unit_report::work_id);
    BOOST_TEST_REQUIRE((pos != all.units.end()), work_id);
    return *pos;
  }

  std::string condition(const std::string& work_id = "w") {
    return to_string(unit(work_id).condition);
  }

  std::string endings() {
    std::string result;
    for (auto& x : unit().runs)
      result += (result.empty() ? "" : " ") + to_string(x.ending);
    return result;
  }
};

BOOST_FIXTURE_TEST_SUITE(fleet_overview_suite, fixture)

// contract 340
BOOST_AUTO_TEST_CASE(a_pool_notes_why_a_run_failed) {
  on_stop = [](auto* me) { me->end(succeeded()); };
  join("a");
  auto result = failed("no disk");
  result.note.exit_code = 28;
  tell("w", result);
  BOOST_TEST(condition() == "failing");
  BOOST_TEST(unit().runs[0].note.detail == "no disk");
  BOOST_TEST((unit().runs[0].note.exit_code == 28));
  advance(2s);
  BOOST_TEST(endings() == "running failed");
  BOOST_TEST(condition() == "failing");
  // A restart does not hide the failure either.
  leave("a");
  join("b");
  BOOST_TEST(endings() == "running stopped failed");
  BOOST_TEST(condition() == "failing");
  advance(11s);
  BOOST_TEST(condition() == "running");
  BOOST_TEST(unit().pool == "p");
}

// contract 340
BOOST_AUTO_TEST_CASE(work_that_throws_has_failed_and_not_crashed) {
  join("a");
  jobs.at("w").control->family().may_have_remains = true;
  tell("w", {ec::work_threw, "boom", {}});
  advance(32s);
  BOOST_TEST(endings() == "running failed");
  BOOST_TEST(unit().runs[1].note.detail == "boom");
}

// contract 340
BOOST_AUTO_TEST_CASE(a_loss_is_reported_once_the_store_is_back) {
  auto held = acquire(a, "w");
  script->refuse = ec::unavailable;
  advance(40s);
  BOOST_TEST(endings() == "crashed");
  script->refuse = ec::none;
  auto successor = acquire(node("b"), "w");
  BOOST_TEST(code_of(acquire_error(a, "w")) == ec::lease_held);
  BOOST_TEST(endings() == "running lost");
}

// contract 340
BOOST_AUTO_TEST_CASE(a_release_that_never_arrives_is_a_loss) {
  join("a");
  script->refuse = ec::unavailable;
  tell("w", succeeded());
  advance(40s);
  script->refuse = ec::none;
  advance(2s);
  BOOST_TEST(endings() == "running lost");
}

BOOST_AUTO_TEST_CASE(a_long_run_is_not_late_between_two_holders) {
  join("a");
  tell("w", succeeded());
  advance(1min);
  leave("a");
  BOOST_TEST(condition() == "idle");
  advance(11s);
  BOOST_TEST(condition() == "uncovered");
  BOOST_TEST(unit().is_late);
}

// contract 341
BOOST_AUTO_TEST_CASE(periodic_work_is_late_after_a_tenth_of_its_interval) {
  next.timing.rerun = 1h;
  join("a");
  tell("w", succeeded());
  leave("a");
  advance(65min);
  BOOST_TEST(condition() == "idle");
  advance(2min);
  BOOST_TEST(condition() == "late");
  BOOST_TEST(fleet::pause(admin, {.prefix = "w"}, waiting).ok());
  BOOST_TEST(condition() == "paused");
  BOOST_TEST(!unit().is_late);
}

// contract 341
BOOST_AUTO_TEST_CASE(a_schedule_decides_what_is_late_also_without_members) {
  next.fleet.schedule.emplace("*/10 * * * *");
  next.fleet.poll = 10s;
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  advance(1s);
  join("a");
  advance(9min);
  BOOST_TEST(condition() == "idle");
  BOOST_TEST(!unit().record.has_value());
  // The due time has come, but the member's record does not show that yet.
  advance(59500ms);
  BOOST_TEST(condition() == "idle");
  advance(2min);
  BOOST_TEST(condition("v") == "running");
  BOOST_TEST(condition("w") == "late");
  tell("v", succeeded());
  advance(1s);
  tell("w", succeeded());
  BOOST_TEST(condition() == "idle");
  leave("a");
  advance(8min);
  BOOST_TEST(condition() == "idle");
  advance(2min);
  BOOST_TEST(condition() == "late");
}

// contract 341
BOOST_AUTO_TEST_CASE(
  a_unit_without_a_holder_is_uncovered_even_if_it_never_ran) {
  next.work_ids = {"v", "w"};
  next.max_held = 1;
  join("a");
  advance(5s);
  BOOST_TEST(condition() == "idle");
  advance(6s);
  BOOST_TEST(condition() == "uncovered");
  leave("a");
  advance(11s);
  BOOST_TEST(condition("v") == "uncovered");
  // The pool runs again, but without the unit "v".
  next.work_ids = {"w"};
  join("a");
  advance(5s);
  BOOST_TEST(condition("v") == "idle");
}

// contract 341
BOOST_AUTO_TEST_CASE(work_from_cron_is_late_after_twice_its_period) {
  auto runner = runner_of("a");
  call<run_result>(runner, run_work{.work_id = "w", .at_most_every = 20h});
  tell("w", succeeded(R"({"done": 7, "total": 7})"));
  advance(39h);
  BOOST_TEST(condition() == "idle");
  BOOST_TEST((unit().progress == run_progress{7, 7}));
  advance(2h);
  BOOST_TEST(condition() == "late");
}

BOOST_AUTO_TEST_CASE(one_member_publishes_the_roster_for_all) {
  use_units(100, fleet::share_mode::even);
  auto publishers = [this] {
    advance(4s);
    std::string result;
    auto now = fleet::read_view(admin).value();
    for (auto& x : now.members)
      result += x.roster.empty() ? "" : x.holder_id;
    return result;
  };
  for (auto* holder : {"a", "b", "c"})
    join(holder);
  BOOST_TEST(publishers() == "a");
  leave("a");
  BOOST_TEST(publishers() == "b");
}

BOOST_AUTO_TEST_CASE(a_roster_is_held_to_prefixes_without_being_expanded) {
  auto is_within = [](const std::string& first, const std::string& count) {
    return fleet::all_in_roster(first + '\x1f' + count + '\x1e', [](auto id) {
      return id.starts_with("t0") || id.starts_with("t1")
             || id.starts_with("t3") || id.starts_with("u");
    });
  };
  BOOST_TEST(is_within("t000", "200"));
  BOOST_TEST(!is_within("t000", "201"));
  BOOST_TEST(!is_within("t000", "400"));
  BOOST_TEST(!is_within("t1", "10"));
  BOOST_TEST(is_within("u1", "4000000000"));
  BOOST_TEST(!is_within("t1", "18446744073709551615"));
}

BOOST_AUTO_TEST_CASE(a_roster_names_only_its_units_and_says_if_not_all) {
  std::minstd_rand random{18};
  for (int round = 0; round < 200; ++round) {
    std::set<std::string> names;
    for (auto count = random() % 600; count > 0; --count) {
      std::string name;
      for (auto size = 1 + random() % (round % 2 == 0 ? 4 : 24); size > 0;
           --size)
        name += "00119-%a"[random() % 8];
      names.insert(name);
    }
    auto text = fleet::encode_roster({names.begin(), names.end()});
    BOOST_TEST_REQUIRE(text.size() <= fleet::max_roster_bytes);
    auto back = fleet::decode_roster(text, 1000);
    std::ranges::sort(back.work_ids);
    BOOST_TEST_REQUIRE(std::ranges::includes(names, back.work_ids));
    BOOST_TEST_REQUIRE(back.is_complete
                       == (back.work_ids.size() == names.size()));
    BOOST_TEST_REQUIRE(fleet::is_whole_roster(text) == back.is_complete);
  }
  use_units(10'000, fleet::share_mode::even);
  auto text
    = fleet::encode_roster({next.work_ids.begin(), next.work_ids.end()});
  BOOST_TEST(text.size() < 100u);
  BOOST_TEST(fleet::decode_roster(text, 10'000).is_complete);
  BOOST_TEST(!fleet::decode_roster(text, 9'999).is_complete);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_overview_test
