// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/records.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

namespace fleet_shares_test {

using namespace leasehold;
using namespace std::chrono_literals;

using fleet::share_mode;

BOOST_FIXTURE_TEST_SUITE(fleet_shares_suite, test::fleet_world)

// contract 317
BOOST_AUTO_TEST_CASE(a_pool_is_a_member_while_it_runs) {
  next.fleet.name = "reports";
  join("a");
  advance(1min);
  auto me = fleet::read_view(admin).value().members.at(0);
  BOOST_TEST(me.pool == "reports");
  BOOST_TEST(me.holder_id == "a");
  BOOST_TEST(me.held == 1u);
  leave("a");
  BOOST_TEST(reserved_rows() == 0u);
  BOOST_TEST(code_of(acquire_error(a, "leasehold:x")) == ec::invalid_argument);
}

// contract 318
BOOST_AUTO_TEST_CASE(members_that_start_together_take_their_shares) {
  use_units(40, share_mode::even);
  join("a");
  advance(2s);
  next.fleet.weight = 3;
  join("b");
  next.max_held = 4;
  join("c");
  advance(2s);
  BOOST_TEST(shares() == "9 27 4");
  BOOST_TEST(starts == 40);
}

// contract 319
BOOST_AUTO_TEST_CASE(even_shares_return_as_runs_end) {
  use_units(10, share_mode::even);
  join("a");
  advance(5s);
  join("b");
  advance(30s);
  BOOST_TEST(shares() == "10 0");
  for (auto& id : next.work_ids)
    tell(id, succeeded());
  advance(4s);
  BOOST_TEST(shares() == "5 5");
  BOOST_TEST(heard->interrupts == 0);
}

// contract 319
BOOST_AUTO_TEST_CASE(only_the_surplus_moves_and_a_leaver_is_followed_at_once) {
  script->notifies = true;
  use_units(40, share_mode::move);
  join("a");
  join("b");
  advance(5s);
  join("c");
  advance(20s);
  BOOST_TEST(shares() == "14 13 13");
  BOOST_TEST(starts == 53);
  auto found = jobs.at(active(pools["c"]).at(0)).found;
  BOOST_TEST((found.reason == release_reason::handover));
  BOOST_TEST(found.state.value() == "so far");
  leave("a");
  BOOST_TEST(shares() == "20 20");
}

// contract 474
BOOST_AUTO_TEST_CASE(a_single_unit_moves_to_each_heavier_member) {
  use_units(1, share_mode::move);
  auto join_with = [this](const char* holder, std::uint32_t weight) {
    next.fleet.weight = weight;
    join(holder);
    advance(10s);
    return shares();
  };
  BOOST_TEST(join_with("a", 1) == "1");
  BOOST_TEST(join_with("b", 1) == "1 0");
  BOOST_TEST(join_with("c", 10) == "0 0 1");
  BOOST_TEST(join_with("d", 100) == "0 0 0 1");
  BOOST_TEST(join_with("e", 100) == "0 0 0 1 0");
  BOOST_TEST(join_with("f", 99) == "0 0 0 1 0 0");
  advance(10min);
  BOOST_TEST(starts == 3);
}

// contract 474
BOOST_AUTO_TEST_CASE(a_unit_returns_to_the_heavier_member_after_each_drain) {
  use_units(1, share_mode::move);
  join("a");
  advance(5s);
  next.fleet.weight = 2;
  join("b");
  for (int round = 0; round < 3; ++round) {
    advance(20s);
    BOOST_TEST(shares() == "0 1");
    BOOST_TEST(fleet::hand_over(admin, {.from = "b"}, waiting).ok());
    advance(20s);
    BOOST_TEST(shares() == "1 0");
    fleet::resume(admin, {.holder_id = "b"}).value();
  }
}

// contract 474
BOOST_AUTO_TEST_CASE(a_heavier_member_on_which_a_unit_fails_leaves_it_alone) {
  use_units(1, share_mode::move);
  join("a");
  next.fleet.weight = 10;
  join("c");
  advance(5s);
  next.fleet.weight = 100;
  next.work = [](caf::actor_system& system, const assignment&) {
    return system.spawn(
      [](caf::event_based_actor* me) { me->quit(ec::work_failed); });
  };
  join("b");
  advance(15min);
  BOOST_TEST(active(pools["a"]).size() + active(pools["c"]).size() == 1u);
  // No member hands it over again, even after the members have changed.
  next.work = puppets();
  next.fleet.weight = 1;
  join("d");
  advance(15min);
  BOOST_TEST(heard->interrupts == 1);
}

// contract 320
BOOST_AUTO_TEST_CASE(greedy_pools_leave_units_to_those_that_have_none) {
  use_units(40, share_mode::greedy);
  join("a");
  BOOST_TEST(starts == 8);
  advance(100ms);
  join("b");
  advance(5s);
  BOOST_TEST(shares() == "20 20");
  join("c");
  advance(5s);
  for (auto& id : active(pools["a"]))
    tell(id, failed("x"));
  advance(5s);
  BOOST_TEST(active(pools["c"]).size() >= 6u);
  BOOST_TEST(starts == 60);
}

// contract 321
BOOST_AUTO_TEST_CASE(a_unit_that_nobody_takes_is_anybodys) {
  next.fleet.name = "same";
  use_units(4, share_mode::move);
  join("a");
  next.work_ids = {"x", "y"};
  join("b");
  advance(12s);
  BOOST_TEST(shares() == "2 1");
  advance(2s);
  BOOST_TEST(shares() == "4 2");
  advance(2min);
  BOOST_TEST(starts == 6);
}

// contract 321
BOOST_AUTO_TEST_CASE(a_broken_member_does_not_keep_its_share_from_running) {
  use_units(6, share_mode::move);
  join("a");
  next.work = [](caf::actor_system& system, const assignment&) {
    return system.spawn(
      [](caf::event_based_actor* me) { me->quit(ec::work_failed); });
  };
  join("b");
  advance(30s);
  BOOST_TEST(shares() == "6 0");
  BOOST_TEST(heard->interrupts == 0);
}

BOOST_AUTO_TEST_CASE(a_member_with_a_list_of_its_own_has_a_share) {
  next.fleet.name = "same";
  use_units(1, share_mode::even);
  join("a");
  next.work_ids = {"x"};
  join("b");
  advance(5s);
  BOOST_TEST(shares() == "1 1");
}

BOOST_AUTO_TEST_CASE(members_that_have_their_shares_ask_for_no_more) {
  use_units(300, share_mode::even);
  for (auto* holder : {"a", "b", "c"})
    join(holder);
  advance(15s);
  BOOST_TEST(heard->elsewhere == 600);
  script->seen.clear();
  script->rows_listed = 0;
  advance(30s);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 0u);
  BOOST_TEST(script->rows_listed <= 3u * 3 * 31);
}

// contract 322
BOOST_AUTO_TEST_CASE(records_do_not_pile_up_where_nobody_may_delete) {
  refuse(ec::store_failed, ec::none,
         [](auto& op) { return op.kind == backend::op_kind::forget; });
  for (int i = 0; i < 5; ++i) {
    join("a");
    BOOST_TEST(fleet::read_view(admin).value().members.size() == 1u);
    leave("a");
  }
  BOOST_TEST(reserved_rows() == 1u);
  fleet::pause(admin, {}).value();
  fleet::resume(admin, {}).value();
  join("a");
  advance(5s);
  BOOST_TEST(starts == 6);
  BOOST_TEST(heard->warnings.empty());
}

// contract 322
BOOST_AUTO_TEST_CASE(a_pool_works_quietly_on_a_table_of_plain_locks) {
  refuse(ec::invalid_argument, ec::none, [](auto& op) {
    return op.work_id.starts_with(internal::reserved_prefix)
           || op.due != backend::due_rule{};
  });
  use_units(20, share_mode::greedy);
  join("a");
  BOOST_TEST(starts == 20);
  BOOST_TEST(log->events.size() == 20u);
  BOOST_TEST(heard->warnings.empty());
}

// contract 322
BOOST_AUTO_TEST_CASE(a_pool_says_that_its_record_is_refused_and_joins_later) {
  use_units(6, share_mode::move);
  refuse(ec::state_too_large, ec::none, [](auto& op) {
    return op.kind == backend::op_kind::checkpoint
           && op.work_id.starts_with(internal::member_prefix);
  });
  join("a");
  join("b");
  advance(5s);
  BOOST_TEST(starts == 6);
  BOOST_TEST((heard->warnings == std::vector(2, ec::state_too_large)));
  script->filter = nullptr;
  advance(20s);
  BOOST_TEST(shares() == "3 3");
}

BOOST_AUTO_TEST_CASE(a_pool_gives_nothing_to_a_member_of_another_group) {
  use_units(6, share_mode::move);
  join("a");
  advance(5s);
  auto x = fleet::read_view(admin).value().members.at(0);
  auto op = backend::operation::acquire("leasehold:member/b", "b", 1h);
  x.number = data.execute({&op, 1}).at(0).number;
  x.held = 0;
  x.room = 6;
  op = backend::operation::checkpoint(
    internal::token_access::make(op.work_id, "b", x.number, 0), 1h,
    encode(x) + group_lines(x, "other", false));
  BOOST_TEST(data.execute({&op, 1}).at(0).ok());
  advance(20s);
  BOOST_TEST(heard->interrupts == 0);
}

// contract 557
BOOST_AUTO_TEST_CASE(a_pool_takes_no_lease_until_it_can_read_the_pauses) {
  script->refuse_lists = ec::store_failed;
  use_units(3, share_mode::even);
  join("a");
  advance(5s);
  BOOST_TEST(data.list({}).rows.empty());
  BOOST_TEST(heard->warnings.size() == 1u);
  script->refuse_lists = ec::none;
  advance(10s);
  BOOST_TEST(starts == 3);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_shares_test
