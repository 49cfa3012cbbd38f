// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/backend_serializer.hpp"
#include "leasehold/backend/memory.hpp"
#include "leasehold/compat/placement.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <optional>

namespace caller_runs_test {

using namespace leasehold;

store_request request_for(std::size_t operations, backend::op_kind kind) {
  auto op = backend::operation::acquire("w", "ann", std::chrono::seconds{1});
  op.kind = kind;
  return {std::vector(operations, op)};
}

/// Outlives the system of the world.
struct callers_place {
  std::optional<caller_runs> callers;
  std::optional<internal::caller_runs_placed> placed_only;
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
    caller_runs::turn turn{*callers, self};
    auto answer = post(self, 1).request(asked, caf::infinite);
    turn.run(more);
    BOOST_TEST_REQUIRE(self->has_next_message());
    int got = 0;
    std::move(answer).receive([&](int x) { got = x; },
                              [](const caf::error&) {});
    return got;
  }

  int steps_to_answer(std::size_t operations, backend::op_kind kind) {
    backend_actor store = spawn<internal::backend_serializer>(
      std::make_unique<backend::memory_store>(), &*callers);
    auto is_answered = false;
    spawn_fn([&](caf::event_based_actor* me) {
      post(me, request_for(operations, kind))
        .request(store, caf::infinite)
        .then([&](const store_reply&) { is_answered = true; });
    });
    auto steps = 0;
    for (; !is_answered && step(); ++steps)
      ;
    BOOST_TEST(is_answered);
    run();
    return steps;
  }
};

// With other versions of CAF the threads of CAF do all of it.
using where_supported = boost::unit_test::enable_if<caller_runs::is_supported>;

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

BOOST_AUTO_TEST_CASE(actors_that_may_block_can_be_left_to_the_scheduler) {
  caller_runs::turn turn{placed_only.emplace(&sys), self};
  post(self, 1).send(follower);
  turn.run(9);
  BOOST_TEST(followed == 0);
  run();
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
    caller_runs::turn turn{*callers, self};
    caller_runs::add(job, &home);
  }
  BOOST_TEST(home.got == job);
}

// The two starts, the request and the flush: the reply needs no step.
BOOST_AUTO_TEST_CASE(a_session_runs_the_receiver_of_a_lone_reply) {
  BOOST_TEST(steps_to_answer(1, backend::op_kind::acquire) == 4);
  BOOST_TEST(steps_to_answer(1, backend::op_kind::renew) == 4);
}

BOOST_AUTO_TEST_CASE(a_session_runs_the_callers_of_a_batch_with_room) {
  BOOST_TEST(steps_to_answer(64, backend::op_kind::acquire) == 4);
}

BOOST_AUTO_TEST_CASE(a_session_goes_on_after_renewals_and_full_batches) {
  BOOST_TEST(steps_to_answer(64, backend::op_kind::renew) == 5);
  BOOST_TEST(steps_to_answer(256, backend::op_kind::acquire) == 5);
}

BOOST_AUTO_TEST_CASE(callers_that_are_a_step_behind_join_the_others) {
  using backend::op_kind;
  auto script = std::make_shared<test::store_script>();
  backend_actor store = spawn<internal::backend_serializer>(
    std::make_unique<test::scripted_store>(
      std::make_unique<backend::memory_store>(), script),
    &*callers);
  std::vector<int> answered_by_call;
  spawn_fn([&](caf::event_based_actor* me) {
    auto send = [&, me](op_kind kind, auto then) {
      post(me, request_for(8, kind))
        .request(store, caf::infinite)
        .then([&, then](const store_reply&) {
          answered_by_call.push_back(script->calls);
          then();
        });
    };
    send(op_kind::acquire, [send] { send(op_kind::release, [] {}); });
    send(op_kind::release, [] {});
  });
  run();
  BOOST_TEST(answered_by_call == (std::vector{1, 2, 2}));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace caller_runs_test
