// SPDX-License-Identifier: Apache-2.0
//
// How waiters poll for a plain lease, on a store without notifications.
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

  std::size_t polls_in(duration time) {
    script->seen.clear();
    advance(time);
    return static_cast<std::size_t>(
      std::ranges::count_if(script->seen, [](auto& op) {
        return op.kind == backend::op_kind::acquire && op.work_id == "w";
      }));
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
BOOST_AUTO_TEST_CASE(a_bare_acquire_joins_the_line_once_it_is_overtaken) {
  acquire(a, "w");
  wait(node("b"), wait_style::plain);
  advance(10s);
  BOOST_TEST(data.list({}).rows.size() == 1u);
  steal("w");
  advance(2s);
  BOOST_TEST(data.list({.prefix = "w#wait-"}).rows.size() == 1u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace turns_test
