// SPDX-License-Identifier: Apache-2.0
//
// What a wait does with the attempt that is on its way, and what it costs
// others.
#include "support/fleet_world.hpp"

namespace overtime_test {

using namespace leasehold;
using namespace std::chrono_literals;

using slow_line_actor
  = backend_actor::extend_with<actor_with<caf::result<void>(internal::wake)>>;

/// Passes requests on to a BACKEND, and delays its replies to acquires.
class slow_line : public slow_line_actor::base {
public:
  slow_line(caf::actor_config& cfg, backend_actor real, const duration* delay)
    : slow_line_actor::base(cfg), real_(std::move(real)), delay_(delay) {
    // nop
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](store_request& x) -> caf::result<store_reply> {
        if (x.ops.front().kind != backend::op_kind::acquire)
          return post(this, std::move(x)).delegate(real_);
        auto promise = make_response_promise<store_reply>();
        post(this, std::move(x))
          .request(real_, caf::infinite)
          .then([this, promise](store_reply& got) {
            replies_.emplace_back(promise, std::move(got));
            post(this, internal::wake{})
              .delay(*delay_)
              .send(slow_line_actor{this});
          });
        return promise;
      },
      [this](list_request& x) -> caf::result<backend::listing> {
        return post(this, std::move(x)).delegate(real_);
      },
      [this](sweep_request& x) -> caf::result<backend::sweep_result> {
        return post(this, x).delegate(real_);
      },
      [this](const watch_freed& x) { post(this, x).send(real_); },
      [this](const internal::wake&) {
        replies_.front().first.deliver(replies_.front().second);
        replies_.pop_front();
      },
    };
  }

  void on_exit() override {
    real_ = nullptr;
    replies_.clear();
  }

private:
  backend_actor real_;
  const duration* delay_;
  std::list<std::pair<caf::typed_response_promise<store_reply>, store_reply>>
    replies_;
};

struct fixture : test::fleet_world {
  fixture() {
    auto near = std::exchange(store, spawn<slow_line>(store, &delay));
    far = node("far");
    store = near;
  }

  auto ask_for(std::uint32_t places, duration timeout = 100ms) {
    return call<grant>(
      far, acquire_request{.work_id = "w",
                           .wait = true,
                           .timeout = timeout,
                           .ticket = 7,
                           .places = places,
                           .repeats = internal::acquire_repeats::once_waiting});
  }

  auto await_releases() {
    return call<confirmation>(internal::releases_of(far),
                              internal::await_releases{});
  }

  void pass(duration time) {
    for (; time > 0s; time -= 50ms)
      advance(50ms);
  }

  bool has_records() {
    return !data.list({.prefix = "w"}).rows.empty();
  }

  lease_actor far;
  duration delay{0};
};

BOOST_FIXTURE_TEST_SUITE(overtime_suite, fixture)

// contract 22, 32, 298
BOOST_AUTO_TEST_CASE(an_attempt_in_flight_decides_within_a_second) {
  for (auto places : {0u, 1u}) {
    // A place takes its name first.
    delay = places == 0 ? 1s : 500ms;
    auto got = ask_for(places);
    pass(1s);
    BOOST_TEST_REQUIRE(got->result.has_value());
    ask<confirmation>(far, forget_request{got->result.value_or(grant{}).tok});
  }
}

// contract 32
BOOST_AUTO_TEST_CASE(a_refusal_after_the_timeout_ends_the_wait) {
  acquire(a, "w");
  delay = 500ms;
  auto got = ask_for(0);
  pass(500ms);
  BOOST_TEST(code_of(got->failed) == ec::deadline_exceeded);
  BOOST_TEST(await_releases()->ended);
}

// contract 22, 495
BOOST_AUTO_TEST_CASE(a_later_grant_is_given_back_before_the_exit) {
  delay = 1500ms;
  for (auto places : {0u, 1u}) {
    auto got = ask_for(places);
    pass(1100ms);
    BOOST_TEST(code_of(got->failed) == ec::deadline_exceeded);
    auto exit = await_releases();
    pass(300ms);
    BOOST_TEST((has_records() && !exit->ended));
    pass(200ms);
    BOOST_TEST((!has_records() && exit->ended));
  }
}

// contract 495
BOOST_AUTO_TEST_CASE(so_is_a_grant_whose_reply_was_lost) {
  script->lose_replies = true;
  auto got = ask_for(0);
  pass(100ms);
  BOOST_TEST(got->ended);
  auto exit = await_releases();
  BOOST_TEST((has_records() && !exit->ended));
  script->lose_replies = false;
  pass(1s);
  BOOST_TEST((!has_records() && exit->ended));
}

// contract 495
BOOST_AUTO_TEST_CASE(an_exit_waits_for_a_silent_store_only_one_timeout) {
  *line_is_up = false;
  auto got = ask_for(0);
  pass(1100ms);
  BOOST_TEST(got->ended);
  auto exit = await_releases();
  pass(5s + 50ms);
  BOOST_TEST(exit->ended);
}

BOOST_AUTO_TEST_CASE(a_cancellation_ends_the_overtime_at_once) {
  delay = 1s;
  auto got = ask_for(0);
  pass(200ms);
  post_anon(far, cancel_acquire{7});
  run();
  BOOST_TEST(code_of(got->failed) == ec::cancelled);
  pass(1s);
  BOOST_TEST(!has_records());
}

// contract 261
BOOST_AUTO_TEST_CASE(a_busy_store_is_not_taken_for_a_timeout) {
  script->refuse = script->refuse_lists = ec::deadline_exceeded;
  for (auto places : {0u, 1u}) {
    auto got = ask_for(places);
    pass(50ms);
    BOOST_TEST(code_of(got->failed) == ec::unavailable);
  }
}

// contract 496
BOOST_AUTO_TEST_CASE(only_a_refusal_subscribes_to_releases) {
  for (auto places : {0u, 1u})
    BOOST_TEST(
      call<grant>(a, acquire_request{.work_id = places == 0 ? "w" : "db",
                                     .wait = true,
                                     .places = places})
        ->result.has_value());
  BOOST_TEST(script->listeners == 0);
  call<grant>(a, acquire_request{.work_id = "w", .wait = true});
  BOOST_TEST(script->listeners == 1);
}

// contract 497
BOOST_AUTO_TEST_CASE(a_place_that_refuses_counts_as_taken_until_the_next_poll) {
  auto refusals = 0;
  script->filter = [&](backend::operation& op) {
    backend::outcome got;
    if (op.kind == backend::op_kind::acquire && op.work_id == "w#1") {
      got.code = ec::lease_held;
      ++refusals;
    }
    return got;
  };
  auto take = [this](bool wait) {
    auto got = call<grant>(
      a, acquire_request{.work_id = "w", .wait = wait, .places = 2});
    for (int i = 0; i < 100; ++i)
      advance(10ms);
    return got;
  };
  BOOST_TEST(take(true)->result.has_value());
  BOOST_TEST(code_of(take(false)->failed) == ec::lease_held);
  auto waiter = take(true);
  BOOST_TEST(refusals < 30);
  script->filter = nullptr;
  pass(2s);
  BOOST_TEST(waiter->result.has_value());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace overtime_test
