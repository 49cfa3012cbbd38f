// SPDX-License-Identifier: Apache-2.0
// The kinds of records: their names, collisions between these, and when the
// records are deleted.
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/lock_actor.hpp"
#include "leasehold/unit/reporter.hpp"
#include "leasehold/vacuum.hpp"
#include "leasehold/worker.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

namespace records_test {

using namespace leasehold;
using namespace std::chrono_literals;
using backend::operation;
using fleet::record_kind;
using names = std::vector<std::string>;

struct fixture : test::fleet_world {
  std::set<std::string> done;

  fixture() {
    next.fleet.name = "jobs";
    next.timing.rerun = 24h;
    next.work
      = worker_from([this](caf::event_based_actor* me, const assignment& job) {
          done.insert(job.tok.work_id());
          finish(me, job, succeeded("kept"));
          return caf::behavior{};
        });
  }

  /// Creates a record. Without an exit mode, its lease is left to lapse.
  token put(const std::string& id, exit_mode exit, const char* state = "") {
    auto got = data.execute(std::vector{operation::acquire(id, "x", 5s)});
    auto tok = internal::token_access::make(id, "x", got.front().number, 0);
    std::vector ops{operation::checkpoint(tok, 5s, state)};
    if (exit != exit_mode::none)
      ops.push_back(operation::release(tok, exit));
    data.execute(ops);
    return tok;
  }

  vacuum_options sweep_of(names all_under) {
    vacuum_options options;
    options.store = store;
    options.retention = 30 * 24h;
    options.all_under = std::move(all_under);
    return options;
  }

  std::uint64_t sweep(names all_under, bool dry_run = false) {
    auto options = sweep_of(std::move(all_under));
    options.dry_run = dry_run;
    return ask<swept>(track(*spawn_vacuum(sys, options)), sweep_now{}).deleted;
  }

  names work_ids() {
    names result;
    for (auto& x : data.list({}).rows)
      if (!fleet::is_fleet_record(x.work_id))
        result.push_back(x.work_id);
    return result;
  }

  fleet::overview overview() {
    auto got = data.list(fleet::overview_query());
    return fleet::to_overview(got, fleet::to_view(got));
  }
};

BOOST_FIXTURE_TEST_SUITE(records_suite, fixture)

BOOST_AUTO_TEST_CASE(stored_names_stay_and_tell_their_kind) {
  using namespace fleet;
  for (auto& [made, stored, kind] :
       std::vector<std::tuple<std::string, std::string, record_kind>>{
         {member_work_id(10), "leasehold:member/000000000000000a",
          record_kind::member},
         {entity_work_id("t", "#a:b"), "leasehold.entity/t:#a:b",
          record_kind::entity},
         {alarm_work_id("t", "7"), "leasehold.entity/t#alarm:7",
          record_kind::alarm},
         {marker_work_id("t", {marker_list::retry, 5, "7", 3}),
          "leasehold.entity/t#retry/000000000000000005.3:7",
          record_kind::marker},
         {"leasehold.entity/t#active/", "leasehold.entity/t#active/",
          record_kind::roster},
         {trouble_report_prefix("t"), "leasehold.entity/t#trouble/",
          record_kind::trouble_report},
         {waiter_work_id("s", 10), "s#wait-000000000000000a",
          record_kind::work},
         {place_work_id("s", 3), "s#3", record_kind::work},
         {shard_work_id("t", 0), "t#0", record_kind::work}}) {
    BOOST_TEST(made == stored);
    BOOST_TEST((kind_of(made) == kind), made);
  }
}

// contract 433
BOOST_AUTO_TEST_CASE(names_that_look_like_ours_run_and_are_shown) {
  next.work_ids = {"jobs#01", "jobs#1", "jobs#2", "jobs#wait-000000000000000a",
                   "jobs#wait-for-the-invoices"};
  next.fleet.places = 1;
  join("a");
  advance(30s);
  BOOST_TEST(done.size() == 4u);
  BOOST_TEST(!done.contains("jobs#1"));
  auto all = overview();
  BOOST_TEST(all.units.size() == 5u);
  BOOST_TEST_REQUIRE(all.problems.size() == 1u);
  BOOST_TEST(all.problems[0].text
             == "pool \"jobs\" on \"a\": unit \"jobs#1\" is refused, because "
                "its work ID is that of a place of the semaphore \"jobs\" of "
                "pool \"jobs\"; give the semaphore another name");
  leave("a");
  BOOST_TEST(overview().units.size() >= 4u);
}

// contract 434
BOOST_AUTO_TEST_CASE(a_member_publishes_its_problems_until_they_are_over) {
  std::vector<fleet::member_problem> own{{"the query\nfails", "jobs"}};
  next.fleet.current_problems = [&own] { return own; };
  refuse(ec::store_failed, ec::none,
         [](auto& op) { return op.work_id == "w"; });
  join("a");
  join("b");
  advance(10s);
  auto found = overview().problems;
  BOOST_TEST_REQUIRE(found.size() == 2u);
  BOOST_TEST(found[0].text
             == "pool \"jobs\" on \"a\" and 1 more: the query\nfails");
  BOOST_TEST(found[1].work_id == "w");
  own.assign(100, {std::string(10'000, 'x')});
  advance(2s);
  BOOST_TEST(data.list(fleet::view_query()).rows.at(0).state->size() < 4096u);
  own.clear();
  script->filter = nullptr;
  advance(10s);
  BOOST_TEST(overview().problems.empty());
  leave("a");
  leave("b");
}

// contract 434
BOOST_AUTO_TEST_CASE(two_pools_with_one_unit_are_named) {
  join("a");
  next.fleet.name = "backups";
  join("b");
  advance(5s);
  BOOST_TEST_REQUIRE(overview().problems.size() == 1u);
  BOOST_TEST(overview().problems[0].text.starts_with(
    "the pools \"jobs\" on \"a\" and \"backups\" on \"b\" both list \"w\""));
}

// contract 438
BOOST_AUTO_TEST_CASE(the_ordinary_sweep_takes_only_our_empty_records) {
  next.fleet.places = 1;
  join("a");
  advance(5s);
  leave("a");
  put("jobs#wait-000000000000000a", exit_mode::none);
  put("leasehold.entity/t#alarm:empty", exit_mode::none);
  put("leasehold.entity/t#alarm:set", exit_mode::none, "at 5\n");
  put("leasehold.entity/t:1", exit_mode::finished);
  put("user#1", exit_mode::finished);
  put("user#2", exit_mode::none);
  BOOST_TEST(sweep({}) == 0u);
  store_skew += 31 * 24h;
  BOOST_TEST(sweep({}, true) == 3u);
  BOOST_TEST(sweep({}) == 3u);
  BOOST_TEST(work_ids()
             == (names{"leasehold.entity/t#alarm:set", "leasehold.entity/t:1",
                       "user#1", "user#2", "w"}));
}

// contract 439
BOOST_AUTO_TEST_CASE(a_prefix_takes_any_exit_but_no_unit_of_a_pool) {
  next.work_ids = {"l-lost", "l-removed"};
  join("a");
  advance(5s);
  internal::remove_units(pools.at("a"), {"l-removed"});
  run();
  leave("a");
  put("l-finished", exit_mode::finished, "state");
  put("l-abandoned", exit_mode::abandoned);
  put("l-lapsed", exit_mode::none, "state");
  put("leasehold.entity/t:1", exit_mode::finished);
  put("other", exit_mode::finished);
  store_skew += 31 * 24h;
  put("l-young", exit_mode::finished);
  put("l-held", exit_mode::none);
  BOOST_TEST(sweep({"l"}, true) == 4u);
  BOOST_TEST(sweep({"l"}) == 4u);
  BOOST_TEST(
    work_ids()
    == (names{"l-held", "l-lost", "l-young", "leasehold.entity/t:1", "other"}));
  for (const auto* prefix : {"", "leasehold:", "leasehold.entity/t"})
    BOOST_TEST(matches(check(sweep_of({prefix})), ec::config_invalid));
}

// contract 439
BOOST_AUTO_TEST_CASE(it_spares_what_changes_after_it_was_listed) {
  put("x-again", exit_mode::finished);
  auto revived = put("x-revived", exit_mode::none);
  auto ended = put("x-ended", exit_mode::none);
  store_skew += 31 * 24h;
  script->filter = [&, is_first = true](auto&) mutable {
    if (std::exchange(is_first, false)) {
      put("x-again", exit_mode::finished);
      data.execute(std::vector{operation::checkpoint(revived, 1min, "new"),
                               operation::checkpoint(ended, 1min, "new"),
                               operation::release(ended, exit_mode::finished)});
    }
    return backend::outcome{};
  };
  BOOST_TEST(sweep({"x-"}) == 0u);
  script->filter = nullptr;
  BOOST_TEST(work_ids().size() == 3u);
  BOOST_TEST(acquire(a, "x-ended").found.exit == exit_mode::finished);
}

// contract 440
BOOST_AUTO_TEST_CASE(a_lock_that_was_killed_raises_no_alarm) {
  auto lease = node("locker");
  auto lock = track(*spawn_lock(sys, lease, "once", {}));
  auto held = ask<lock_grant>(lock, lock_request{});
  advance(1s);
  refuse(ec::unavailable, ec::none, [](auto&) { return true; });
  put("crashed", exit_mode::none);
  advance(5min);
  BOOST_TEST(report_of("once").is_lock);
  BOOST_TEST(!internal::is_trouble(report_of("once").condition));
  BOOST_TEST(internal::is_trouble(report_of("crashed").condition));
}

BOOST_AUTO_TEST_CASE(in_a_year_of_sweeps_rows_and_series_level_off) {
  std::vector<std::pair<std::size_t, std::size_t>> sizes;
  next.fleet.places = 2;
  for (int day = 0; day < 365; ++day) {
    auto today = std::to_string(day);
    for (auto exit : {exit_mode::finished, exit_mode::abandoned})
      put("once-" + today + to_string(exit), exit, "state");
    put("once-lock-" + today, exit_mode::none);
    next.fleet.name = "import-" + today;
    next.work_ids = {"once-file-" + today};
    join("a");
    advance(2s);
    internal::remove_units(pools.at("a"), next.work_ids);
    run();
    leave("a");
    store_skew += 24h;
    sweep({"once-"});
    sizes.emplace_back(data.list({}).rows.size(),
                       internal::count_by_pool(overview()).size());
  }
  BOOST_TEST(done.size() == 365u);
  BOOST_TEST(sizes.back().first == sizes.at(40).first);
  BOOST_TEST(sizes.back().second == 1u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace records_test
