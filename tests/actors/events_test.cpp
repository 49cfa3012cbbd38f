// SPDX-License-Identifier: Apache-2.0
#include "leasehold/event_stream.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/vacuum.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <deque>

namespace events_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// A copy of an event_view.
struct event {
  event_kind kind;
  std::string work_id;
  token tok;
  prior found;
  ec code;
  std::string detail;
  duration took;
  exit_mode exit;
  std::uint64_t state_bytes;
  int attempt;
  duration window_left;
  duration span;
  std::string operation;
  bool include_expired;
  std::uint64_t deleted;
};

/// The events of each source, in order of arrival.
struct heard {
  void add(const event_view& x) {
    auto& to = x.kind == event_kind::sweep          ? sweeps
               : x.kind < event_kind::slot_acquired ? leases
                                                    : slots;
    to.push_back({x.kind, std::string{x.work_id}, x.tok, x.found, x.result.code,
                  std::string{x.result.detail}, x.result.took, x.exit,
                  x.state_bytes, x.attempt, x.window_left, x.span,
                  std::string{x.operation}, x.include_expired, x.deleted});
    details += x.result.detail;
  }

  std::vector<event> leases;
  std::vector<event> slots;
  std::vector<event> sweeps;
  std::string details;
};

bool has_kinds(const std::vector<event>& all,
               const std::vector<event_kind>& kinds) {
  return std::ranges::equal(all, kinds, {}, &event::kind);
}

struct fixture : test::lease_world {
  using kind = event_kind;

  std::shared_ptr<heard> log = std::make_shared<heard>();
  event_stream_ptr events
    = stream_events_to({[to = log](const event_view& x) { to->add(x); }});
  lease_actor a = heard_node("node-a");

  lease_actor heard_node(std::string holder) {
    auto options = options_for(std::move(holder));
    options.observer = events;
    return spawn_lease(options);
  }

  /// Runs a pool of one work ID whose work ends at once with these results,
  /// and then does not end any more.
  pool_actor run_pool_with(std::deque<work_result> results) {
    auto left = std::make_shared<std::deque<work_result>>(std::move(results));
    pool_options options;
    options.lease = a;
    options.work_ids = {"w"};
    options.observer = events;
    options.random = seeded_random(1);
    options.work = [this, left](caf::actor_system&, assignment job) {
      return caf::actor{
        spawn_fn([left, job](caf::event_based_actor* me) -> caf::behavior {
          end_with(me, job.hold);
          if (!left->empty()) {
            auto result = std::move(left->front());
            left->pop_front();
            finish(me, job, std::move(result));
          }
          return {[](int) {}};
        })};
    };
    auto pool = track(*spawn_pool(sys, options));
    post(self, run_pool{}).send(pool);
    run();
    return pool;
  }
};

BOOST_FIXTURE_TEST_SUITE(events_suite, fixture)

// contract 204, 205, 207
BOOST_AUTO_TEST_CASE(each_operation_of_a_lease_is_an_event_in_order) {
  auto before = acquire(node("node-b"), "w");
  (void)acquire_error(a, "w");
  auto old = internal::token_access::make("w", "node-b", before.tok.number(),
                                          before.tok.expires_us());
  auto op = backend::operation::checkpoint(old, 30s, "hunter2");
  data.execute({&op, 1});
  op = backend::operation::release(old, exit_mode::abandoned);
  data.execute({&op, 1});
  auto got = acquire(a, "w");
  ask<confirmation>(a, checkpoint_request{got.tok, "hunter22"});
  ask<prior>(a, read_request{got.tok});
  ask<confirmation>(a, renew_request{got.tok});
  ask<confirmation>(a, release_request{got.tok, exit_mode::finished});
  ask<confirmation>(a, forget_request{got.tok});
  (void)ask_error<prior>(a, read_request{got.tok});
  BOOST_TEST_REQUIRE(
    has_kinds(log->leases, {kind::acquire, kind::acquire, kind::checkpoint,
                            kind::read_checkpoint, kind::renew, kind::release,
                            kind::forget, kind::read_checkpoint}));
  auto& noted = log->leases;
  for (auto& x : noted)
    BOOST_TEST(x.work_id == "w");
  BOOST_TEST(noted[0].tok.empty());
  BOOST_TEST((noted[0].code == ec::lease_held));
  for (std::size_t i = 1; i < 7; ++i) {
    BOOST_TEST((noted[i].tok == got.tok));
    BOOST_TEST((noted[i].code == ec::none));
  }
  BOOST_TEST((noted[1].found.state == "hunter2"));
  BOOST_TEST((noted[1].found.exit == exit_mode::abandoned));
  BOOST_TEST(noted[1].found.holder_id == "node-b");
  BOOST_TEST(noted[2].state_bytes == 8u);
  BOOST_TEST((noted[3].found.state == "hunter22"));
  BOOST_TEST((noted[3].found.exit == exit_mode::abandoned));
  BOOST_TEST(noted[3].found.holder_id == "node-b");
  BOOST_TEST(noted[4].attempt == 1);
  BOOST_TEST((noted[4].window_left == 30s));
  BOOST_TEST((noted[5].exit == exit_mode::finished));
  // A read that failed has nothing to tell.
  BOOST_TEST((noted[7].code == ec::fenced));
  BOOST_TEST(!noted[7].found.state);
  BOOST_TEST((noted[7].found.exit == exit_mode::none));
  BOOST_TEST(noted[7].found.holder_id == "");
  BOOST_TEST(log->details.find("hunter2") == std::string::npos);
}

// contract 206, 208
BOOST_AUTO_TEST_CASE(a_duration_is_that_of_one_call_not_of_the_wait) {
  auto held = acquire(node("node-b"), "w");
  spawn_fn([this](caf::event_based_actor* me) {
    acquire_request request;
    request.work_id = "w";
    request.wait = true;
    post(me, request)
      .request(a, 1h)
      .then([](const grant&) {}, [](const caf::error&) {});
    return caf::behavior{[](int) {}};
  });
  run();
  advance(4s);
  script->during = [this] { set_time(base::now() + 70ms); };
  advance(2s);
  BOOST_TEST_REQUIRE(log->leases.size() == 4u);
  for (std::size_t i = 0; i < 3; ++i)
    BOOST_TEST((log->leases[i].took == 0s));
  BOOST_TEST((log->leases[3].took == 70ms));
}

// contract 205, 209
BOOST_AUTO_TEST_CASE(a_loss_is_told_directly_after_what_found_it) {
  auto got = acquire(a, "w");
  steal("w");
  advance(15s);
  BOOST_TEST_REQUIRE(has_kinds(
    log->leases, {kind::acquire, kind::renew, kind::fenced, kind::lost}));
  auto& fenced = log->leases[2];
  BOOST_TEST((fenced.tok == got.tok));
  BOOST_TEST(fenced.operation == "Renew");
  auto& lost = log->leases[3];
  BOOST_TEST((lost.tok == got.tok));
  BOOST_TEST((lost.code == ec::fenced));
  BOOST_TEST((lost.span == 15s));
}

// contract 214, 215
BOOST_AUTO_TEST_CASE(each_turn_of_a_slot_is_an_event_in_order) {
  run_pool_with({failed("no disk", "hunter2"), succeeded(), retired()});
  advance(10s);
  BOOST_TEST_REQUIRE(has_kinds(
    log->slots, {kind::slot_acquired, kind::slot_released, kind::slot_backoff,
                 kind::slot_acquired, kind::slot_released, kind::slot_acquired,
                 kind::slot_released, kind::slot_retired}));
  auto& noted = log->slots;
  for (auto& x : noted)
    BOOST_TEST(x.work_id == "w");
  BOOST_TEST((noted[1].exit == exit_mode::abandoned));
  BOOST_TEST((noted[2].code == ec::work_failed));
  BOOST_TEST(noted[2].detail == "no disk");
  BOOST_TEST((noted[2].span == 1s));
  BOOST_TEST((noted[3].found.state == "hunter2"));
  BOOST_TEST((noted[3].found.exit == exit_mode::abandoned));
  BOOST_TEST(noted[3].found.holder_id == "node-a");
  BOOST_TEST(!noted[7].tok.empty());
  BOOST_TEST(log->details.find("hunter2") == std::string::npos);
}

// contract 214
BOOST_AUTO_TEST_CASE(a_slot_tells_of_its_losses_and_of_its_end) {
  run_pool_with({});
  steal("w");
  advance(15s);
  BOOST_TEST_REQUIRE(
    has_kinds(log->slots, {kind::slot_acquired, kind::slot_lost}));
  BOOST_TEST((log->slots[1].code == ec::fenced));
  BOOST_TEST((log->slots[1].tok == log->slots[0].tok));
}

// contract 214
BOOST_AUTO_TEST_CASE(a_slot_tells_what_it_died_of) {
  run_pool_with({failed_for_good("bad input")});
  BOOST_TEST_REQUIRE(
    has_kinds(log->slots, {kind::slot_acquired, kind::slot_released,
                           kind::slot_gave_up, kind::slot_dead}));
  BOOST_TEST((log->slots[3].code == ec::work_permanent));
  BOOST_TEST(log->slots[3].detail == "bad input");
}

// contract 213
BOOST_AUTO_TEST_CASE(each_sweep_is_an_event) {
  auto got = acquire(a, "w");
  ask<confirmation>(a, release_request{got.tok, exit_mode::retired});
  advance(2h);
  vacuum_options options;
  options.store = store;
  options.retention = 1h;
  options.include_expired = true;
  options.observer = events;
  auto aut = track(*spawn_vacuum(sys, options));
  ask<swept>(aut, sweep_now{});
  BOOST_TEST_REQUIRE(log->sweeps.size() == 1u);
  auto& noted = log->sweeps[0];
  BOOST_TEST((noted.code == ec::none));
  BOOST_TEST((noted.span == 1h));
  BOOST_TEST(noted.include_expired);
  BOOST_TEST(noted.deleted == 1u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace events_test
