// SPDX-License-Identifier: Apache-2.0
//
// The order in which work, leases, membership and actors end.
#include "leasehold/entities.hpp"
#include "leasehold/fleet/view_reading.hpp"

#include "support/fleet_world.hpp"

namespace stop_order_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::fleet_world {
  fixture() {
    on_stop = [](test::puppet*) {};
  }

  std::vector<fleet::member> members() {
    return fleet::to_view(data.list(fleet::view_query())).members;
  }

  backend::row row() {
    return row_of("w").value_or(backend::row{});
  }

  template <class Handle>
  void check_exit_waits_for_the_release(const Handle& whom) {
    auto down = watch(whom);
    caf::anon_send_exit(whom, caf::exit_reason::user_shutdown);
    advance(2s);
    BOOST_TEST(jobs["w"].control->stop_requested());
    script->refuse = ec::unavailable;
    tell("w", completed("last"));
    advance(8s);
    BOOST_TEST(!down->reason);
    BOOST_TEST(members().size() == pools.size());
    script->refuse = ec::none;
    BOOST_TEST(run_until([&] { return down->reason.has_value(); }, 1s));
    BOOST_TEST((down->reason == caf::error{caf::exit_reason::user_shutdown}));
    BOOST_TEST(row().state.value_or("") == "last");
    BOOST_TEST((row().exit == exit_mode::finished));
    BOOST_TEST(members().empty());
  }
};

/// A worker that takes a step every 100 ms, and ignores requests to stop.
caf::behavior never_stop(caf::event_based_actor* self, const assignment&,
                         int* steps) {
  post(self, 0).send(caf::actor{self});
  return exit_aware(
    self, [](const caf::exit_msg&) {},
    [=](int) { post(self, ++*steps).delay(100ms).send(caf::actor{self}); });
}

caf::behavior tell_holder(const assignment& job) {
  return {[name = job.tok.holder_id()](int) { return name; }};
}

BOOST_FIXTURE_TEST_SUITE(stop_order_suite, fixture)

// contract 387
BOOST_AUTO_TEST_CASE(a_pool_is_down_after_its_releases_and_its_membership) {
  join("b");
  check_exit_waits_for_the_release(pools["b"]);
}

// contract 139
BOOST_AUTO_TEST_CASE(a_membership_adds_nothing_to_the_cleanup_time) {
  next.lease = node("b");
  next.timing.cleanup = 7s;
  auto pool = make(next);
  auto out = run_it(pool);
  advance(2s);
  *line_is_up = false;
  post_anon(pool, stop_pool{});
  run();
  tell("w", succeeded("last"));
  advance(7s - 1ms);
  BOOST_TEST(!out->ended);
  advance(1ms);
  BOOST_TEST(out->ended);
}

// contract 387
BOOST_AUTO_TEST_CASE(a_runner_is_down_after_its_releases) {
  auto runner = runner_of("b");
  call<run_result>(runner, run_work{"w"});
  check_exit_waits_for_the_release(runner);
}

// contract 388
BOOST_AUTO_TEST_CASE(nothing_begins_after_the_grace_and_the_run_is_stopped) {
  auto steps = 0;
  auto work = worker_from(never_stop, &steps);
  for (auto& each : {work, reachable(work)}) {
    next.work = each;
    next.timing.grace = 1050ms;
    join("b");
    steps = 0;
    leave("b");
    advance(1050ms);
    BOOST_TEST((row().exit == exit_mode::abandoned));
    advance(1min);
    BOOST_TEST(steps == 10);
    auto last = report_of("w").runs.at(0);
    BOOST_TEST((last.ending == run_ending::stopped));
    BOOST_TEST(last.note.detail.ends_with("within its grace period"));
  }
}

BOOST_AUTO_TEST_CASE(a_singleton_whose_state_waits_for_the_store_is_released) {
  next.timing.grace = 1s;
  next.work = reachable(worker_from([](caf::event_based_actor* me,
                                       const assignment& job) {
    return caf::behavior{[=](int n) { return store_then(me, job, "last", n); }};
  }));
  join("b");
  script->refuse = ec::unavailable;
  auto out = call<int>(*reach(sys, a, "w"), 1);
  advance(1s);
  leave("b");
  advance(7s);
  script->refuse = ec::none;
  advance(3s);
  BOOST_TEST(out->result.has_value());
  BOOST_TEST((row().exit == exit_mode::abandoned));
}

// contract 317
BOOST_AUTO_TEST_CASE(a_stopping_pool_is_a_member_that_takes_nothing_new) {
  use_units(4, fleet::share_mode::even);
  next.timing.finish = 10min;
  join("b");
  join("c");
  advance(10s);
  post_anon(pools["b"], stop_pool{});
  advance(1min);
  BOOST_TEST_REQUIRE(members().size() == 2u);
  BOOST_TEST((members()[0].stopping && !members()[1].stopping));
  tell(active(pools["b"]).at(0), succeeded());
  advance(4s);
  BOOST_TEST(shares() == "1 3");
  tell(active(pools["b"]).at(0), succeeded());
  BOOST_TEST(members().size() == 1u);
}

// contract 389
BOOST_AUTO_TEST_CASE(handles_route_after_their_region_has_ended) {
  auto serve = [this](const lease_actor& lease) {
    return *spawn_entities(sys, {"n", lease, worker_from(tell_holder), 1});
  };
  auto here = serve(a);
  advance(5s);
  auto there = serve(node("b"));
  auto down = watch(here);
  post_anon(here, stop_entities{});
  advance(1s);
  BOOST_TEST(down->reason.has_value());
  auto out = call<std::string>(entity(here, "x"), 1);
  advance(2s);
  BOOST_TEST(out->result.value_or(render(out->failed)) == "b");
  caf::anon_send_exit(a, caf::exit_reason::user_shutdown);
  post_anon(there, stop_entities{});
  advance(2s);
  BOOST_TEST(
    (call<std::string>(entity(here, "x"), 1)->failed == ec::not_delivered));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace stop_order_test
