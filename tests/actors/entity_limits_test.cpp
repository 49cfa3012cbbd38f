// SPDX-License-Identifier: Apache-2.0
//
// Calls between types, deadlines, limits, and what a crash costs.
#include "leasehold/entity_records/entity_records.hpp"

#include "support/entity_world.hpp"

namespace entities_test {

/// Asks the entity n + 1 of the type `other`, stores its answer plus 1, and
/// replies with that. The entity 3 asks nobody. A failure gives -1.
caf::behavior caller(caf::event_based_actor* me, const assignment& job,
                     const std::string& other) {
  return {[=](int n) {
    auto promise = me->make_response_promise<int>();
    if (n == 3)
      delete_entity(me, job, promise, 0);
    else
      post(me, n + 1)
        .request(entity(job, other, std::to_string(n + 1)), caf::infinite)
        .then(
          [=](int got) {
            store_then(me, job, promise, std::to_string(got + 1), codec::raw{},
                       got + 1);
          },
          [=](const caf::error&) {
            store_then(me, job, promise, "failed", -1);
          });
    return promise;
  }};
}

BOOST_FIXTURE_TEST_SUITE(entity_limits_suite, entity_world)

// contract 406
BOOST_AUTO_TEST_CASE(two_types_call_each_other_by_name) {
  options.make = worker_from(caller, "m");
  auto home = serve("a");
  options.type = "m";
  options.make = worker_from(caller, "n");
  for (auto shards : {3u, 70u}) {
    options.shards = shards;
    auto other = serve("b" + std::to_string(shards));
    BOOST_TEST(value(home, "0", 0) == 3);
    BOOST_TEST(record("0").state.value_or("") == "3");
    ask<entities_stopped>(other, stop_entities{});
  }
}

// contract 407
BOOST_AUTO_TEST_CASE(an_entity_hears_of_a_failure_before_its_caller_gives_up) {
  options.make = worker_from(caller, "absent");
  auto home = serve("a");
  advance(2s);
  for (duration limit : {10'000ms, 200ms}) {
    auto& got = await(call(entity(home, "0", limit), 0));
    BOOST_TEST(got.value.value_or(0) == -1);
    BOOST_TEST((got.took > limit / 2 && got.took < limit));
  }
}

// contract 407
BOOST_AUTO_TEST_CASE(a_handle_has_a_timeout_of_its_own) {
  auto client = serve("client", false);
  auto& patient = call(entity(client, "x", 1min), 1);
  BOOST_TEST((await(call(entity(client, "x", 50ms), 10)).took <= 50ms));
  advance(30s);
  serve("a");
  BOOST_TEST(await(patient).value.value_or(0) == 1);
}

/// Answers each number after that many milliseconds.
caf::behavior dawdler(caf::event_based_actor* me, const assignment&,
                      int* handled) {
  auto open = std::make_shared<caf::typed_response_promise<int>>();
  me->attach_functor([open] { *open = {}; });
  return {[=](int time) {
            ++*handled;
            post(me, true).delay(time * 1ms).send(caf::actor{me});
            return *open = me->make_response_promise<int>();
          },
          [open](bool) { std::exchange(*open, {}).deliver(1); }};
}

// contract 489
BOOST_AUTO_TEST_CASE(an_overloaded_entity_answers_what_it_handles) {
  int begun = 0;
  options.make = worker_from(dawdler, &begun);
  auto home = serve("a");
  advance(5s);
  for (int i = 0; i < 360; ++i, advance(250ms))
    call(home, "x", 500);
  advance(20s);
  auto confirmed
    = std::ranges::count_if(answers, [](auto& x) { return !x.error; });
  BOOST_TEST(confirmed >= 180);
  BOOST_TEST(confirmed == begun);
  for (auto& x : answers)
    BOOST_TEST((!x.error || says(x, ec::not_delivered, "it was busy")));
}

// contract 489
BOOST_AUTO_TEST_CASE(only_a_request_behind_several_slow_ones_is_refused) {
  int begun = 0;
  options.make = worker_from(dawdler, &begun);
  options.timeout = 1min;
  auto home = serve("a");
  advance(5s);
  call(home, "x", 10'000);
  BOOST_TEST(value(entity(home, "x", 12s), 1) == 1);
  call(home, "x", 10'000);
  call(home, "x", 10'000);
  auto& hopeless = call(entity(home, "x", 25s), 1);
  post_anon(entity(home, "x", 1s), 1);
  BOOST_TEST(says(await(hopeless), ec::not_delivered, "took about 10s"));
  advance(1s);
  BOOST_TEST(begun == 5);
  BOOST_TEST(value(entity(home, "x", 1s), 1) == 1);
}

// contract 407
BOOST_AUTO_TEST_CASE(other_work_of_an_entity_has_its_full_time) {
  auto failures_seen = std::make_shared<int>(0);
  options.make
    = worker_from([=](caf::event_based_actor* me, const assignment& job) {
        auto ask_nobody = [=] {
          post(me, 1)
            .request(entity(job, "absent", "x"), caf::infinite)
            .then([](int) {}, [=](const caf::error&) { ++*failures_seen; });
        };
        auto promise = std::make_shared<caf::typed_response_promise<int>>();
        return caf::behavior{[=](int is_late) {
                               auto result = *promise
                                 = me->make_response_promise<int>();
                               if (is_late != 0) {
                                 post(me, true).send(caf::actor{me});
                               } else {
                                 std::exchange(*promise, {}).deliver(0);
                                 ask_nobody();
                               }
                               return result;
                             },
                             [=](bool) {
                               ask_nobody();
                               std::exchange(*promise, {}).deliver(0);
                             }};
      });
  auto home = serve("a");
  advance(2s);
  for (int is_late : {0, 1})
    value(entity(home, "x", 200ms), is_late);
  advance(9s);
  BOOST_TEST(*failures_seen == 0);
  advance(2s);
  BOOST_TEST(*failures_seen == 2);
}

// contract 408
BOOST_AUTO_TEST_CASE(plain_messages_wait_for_a_slow_entity_a_move_and_a_crash) {
  auto client = serve("client", false);
  auto first = serve("a");
  for (int i = 0; i < 20; ++i) {
    post_anon(entity(client, "x"), order{"hang"});
    post_anon(entity(client, "x"), 1);
  }
  for (int i = 0; i < 20; ++i) {
    advance(6s);
    if (i == 15) {
      post_anon(first, stop_entities{});
      serve("b");
    }
    finish_hanging();
  }
  BOOST_TEST(failed->all.empty());
  kill("b");
  post_anon(entity(client, "x"), 1);
  serve("c");
  advance(35s);
  BOOST_TEST(record("x").state.value_or("") == "21");
}

// contract 409
BOOST_AUTO_TEST_CASE(what_no_repeat_can_mend_has_a_second_code) {
  auto client = serve("client", false);
  for (const auto& id : {order(600, 'x'), order{"\xff"}, order(1, '\0')})
    BOOST_TEST(also_of(call(client, id, 1).error) == ec::invalid_argument);
  BOOST_TEST(also_of(await(call(client, "x", 1)).error) == ec::none);
  options.shards = 8;
  serve("a");
  BOOST_TEST(also_of(await(call(client, "x", 1)).error) == ec::config_invalid);
  ask<entities_stopped>(client, stop_entities{stop_mode::now});
  BOOST_TEST(also_of(call(client, "x", 1).error) == ec::cancelled);
}

// contract 410
BOOST_AUTO_TEST_CASE(a_caller_reports_a_holder_that_fails_its_requests) {
  options.shards = 1;
  auto client = serve("client", false);
  options.shards = 2;
  auto wrong = serve("a");
  await(call(client, "x", 1));
  BOOST_TEST(failed->all.at(0) == "n#0 not_delivered");
  auto got = fleet::decode_trouble_report(
    row_of("leasehold.entity/n#trouble/0").value().state.value_or(""));
  BOOST_TEST(got.number == row_of("n#0").value().number);
  BOOST_TEST(got.problem.find("has 2 shards") != order::npos);
  ask<entities_stopped>(wrong, stop_entities{});
  options.shards = 1;
  serve("b");
  value(client, "x", 1);
  BOOST_TEST(rows("#trouble") == 0u);
}

// contract 358
BOOST_AUTO_TEST_CASE(the_entity_that_has_been_idle_longest_makes_room) {
  options.max_active = 3;
  auto home = serve("a");
  for (const auto* id : {"x", "y", "z", "x", "new"})
    value(home, id, 1);
  BOOST_TEST(record("y").exit == exit_mode::finished);
  for (const auto* id : {"x", "z", "new"})
    call(home, id, order{"hang"});
  BOOST_TEST(starts == 4);
  BOOST_TEST(says(call(home, "y", 1), ec::not_delivered, "max_active"));
  BOOST_TEST(rows("#trouble") == 1u);
}

// contract 361
BOOST_AUTO_TEST_CASE(a_crash_costs_no_reads_of_entities) {
  using backend::operation;
  auto put = [&](const std::string& work_id) {
    data.execute(std::vector{operation::acquire(work_id, "earlier", 1s)});
    return fleet::token_of_row(row_of(work_id).value());
  };
  constexpr std::size_t idle = 10'000;
  for (std::size_t i = 0; i < idle; ++i)
    data.execute(std::vector{operation::release(
      put(fleet::entity_work_id("n", "idle" + std::to_string(i))),
      exit_mode::finished)});
  options.shards = 1;
  auto home = serve("a");
  advance(10s);
  for (int i = 0; i < 600; ++i)
    post_anon(entity(home, std::to_string(i)), 1);
  advance(100ms);
  kill("a");
  script->rows_listed = 0;
  serve("b");
  advance(40s);
  BOOST_TEST(script->rows_listed < idle / 5);
  BOOST_TEST(row_of("n#0").value().holder_id == "b");
  BOOST_TEST(rows("#") == 0u);
}

// contract 411
BOOST_AUTO_TEST_CASE(a_singleton_is_back_soon_after_each_exception) {
  next.work = reachable(counters());
  next.failures.max_backoff = 5min;
  join("a");
  join("b");
  auto only = track(*reach(sys, node("client"), "w"));
  for (int i = 0; i < 8; ++i) {
    auto& got = await(call(only, order{"throw"}));
    BOOST_TEST(says(got, ec::unknown_outcome, "threw"));
    BOOST_TEST((got.took < 3s));
  }
  BOOST_TEST(value(only, 1) == 1);
  leave("a");
  leave("b");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace entities_test
