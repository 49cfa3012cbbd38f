// SPDX-License-Identifier: Apache-2.0
// Units that were taken off their list, and units whose members are gone.
#include "leasehold/support/text.hpp"
#include "leasehold/unit/reporter.hpp"
#include "leasehold/worker.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/data/test_case.hpp>
#include <boost/test/unit_test.hpp>

namespace removal_test {

using namespace leasehold;
using namespace std::chrono_literals;
using fleet::unit_condition;
using names = std::vector<std::string>;

struct fixture : test::fleet_world {
  fixture() {
    next.fleet.name = "jobs";
    next.timing.rerun = 1min;
    next.afresh = false;
    next.work
      = worker_from([this](caf::event_based_actor* me, const assignment& job) {
          jobs[job.tok.work_id()] = job;
          if (job.tok.work_id() != "endless")
            finish(me, job, succeeded("kept"));
          return caf::behavior{[](int) {}};
        });
  }

  /// Returns the units `more` and "z-stays". With `is_large`, it adds so many
  /// others that a unit "zz" is beyond the part of the list that a member
  /// publishes.
  static names list_of(bool is_large, names more) {
    for (std::uint64_t i = 1; is_large && i < 200; ++i)
      more.push_back(internal::hex_digits(i * 0x9e3779b97f4a7c15) + "-x");
    more.emplace_back("z-stays");
    return more;
  }

  void start(const std::string& holder, names list) {
    next.work_ids = std::move(list);
    join(holder);
    advance(6s);
  }

  void reload(const std::string& holder, names list) {
    post_anon(work_list_of(pools.at(holder)),
              replace_work_ids{std::move(list)});
    run();
  }

  void expect_removed(const std::string& work_id) {
    advance(3min);
    auto x = report_of(work_id);
    BOOST_TEST(x.is_removed);
    BOOST_TEST((x.condition == unit_condition::idle));
  }

  void expect_lost(const std::string& work_id) {
    advance(3min);
    BOOST_TEST(internal::is_trouble(report_of(work_id).condition));
  }

  backend::row row_of(const std::string& work_id) {
    return data.list({.work_id = work_id, .with_state = true}).rows.at(0);
  }
};

const auto sizes = boost::unit_test::data::make({false, true});

BOOST_FIXTURE_TEST_SUITE(removal_suite, fixture)

// contract 435
BOOST_DATA_TEST_CASE(a_reload_records_a_removal, sizes, is_large) {
  start("a", list_of(is_large, {"zz"}));
  start("b", list_of(is_large, {"zz"}));
  reload("a", list_of(is_large, {}));
  advance(5s);
  BOOST_TEST(!report_of("zz").is_removed);
  reload("b", list_of(is_large, {}));
  expect_removed("zz");
  BOOST_TEST(row_of("zz").exit == exit_mode::finished);
  BOOST_TEST(row_of("zz").state.value_or("") == "kept");
  leave("a");
  leave("b");
  expect_removed("zz");
  expect_lost("z-stays");
}

// contract 435
BOOST_DATA_TEST_CASE(so_does_a_restart, sizes, is_large) {
  start("host:1:aaaa", list_of(is_large, {"zz"}));
  leave("host:1:aaaa");
  start("host:2:bbbb", list_of(is_large, {}));
  expect_removed("zz");
}

// contract 520
BOOST_DATA_TEST_CASE(a_lone_start_on_another_host_does_not, sizes, is_large) {
  start("a", list_of(is_large, {"zz"}));
  leave("a");
  start("b", list_of(is_large, {}));
  expect_lost("zz");
}

// contract 435
BOOST_DATA_TEST_CASE(so_does_a_restart_in_which_the_standby_is_first, sizes,
                     is_large) {
  start("host:1:aaaa", list_of(is_large, {"zz"}));
  leave("host:1:aaaa");
  start("standby", list_of(is_large, {}));
  advance(2min);
  BOOST_TEST(!report_of("zz").is_removed);
  start("host:2:bbbb", list_of(is_large, {}));
  expect_removed("zz");
}

// contract 435
BOOST_DATA_TEST_CASE(so_does_a_rolling_deploy, sizes, is_large) {
  start("a", list_of(is_large, {"zz"}));
  start("b", list_of(is_large, {}));
  advance(2min);
  BOOST_TEST(!report_of("zz").is_removed);
  leave("a");
  expect_removed("zz");
}

// contract 436
BOOST_DATA_TEST_CASE(a_unit_whose_member_is_gone_is_lost, sizes, is_large) {
  start("a", list_of(is_large, {"zz"}));
  start("b", list_of(is_large, {}));
  crash("a");
  expect_lost("zz");
  BOOST_TEST(report_of("zz").is_unlisted == !is_large);
  leave("b");
  start("c", list_of(is_large, {}));
  expect_lost("zz");
  auto got = fleet::declare_removed(admin, {{"zz"}}, waiting).value();
  BOOST_TEST(got.at(0).is_changed);
  expect_removed("zz");
}

// contract 436
BOOST_AUTO_TEST_CASE(an_edit_of_another_list_does_not_hide_it) {
  start("a", {"zz"});
  start("host:1:aaaa", {"x", "y"});
  leave("a");
  leave("host:1:aaaa");
  start("host:2:bbbb", {"x"});
  expect_removed("y");
  expect_lost("zz");
}

// contract 437
BOOST_DATA_TEST_CASE(a_member_that_lists_it_takes_the_mark_back, sizes,
                     is_large) {
  next.timing.rerun = 24h;
  start("a", list_of(is_large, {"zz"}));
  start("b", {"other", "zz"});
  reload("b", {"other"});
  advance(3min);
  auto got = fleet::declare_removed(admin, {{"zz"}}, waiting).value();
  BOOST_TEST((!got.at(0).is_changed || is_large));
  advance(20s);
  crash("a");
  store_skew += 48h;
  expect_lost("zz");
}

// contract 437
BOOST_AUTO_TEST_CASE(a_unit_that_moves_to_another_pool_is_not_removed) {
  next.timing.rerun = 24h;
  start("a", {"x", "zz"});
  next.fleet.name = "other";
  start("b", {"y"});
  reload("a", {"x"});
  reload("b", {"y", "zz"});
  advance(10s);
  leave("a");
  leave("b");
  store_skew += 48h;
  expect_lost("zz");
}

// contract 436
BOOST_AUTO_TEST_CASE(a_list_in_doubt_removes_nothing) {
  auto in_doubt = std::make_shared<bool>(true);
  next.fleet.current_problems = [in_doubt] {
    return std::vector(*in_doubt ? 1 : 0,
                       fleet::member_problem{"empty", "jobs"});
  };
  start("a", {"zz"});
  reload("a", {});
  expect_lost("zz");
  *in_doubt = false;
  expect_removed("zz");
}

// contract 435, 436
BOOST_AUTO_TEST_CASE(a_rollback_under_a_new_holder_id_removes_nothing) {
  start("host:1:aaaa", {"x"});
  leave("host:1:aaaa");
  start("host:2:aaaa", {"x", "y"});
  advance(2min);
  leave("host:2:aaaa");
  start("host:3:aaaa", {"x"});
  expect_lost("y");
  BOOST_TEST(report_of("y").is_unlisted);
}

// contract 435
BOOST_AUTO_TEST_CASE(a_holder_that_had_the_other_list_knows_a_rollback) {
  start("a", {"x"});
  leave("a");
  start("a", {"x", "y"});
  advance(2min);
  leave("a");
  start("b", {"x", "y"});
  advance(2min);
  leave("b");
  start("a", {"x"});
  expect_removed("y");
}

// contract 435, 436
BOOST_DATA_TEST_CASE(a_member_spares_its_neighbour_on_one_machine,
                     boost::unit_test::data::make({"y", "edited"}), second) {
  start("host:1:aaaa", {"x", "y"});
  start("host:2:aaaa", {"zz"});
  advance(2min);
  leave("host:1:aaaa");
  leave("host:2:aaaa");
  start("host:3:aaaa", {"x", second});
  expect_lost("zz");
  BOOST_TEST(report_of("y").is_removed == (second != std::string{"y"}));
}

// contract 435
BOOST_AUTO_TEST_CASE(a_machine_may_replace_its_whole_list) {
  start("host:1:aaaa", {"x"});
  leave("host:1:aaaa");
  start("host:2:aaaa", {"y"});
  expect_removed("x");
}

// contract 435
BOOST_AUTO_TEST_CASE(a_run_in_the_first_millisecond_is_not_an_earlier_one) {
  start("host:1:aaaa", {"x", "zz"});
  leave("host:1:aaaa");
  store_skew += 500us;
  start("host:2:bbbb", {"x", "new"});
  expect_removed("zz");
}

// contract 437
BOOST_AUTO_TEST_CASE(an_operator_cannot_remove_what_a_long_list_has) {
  start("a", list_of(true, {"zz"}));
  auto got = fleet::declare_removed(admin, {{"zz"}}, waiting).value();
  BOOST_TEST(got.at(0).code == ec::invalid_argument);
  BOOST_TEST(!fleet::declare_removed(admin, {.pool = "jobs"}, waiting).ok());
}

// contract 437
BOOST_AUTO_TEST_CASE(a_unit_that_returns_is_expected_again) {
  next.timing.rerun = 24h;
  start("a", {"x", "zz"});
  reload("a", {"x"});
  expect_removed("zz");
  reload("a", {"x", "zz"});
  advance(5s);
  leave("a");
  store_skew += 48h;
  expect_lost("zz");
}

// contract 437
BOOST_AUTO_TEST_CASE(a_lapsed_lease_stays_lapsed) {
  start("a", {"endless", "x"});
  crash("a");
  start("a", {"x"});
  advance(1min);
  BOOST_TEST(fleet::declare_removed(admin, {{"endless"}}, waiting).ok());
  expect_removed("endless");
  BOOST_TEST(acquire(node("c"), "endless").found.exit == exit_mode::expired);
}

// contract 436
BOOST_AUTO_TEST_CASE(units_of_earlier_versions_are_judged_by_the_roster) {
  auto op
    = backend::operation::release(acquire(a, "old").tok, exit_mode::finished);
  op.note = internal::encode_note({.pool = "jobs", .rerun = 1min});
  BOOST_TEST(data.execute({&op, 1}).front().ok());
  expect_lost("old");
  start("a", {"x"});
  BOOST_TEST((report_of("old").condition == unit_condition::idle));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace removal_test
