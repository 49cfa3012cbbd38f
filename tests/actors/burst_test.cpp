// SPDX-License-Identifier: Apache-2.0
//
// More calls at once than a store can answer within its time limit.
#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/protocol/call_repeats.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <map>

namespace burst_test {

using namespace leasehold;
using namespace std::chrono_literals;
using backend::op_kind;

constexpr auto few = internal::flow_limit::least;

struct fixture : test::lease_world {
  lease_actor a = [this] {
    auto options = options_for("node-a");
    options.store_timeout = 1s;
    options.ttl = 1min;
    return spawn_lease(options);
  }();

  std::vector<grant> grants;
  std::map<ec, std::size_t> answers;

  ~fixture() override {
    end_all();
  }

  /// Makes each operation take `each`. Once a call to the store has lasted a
  /// second, its remaining operations fail.
  void slow_down(duration each) {
    script->filter
      = [this, each, call = 0, spent = duration{0}](auto&) mutable {
          if (std::exchange(call, script->calls) != script->calls)
            spent = {};
          backend::outcome got;
          if (spent >= 1s)
            got.code = ec::unavailable;
          else
            stall(each);
          spent += each;
          return got;
        };
  }

  /// Simulates a slow network: each state takes 100 ms to transfer, and a call
  /// fails after one second.
  void narrow_link() {
    script->after
      = [this, call = 0, spent = duration{0}](const backend::operation& op,
                                              backend::outcome& got) mutable {
          if (std::exchange(call, script->calls) != script->calls)
            spent = {};
          if (op.may_defer_state && got.previous.state)
            return got.defer_state(got.previous.state->size());
          if (!op.state && !got.previous.state)
            return;
          if ((spent += 100ms) <= 1s)
            return stall(100ms);
          got = {};
          got.code = ec::unknown_outcome;
        };
  }

  /// Leaves the units "w0", "w1", ... free, each with a large state.
  void store_states(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
      auto tok = acquire(a, "w" + std::to_string(i)).tok;
      ask<confirmation>(a, checkpoint_request{tok, large});
      ask<confirmation>(a, release_request{tok, exit_mode::finished});
    }
  }

  const std::string large = std::string(std::size_t{1} << 20, 'x');

  /// Sends all requests before the LEASE handles the first.
  template <class Make>
  void send_all(std::size_t count, Make make) {
    for (std::size_t i = 0; i < count; ++i)
      post(self, make(i)).send(a);
  }

  void send_acquires(std::size_t count, const std::string& prefix = "w") {
    send_all(count, [&](std::size_t i) {
      acquire_request request;
      request.work_id = prefix + std::to_string(i);
      return request;
    });
  }

  void collect() {
    run();
    while (self->has_next_message())
      self->receive(
        [this](grant& got) {
          ++answers[ec::none];
          grants.push_back(std::move(got));
        },
        [this](const confirmation&) { ++answers[ec::none]; },
        [this](const caf::error& why) { ++answers[code_of(why)]; });
  }
};

BOOST_FIXTURE_TEST_SUITE(burst_suite, fixture)

// contract 342
BOOST_AUTO_TEST_CASE(acquires_and_releases_wait_their_turn) {
  slow_down(500us);
  send_acquires(3 * few);
  collect();
  BOOST_TEST(answers[ec::none] == 3 * few);
  send_all(grants.size(), [this](auto i) {
    return release_request{grants[i].tok, exit_mode::finished};
  });
  collect();
  BOOST_TEST(answers[ec::none] == 6 * few);
}

BOOST_AUTO_TEST_CASE(renewals_that_are_due_together_wait_their_turn) {
  send_acquires(3 * few);
  collect();
  slow_down(500us);
  auto failures = 0;
  script->filter = [&, slow = script->filter](backend::operation& op) {
    auto got = slow(op);
    failures += got.ok() ? 0 : 1;
    return got;
  };
  advance(45s);
  BOOST_TEST(script->count(op_kind::renew) == 3 * few);
  BOOST_TEST(failures == 0);
  script->filter = nullptr;
}

// contract 461
BOOST_AUTO_TEST_CASE(a_renewal_that_is_tried_again_does_not_go_to_the_back) {
  acquire(a, "oldest");
  advance(100ms);
  send_acquires(4 * few);
  collect();
  slow_down(500us);
  script->seen.clear();
  script->filter = [first = script->calls + 1, this,
                    slow = script->filter](backend::operation& op) {
    auto got = slow(op);
    if (script->calls == first && op.work_id == "oldest")
      got.code = ec::unavailable;
    return got;
  };
  advance(45s);
  script->filter = nullptr;
  auto& ops = script->seen;
  BOOST_TEST_REQUIRE(ops.size() == 4 * few + 2);
  auto retry = std::ranges::find(ops.begin() + 1, ops.end(), "oldest",
                                 &backend::operation::work_id);
  BOOST_TEST(static_cast<std::size_t>(retry - ops.begin()) < 3 * few);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_does_not_wait_for_the_acquires_before_it) {
  auto got = acquire(a, "held");
  slow_down(500us);
  send_acquires(3 * few);
  post(self, checkpoint_request{got.tok, "state"}).send(a);
  collect();
  auto& ops = script->seen;
  auto place
    = std::ranges::find(ops, op_kind::checkpoint, &backend::operation::kind);
  BOOST_TEST(static_cast<std::size_t>(place - ops.begin()) <= few + 1);
}

BOOST_AUTO_TEST_CASE(an_acquire_stays_behind_the_release_before_it) {
  slow_down(300us);
  send_acquires(2 * few);
  collect();
  send_all(grants.size(), [this](auto i) {
    return release_request{grants[grants.size() - 1 - i].tok,
                           exit_mode::finished};
  });
  send_acquires(2 * few);
  collect();
  BOOST_TEST(answers[ec::none] == 6 * few);
}

// contract 343
BOOST_AUTO_TEST_CASE(nobody_waits_for_long_if_the_store_hangs) {
  *line_is_up = false;
  send_acquires(3 * few);
  advance(2s);
  collect();
  BOOST_TEST(answers[ec::unknown_outcome] == few);
  BOOST_TEST(answers[ec::unavailable] == 2 * few);
}

// contract 423
BOOST_AUTO_TEST_CASE(grants_stay_held_while_their_large_states_take_turns) {
  store_states(40);
  narrow_link();
  send_all(40, [](auto i) {
    acquire_request request;
    request.work_id = "w" + std::to_string(i);
    request.ttl = 2s;
    return request;
  });
  advance(10s);
  collect();
  BOOST_TEST(answers[ec::none] == 40u);
  for (auto& x : grants)
    BOOST_TEST((x.found.state == large && x.found.exit == exit_mode::finished));
}

BOOST_AUTO_TEST_CASE(a_grant_whose_caller_gives_up_needs_no_state) {
  store_states(20);
  narrow_link();
  send_all(20, [](auto i) {
    acquire_request request;
    request.work_id = "w" + std::to_string(i);
    // An attempt in flight gets a second more.
    request.timeout = 1ms;
    return request;
  });
  advance(10s);
  collect();
  BOOST_TEST(answers[ec::none] + answers[ec::deadline_exceeded] == 20u);
  BOOST_TEST(script->count(op_kind::read) < 14u);
  BOOST_TEST((row_of("w19")->exit == exit_mode::finished));
}

BOOST_AUTO_TEST_CASE(a_stop_is_confirmed_when_grants_without_state_are_back) {
  store_states(20);
  narrow_link();
  std::size_t releases = 0;
  script->filter = [&](backend::operation& op) {
    backend::outcome got;
    if (op.kind == op_kind::read)
      post(self, cancel_acquire{7, true}).send(a);
    // The first attempt at each release fails.
    if (op.kind == op_kind::release && !op.is_repeat && ++releases > 0)
      got.code = ec::unknown_outcome;
    return got;
  };
  send_all(20, [](auto i) {
    acquire_request request;
    request.work_id = "w" + std::to_string(i);
    request.ticket = 7;
    return request;
  });
  collect();
  BOOST_TEST(answers[ec::cancelled] == 0u);
  advance(5s);
  collect();
  script->filter = nullptr;
  BOOST_TEST(answers[ec::cancelled] == releases);
  BOOST_TEST(answers[ec::none] + releases == 20u);
  BOOST_TEST((row_of("w19")->exit == exit_mode::finished));
}

// contract 342, 423
BOOST_AUTO_TEST_CASE(a_release_waits_for_its_own_large_state_and_no_other) {
  auto other = acquire(a, "other");
  send_acquires(20);
  collect();
  narrow_link();
  script->seen.clear();
  for (auto& x : grants) {
    post(self, checkpoint_request{x.tok, large}).send(a);
    post(self, release_request{x.tok, exit_mode::finished}).send(a);
  }
  post(self, release_request{other.tok, exit_mode::finished}).send(a);
  collect();
  BOOST_TEST(answers[ec::none] == 20u + 41u);
  auto& ops = script->seen;
  auto place = std::ranges::find(ops, "other", &backend::operation::work_id)
               - ops.begin();
  BOOST_TEST(place < 3);
}

// contract 423
BOOST_AUTO_TEST_CASE(a_last_state_keeps_its_lease_while_it_waits) {
  send_all(40, [](auto i) {
    acquire_request request;
    request.work_id = "w" + std::to_string(i);
    request.ttl = 2s;
    return request;
  });
  collect();
  narrow_link();
  for (auto& x : grants) {
    auto repeats = internal::make_repeats();
    repeats->ends_run = true;
    post(self, stop_request{x.tok}).send(a);
    post(self, checkpoint_request{x.tok, large, repeats}).send(a);
  }
  auto lapsed = 0;
  script->filter = [&](backend::operation& op) {
    lapsed += op.state && row_of(op.work_id)->expires_us < store_now() ? 1 : 0;
    return backend::outcome{};
  };
  collect();
  script->filter = nullptr;
  BOOST_TEST(answers[ec::none] == 80u);
  BOOST_TEST(lapsed == 0);
}

// contract 112, 423
BOOST_AUTO_TEST_CASE(a_waiting_state_has_one_renewer_for_at_most_one_ttl) {
  enum { managed, unmanaged, stopped, stopped_later, holder_ends };

  for (auto kind : {managed, unmanaged, stopped, stopped_later, holder_ends}) {
    BOOST_TEST_INFO_SCOPE("kind " << static_cast<int>(kind));
    post(self, acquire_request{.work_id = "w", .managed = kind != unmanaged})
      .send(a);
    collect();
    auto tok = grants.back().tok;
    script->seen.clear();
    script->filter = [](backend::operation& op) {
      backend::outcome got;
      got.code = op.state ? ec::unavailable : ec::none;
      return got;
    };
    auto repeats = internal::make_repeats();
    repeats->ends_run = kind == stopped || kind == holder_ends;
    if (repeats->ends_run)
      post_anon(a, stop_request{tok});
    post(self, checkpoint_request{tok, large.substr(0, 100'000), repeats})
      .send(a);
    advance(10s);
    if (kind == stopped_later)
      post_anon(a, stop_request{tok});
    if (kind == holder_ends)
      caf::anon_send_exit(a, caf::exit_reason::user_shutdown);
    advance(45s);
    BOOST_TEST(script->count(op_kind::renew) == 1u);
    if (kind == managed)
      post_anon(a, stop_request{tok});
    advance(90s);
    BOOST_TEST(row_of("w")->expires_us < store_now());
  }
}

// contract 424
BOOST_AUTO_TEST_CASE(after_a_failure_it_asks_for_less_and_then_for_more) {
  internal::flow_limit flow{1s};
  auto admitted = [&] {
    std::size_t count = 0;
    while (flow.admits(count))
      ++count;
    return count;
  };
  for (auto next : {few / 4, few / 16, few / 64, few / 64}) {
    flow.end(flow.begin(admitted()), 1s, true);
    BOOST_TEST(admitted() == next);
  }
  flow.end(flow.begin(admitted()), 900ms, false);
  BOOST_TEST(admitted() == few / 64);
  BOOST_TEST(flow.admits(0, flow.load_of(default_max_state_bytes)));
  flow.end(flow.begin(admitted()), 1ms, false);
  BOOST_TEST(admitted() == few);
}

BOOST_AUTO_TEST_CASE(states_begin_with_few_bytes_and_follow_the_link) {
  using internal::flow_limit;
  auto flow = flow_limit::for_states(4s);
  auto one = flow_limit::load_of(100'000);
  BOOST_TEST(!flow.admits(one, one));
  flow.end(flow.begin(one), 10ms, false);
  BOOST_TEST(flow.admits(40 * one, one));
  flow.end(flow.begin(4 * one), 3s, false);
  BOOST_TEST(!flow.admits(one, one));
}

BOOST_AUTO_TEST_CASE(a_full_statement_leaves_without_the_calls_after_it) {
  send_acquires(2 * internal::statement_rows);
  collect();
  script->calls = 0;
  send_all(grants.size(),
           [this](auto i) { return renew_request{grants[i].tok}; });
  collect();
  BOOST_TEST(script->calls == 2);
}

BOOST_AUTO_TEST_CASE(a_fast_store_gets_large_requests) {
  send_acquires(6 * few);
  collect();
  BOOST_TEST(script->calls == 2);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace burst_test
