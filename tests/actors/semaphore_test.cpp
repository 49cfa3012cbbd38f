// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/reporter.hpp"

#include "support/fleet_world.hpp"

namespace semaphore_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::fleet_world {
  auto contend(const lease_actor& lease, duration timeout = {}) {
    return call<grant>(
      lease,
      acquire_request{.work_id = "db",
                      .wait = true,
                      .timeout = timeout,
                      .ticket = 7,
                      .places = 2,
                      .repeats = internal::acquire_repeats::once_waiting});
  }

  auto crowd(const lease_actor& lease, std::size_t count) {
    std::vector<std::shared_ptr<answer<grant>>> calls(count);
    for (auto& x : calls)
      x = contend(lease);
    return calls;
  }

  void release(const answer<grant>& got) {
    BOOST_TEST_REQUIRE(got.result.has_value());
    ask<confirmation>(a, release_request{got.result.value_or(grant{}).tok,
                                         exit_mode::finished});
  }

  std::size_t store_work() {
    return script->seen.size() + script->rows_listed;
  }

  std::size_t records() {
    return data.list({.prefix = "db#"}).rows.size()
           - data.list({.prefix = "db#share#"}).rows.size();
  }

  std::vector<std::string> at_work() {
    std::vector<std::string> result;
    for (auto& [holder, pool] : pools)
      std::ranges::copy(active(pool), std::back_inserter(result));
    return result;
  }
};

BOOST_FIXTURE_TEST_SUITE(semaphore_suite, fixture)

// contract 380
BOOST_AUTO_TEST_CASE(places_are_leases_and_go_to_waiters_in_order) {
  std::vector<std::shared_ptr<answer<grant>>> calls(6);
  for (auto& x : calls)
    x = contend(node("x"));
  for (std::size_t i = 0; i < 4; ++i) {
    BOOST_TEST(!calls[i + 2]->ended);
    auto tok = calls[i]->result.value_or(grant{}).tok;
    BOOST_TEST(tok.work_id() == (i % 2 == 0 ? "db#1" : "db#2"));
    ask<confirmation>(a, release_request{tok, exit_mode::finished});
    // The place is free, but reserved for the next waiter.
    BOOST_TEST(code_of(ask_error<grant>(
                 a, acquire_request{.work_id = "db", .places = 2}))
               == ec::lease_held);
    advance(1s);
  }
  BOOST_TEST(records() == 2u);
}

// contract 380
BOOST_AUTO_TEST_CASE(a_waiter_that_goes_away_leaves_the_queue) {
  auto first = contend(a);
  auto second = contend(a);
  auto doomed = node("doomed");
  auto crashed = contend(doomed);
  auto cancelled = contend(a);
  auto impatient = contend(node("b"), 2s);
  auto last = contend(node("c"));
  caf::anon_send_exit(doomed, caf::exit_reason::kill);
  post_anon(a, cancel_acquire{7});
  advance(2s);
  BOOST_TEST(code_of(crashed->failed) == ec::cancelled);
  BOOST_TEST(code_of(cancelled->failed) == ec::cancelled);
  BOOST_TEST(code_of(impatient->failed) == ec::deadline_exceeded);
  ask<confirmation>(a, release_request{first->result.value_or(grant{}).tok,
                                       exit_mode::finished});
  advance(4s);
  BOOST_TEST(last->result.has_value());
  BOOST_TEST(records() == 2u);
  BOOST_TEST(code_of(ask_error<grant>(
               a, acquire_request{.work_id = "db", .places = 1001}))
             == ec::invalid_argument);
}

// contract 463
BOOST_AUTO_TEST_CASE(a_turn_costs_the_same_in_a_crowd) {
  auto cost_of_turns = [this](std::size_t count) {
    auto calls = crowd(a, count);
    BOOST_TEST(records() == 4u);
    auto before = store_work();
    std::size_t cost = 0;
    for (std::size_t i = 0; i < count; ++i) {
      BOOST_TEST((i + 2 >= count || !calls[i + 2]->ended));
      release(*calls[i]);
      if (i == 4)
        cost = store_work() - before;
    }
    BOOST_TEST(records() == 2u);
    return cost;
  };
  BOOST_TEST(cost_of_turns(1000) == cost_of_turns(10));
}

// contract 380, 463
BOOST_AUTO_TEST_CASE(a_waiter_arrives_when_its_record_is_written) {
  auto calls = crowd(a, 6);
  auto stranger = contend(node("b"));
  for (std::size_t i = 0; i < 3; ++i) {
    BOOST_TEST(!stranger->ended);
    release(*calls[i]);
    advance(200ms);
  }
  BOOST_TEST(stranger->result.has_value());
  BOOST_TEST(!calls[4]->ended);
}

// contract 463
BOOST_AUTO_TEST_CASE(newcomers_try_different_places) {
  for (int i = 0; i < 50; ++i)
    post_anon(a, acquire_request{.work_id = "db", .wait = true, .places = 50});
  run();
  BOOST_TEST(records() == 50u);
  // Two are for the name and the beacon.
  BOOST_TEST(script->count(backend::op_kind::acquire) == 52u);
}

BOOST_AUTO_TEST_CASE(a_place_that_only_looks_free_is_passed_over) {
  refuse(ec::lease_held, ec::none,
         [](auto& op) { return op.work_id == "db#1"; });
  auto got = contend(a);
  advance(1s);
  BOOST_TEST(got->result.value_or(grant{}).tok.work_id() == "db#2");
}

// contract 463
BOOST_AUTO_TEST_CASE(a_release_wakes_only_its_own_waiters) {
  crowd(a, 3);
  auto before = store_work();
  script->tell_freed(std::vector<std::string>{"d", "d#1", "db2#1", "db#1#1"});
  run();
  BOOST_TEST(store_work() == before);
  script->tell_freed(std::vector<std::string>{"db#1"});
  run();
  BOOST_TEST(store_work() > before);
}

// contract 385
BOOST_AUTO_TEST_CASE(a_crowd_keeps_its_order_through_an_outage) {
  auto calls = crowd(a, 8);
  auto impatient = contend(a, 2s);
  script->refuse = script->refuse_lists = ec::unavailable;
  advance(10s);
  BOOST_TEST(code_of(impatient->failed) == ec::unavailable);
  // Another process deletes the records that have lapsed.
  script->refuse = script->refuse_lists = ec::none;
  ask_error<grant>(node("b"), acquire_request{.work_id = "db", .places = 2});
  BOOST_TEST(records() == 2u);
  advance(1s);
  BOOST_TEST(records() == 4u);
  for (auto& x : calls)
    release(*x);
}

// contract 385
BOOST_AUTO_TEST_CASE(a_crowd_gives_up_together_if_only_writes_fail) {
  auto calls = crowd(a, 12);
  script->refuse = ec::unavailable;
  advance(29s);
  BOOST_TEST(!calls[2]->ended);
  advance(5s);
  BOOST_TEST(code_of(calls.back()->failed) == ec::unavailable);
}

BOOST_AUTO_TEST_CASE(an_attempt_in_doubt_holds_up_no_other_call) {
  refuse(ec::unknown_outcome, ec::none,
         [](auto& op) { return op.work_id == "db#1"; });
  auto calls = crowd(a, 2);
  BOOST_TEST(calls[1]->result.has_value());
  auto impatient = contend(a, 100ms);
  advance(100ms);
  BOOST_TEST(code_of(impatient->failed) == ec::deadline_exceeded);
  BOOST_TEST(!calls[0]->ended);
}

BOOST_AUTO_TEST_CASE(the_shortest_poll_at_the_front_applies) {
  auto calls = crowd(a, 2);
  auto lease = node("b");
  acquire_request wanted{
    .work_id = "db", .wait = true, .poll = duration::max(), .places = 2};
  auto first = call<grant>(lease, wanted);
  wanted.poll = 1ms;
  call<grant>(lease, wanted);
  release(*calls[0]);
  advance(1ms);
  BOOST_TEST(first->result.has_value());
}

BOOST_AUTO_TEST_CASE(a_cancel_during_the_write_leaves_no_record) {
  crowd(a, 2);
  script->during = [this] { post_anon(a, cancel_acquire{7}); };
  BOOST_TEST(code_of(contend(a)->failed) == ec::cancelled);
  BOOST_TEST(records() == 2u);
}

// contract 381
BOOST_AUTO_TEST_CASE(a_fleet_runs_as_many_units_as_it_has_places) {
  use_units(7, fleet::share_mode::greedy);
  next.fleet.name = "db";
  next.fleet.places = 2;
  next.timing.rerun = 1h;
  for (const auto* holder : {"a", "b", "c"})
    join(holder);
  for (std::size_t left = 7; left > 0; --left) {
    advance(12s);
    for (auto& id : next.work_ids)
      BOOST_TEST(!internal::is_trouble(report_of(id).condition));
    auto units = at_work();
    BOOST_TEST_REQUIRE(units.size() == std::min<std::size_t>(left, 2));
    BOOST_TEST(jobs.at(units[0]).info.place.work_id().starts_with("db#"));
    tell(units[0], succeeded());
  }
  advance(5s);
  BOOST_TEST(starts == 7);
  for (auto& x : data.list({.prefix = "db#"}).rows)
    BOOST_TEST(x.exit == exit_mode::finished);
}

// contract 381
BOOST_AUTO_TEST_CASE(work_ends_with_its_place_and_a_stop_ends_the_wait) {
  next.fleet.semaphore = "db";
  next.fleet.places = 1;
  auto pool = make(next);
  auto running = run_it(pool);
  auto worker = watch(workers.at("w"));
  steal("db#1");
  advance(16s);
  BOOST_TEST(worker->reason.has_value());
  advance(1min);
  BOOST_TEST(starts == 1);
  post_anon(pool, stop_pool{});
  run();
  BOOST_TEST(running->ended);
  BOOST_TEST(records() == 1u);
}

BOOST_AUTO_TEST_CASE(a_pool_ends_after_the_release_of_its_place) {
  next.fleet.semaphore = "db";
  next.fleet.places = 1;
  auto pool = make(next);
  auto running = run_it(pool);
  post_anon(pool, stop_pool{stop_mode::drain});
  run();
  // The store answers the release of the unit, and nothing after it.
  script->during = [this] { *line_is_up = false; };
  tell("w", succeeded());
  BOOST_TEST(report_of("w").success_us() != 0);
  BOOST_TEST(!running->ended);
  advance(6s);
  BOOST_TEST(running->ended);
}

BOOST_AUTO_TEST_CASE(a_place_that_has_lapsed_is_no_trouble) {
  auto got = contend(a);
  caf::anon_send_exit(a, caf::exit_reason::kill);
  advance(1min);
  BOOST_TEST(report_of("db#1").runs.empty());
  BOOST_TEST(!internal::is_trouble(report_of("db#1").condition));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace semaphore_test
