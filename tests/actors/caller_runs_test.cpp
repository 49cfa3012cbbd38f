// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/placement.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <optional>

namespace caller_runs_test {

using namespace leasehold;

/// Outlives the system of the world.
struct callers_place {
  std::optional<internal::caller_runs> callers;
};

/// Nothing runs here unless a test says so, or the caller does it.
struct fixture : callers_place, test::world<caf::id_block::leasehold> {
  int followed = 0;

  caf::actor follower = spawn_fn([this](caf::event_based_actor*) {
    return caf::behavior{[this](int) { ++followed; }};
  });

  caf::actor asked = spawn_fn([this](caf::event_based_actor* me) {
    return caf::behavior{[this, me](int question) {
      post(me, question).send(follower);
      return question + 1;
    }};
  });

  fixture() {
    callers.emplace(&sys);
    run();
  }

  ~fixture() {
    end_all();
  }

  int ask(int more) {
    internal::caller_runs::turn turn{*callers, self};
    auto answer = post(self, 1).request(asked, caf::infinite);
    turn.run(more);
    BOOST_TEST_REQUIRE(self->has_next_message());
    int got = 0;
    std::move(answer).receive([&](int x) { got = x; },
                              [](const caf::error&) {});
    return got;
  }
};

// With other versions of CAF the threads of CAF do all of it.
using where_supported
  = boost::unit_test::enable_if<internal::caller_runs::is_supported>;

BOOST_FIXTURE_TEST_SUITE(caller_runs_suite, fixture, *where_supported())

BOOST_AUTO_TEST_CASE(who_asks_runs_the_actor_that_answers) {
  BOOST_TEST(ask(0) == 2);
}

BOOST_AUTO_TEST_CASE(what_follows_the_answer_is_left_to_others) {
  ask(0);
  BOOST_TEST(followed == 0);
  run();
  BOOST_TEST(followed == 1);
}

BOOST_AUTO_TEST_CASE(who_asks_may_do_some_of_that_too) {
  ask(1);
  BOOST_TEST(followed == 1);
}

BOOST_AUTO_TEST_CASE(a_placed_actor_that_was_not_run_returns_to_its_place) {
  struct noting_place : internal::placement {
    void run(caf::resumable* job, internal::executor*) override {
      got = job;
    }

    caf::resumable* got = nullptr;
  } home;

  auto* job = internal::object_of<caf::resumable>(follower);
  {
    internal::caller_runs::turn turn{*callers, self};
    internal::caller_runs::add(job, &home);
  }
  BOOST_TEST(home.got == job);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace caller_runs_test
