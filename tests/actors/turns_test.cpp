// SPDX-License-Identifier: Apache-2.0
//
// How processes take turns at a plain lease, on a store without notifications.
#include "leasehold/leader.hpp"

#include "support/fleet_world.hpp"

namespace turns_test {

using namespace leasehold;
using namespace std::chrono_literals;
using internal::wait_style;

struct fixture : test::fleet_world {
  auto wait(const lease_actor& lease, wait_style style = wait_style::quick,
            duration timeout = {}) {
    return call<grant>(lease, acquire_request{.work_id = "w",
                                              .wait = true,
                                              .timeout = timeout,
                                              .style = style});
  }

  /// Holds the lease once, and returns how long it has waited for it.
  template <class... Ts>
  duration take_turn(const lease_actor& lease, duration hold, Ts... how) {
    auto got = wait(lease, how...);
    duration waited{0};
    for (; !got->ended && waited < 2s; waited += 5ms)
      advance(5ms);
    BOOST_TEST(!got->failed);
    if (got->result) {
      advance(hold);
      ask<confirmation>(lease,
                        release_request{got->result.value_or(grant{}).tok,
                                        exit_mode::finished});
    }
    return waited;
  }

  /// The part of its time that a loop spends waiting for a free lease.
  template <class... Ts>
  double idle_part(const lease_actor& lease, duration hold, Ts... how) {
    constexpr int turns = 300;
    duration waited{0};
    for (int i = 0; i < turns; ++i)
      waited += take_turn(lease, hold, how...);
    return 1.0 * waited / (waited + turns * hold);
  }

  std::size_t polls_in(duration time) {
    script->seen.clear();
    advance(time);
    return script->count(backend::op_kind::acquire);
  }
};

BOOST_FIXTURE_TEST_SUITE(turns_suite, fixture)

// contract 464
BOOST_AUTO_TEST_CASE(a_run_polls_quickly_behind_each_new_holder) {
  acquire(a, "w");
  call<run_result>(runner_of("b"), run_work{.work_id = "w", .wait = true});
  auto first = polls_in(200ms);
  BOOST_TEST(first >= 4u);
  BOOST_TEST(first + polls_in(10min) <= 330u);
  BOOST_TEST(polls_in(4s) == 2u);
  steal("w");
  BOOST_TEST(polls_in(4s) > 10u);
}

// contract 464
BOOST_AUTO_TEST_CASE(a_given_poll_and_an_election_keep_their_intervals) {
  acquire(a, "w");
  call<run_result>(runner_of("b"),
                   run_work{.work_id = "w", .wait = true, .poll = 2s});
  leader_options options;
  options.lease = node("c");
  options.work = puppets();
  call<run_result>(track(*spawn_leader(sys, options)),
                   elect{.name = "w", .wait = true});
  BOOST_TEST(polls_in(9s) == 8u);
}

// contract 465
BOOST_AUTO_TEST_CASE(a_waiter_gets_its_turn_beside_a_loop) {
  for (duration hold : {10ms, 100ms, 500ms, 500ms, 500ms}) {
    auto loop = node("loop");
    auto held = acquire(loop, "w");
    auto waiter = wait(a);
    ask<confirmation>(loop, release_request{held.tok, exit_mode::finished});
    for (duration time{0}; !waiter->ended && time < 3s; time += hold)
      take_turn(loop, hold, wait_style::takes_turns);
    BOOST_TEST_REQUIRE(waiter->result.has_value());
    caf::anon_send_exit(loop, caf::exit_reason::kill);
    ask<confirmation>(a, release_request{waiter->result.value_or(grant{}).tok,
                                         exit_mode::finished});
  }
}

// contract 465
BOOST_AUTO_TEST_CASE(a_loop_loses_less_than_a_tenth_of_its_rate) {
  for (duration hold : {10ms, 500ms, 700ms, 3000ms, 60000ms}) {
    auto part = idle_part(node("loop"), hold);
    BOOST_TEST(part > 0);
    BOOST_TEST(part < 0.1);
  }
}

// contract 465
BOOST_AUTO_TEST_CASE(a_gap_suits_the_longest_hold_and_the_timeout) {
  auto longest_gap = [this](duration timeout) {
    auto loop = node("loop");
    duration result{0};
    for (int i = 0; i < 20; ++i)
      result = std::max(result, take_turn(loop, i % 2 == 0 ? 6s : 10ms,
                                          wait_style::quick, timeout));
    return result / 1ms;
  };
  BOOST_TEST(longest_gap({}) == 1020);
  BOOST_TEST(longest_gap(1s) == 500);
}

BOOST_AUTO_TEST_CASE(the_next_waiter_of_a_process_polls_at_the_expiry) {
  acquire(node("b"), "w", false);
  acquire_request wanted{.work_id = "w",
                         .wait = true,
                         .poll = 1h,
                         .managed = false,
                         .style = wait_style::takes_turns};
  call<grant>(a, wanted);
  auto second = call<grant>(a, wanted);
  advance(61s);
  BOOST_TEST(second->result.has_value());
}

// contract 27, 465
BOOST_AUTO_TEST_CASE(some_calls_leave_no_gap) {
  BOOST_TEST(idle_part(a, 500ms, wait_style::plain) == 0);
  BOOST_TEST(idle_part(a, 500ms, wait_style::quick, 50ms) == 0);
  auto twice = node("twice");
  BOOST_TEST((take_turn(twice, 1h) + take_turn(twice, 1h)).count() == 0);
  store = spawn<internal::backend_serializer>(data.share());
  BOOST_TEST(idle_part(node("in memory"), 500ms) == 0);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace turns_test
