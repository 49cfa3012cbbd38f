// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock_actor.hpp"

#include "support/lease_world.hpp"

namespace lock_actor_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::lease_world {
  lease_actor a = spawn_lease(options_for("node-a"));
  lease_actor b = spawn_lease(options_for("node-b"));

  ~fixture() override {
    locks_.clear();
    callers_.clear();
    end_all();
  }

  lock_settings settings() {
    lock_settings result;
    result.expiration = 1min;
    result.random = seeded_random(++drawn_);
    return result;
  }

  lock_actor lock_on(const lease_actor& lease, std::string name,
                     lock_settings with) {
    auto got = spawn_lock(sys, lease, std::move(name), std::move(with));
    BOOST_TEST_REQUIRE(static_cast<bool>(got));
    // A LOCK that nobody refers to any more ends.
    locks_.push_back(*got);
    return track(*got);
  }

  lock_actor lock_on(const lease_actor& lease, std::string name = "l") {
    return lock_on(lease, std::move(name), settings());
  }

  caf::error problem_with(std::string name,
                          const std::function<void(lock_settings&)>& change) {
    auto with = settings();
    change(with);
    auto got = spawn_lock(sys, a, std::move(name), with);
    return got ? caf::error{} : got.error();
  }

  /// A call that may take time, and what became of it.
  template <class Answer>
  struct call {
    std::optional<Answer> got;
    caf::error failed;

    bool over() const {
      return got.has_value() || failed;
    }
  };

  template <class Answer, class Request>
  std::shared_ptr<call<Answer>> start(const lock_actor& to, Request request) {
    auto result = std::make_shared<call<Answer>>();
    auto caller = spawn_fn([result, to, request](caf::event_based_actor* me) {
      post(me, request)
        .request(to, caf::infinite)
        .then([result](Answer& x) { result->got = std::move(x); },
              [result](caf::error& err) { result->failed = std::move(err); });
      return caf::behavior{[](int) {}};
    });
    // Its end would give a lock back.
    callers_.push_back(caller);
    run();
    return result;
  }

  auto start_lock(const lock_actor& to, lock_request request = {}) {
    return start<lock_grant>(to, request);
  }

  auto start_unlock(const lock_actor& to) {
    return start<unlocked>(to, unlock_request{});
  }

  lock_view_ptr take(const lock_actor& to) {
    return ask<lock_grant>(to, lock_request{}).view;
  }

  caf::error refusal(const lock_actor& to, lock_request request = {}) {
    return ask_error<lock_grant>(to, request);
  }

  void give_back(const lock_actor& from) {
    ask<unlocked>(from, unlock_request{});
  }

private:
  std::uint64_t drawn_ = 100;
  std::vector<lock_actor> locks_;
  std::vector<caf::actor> callers_;
};

BOOST_FIXTURE_TEST_SUITE(lock_actor_suite, fixture)

// contract 249, 253, 255, 257
BOOST_AUTO_TEST_CASE(wrong_settings_make_no_lock) {
  auto wrong = {
    problem_with("", [](lock_settings&) {}),
    problem_with("a\nb\xff", [](lock_settings&) {}),
    problem_with("l", [](lock_settings& x) { x.expiration = 9999us; }),
    problem_with("l", [](lock_settings& x) { x.expiration = -1s; }),
    problem_with(
      "l",
      [](lock_settings& x) { x.expiration = internal::max_duration + 1us; }),
    problem_with("l", [](lock_settings& x) { x.renew = -1s; }),
    problem_with("l", [](lock_settings& x) { x.renew = 1min; }),
    problem_with("l", [](lock_settings& x) { x.acquire_timeout = -1s; }),
    problem_with("l", [](lock_settings& x) { x.release_timeout = 0s; }),
    problem_with("l", [](lock_settings& x) { x.poll = 0s; }),
  };
  for (auto& err : wrong)
    BOOST_TEST(matches(err, ec::config_invalid));
  BOOST_TEST(!problem_with("l", [](lock_settings& x) { x.expiration = 10ms; }));
  BOOST_TEST(
    matches(spawn_lock(sys, lease_actor{}, "l").error(), ec::config_invalid));
}

// contract 258
BOOST_AUTO_TEST_CASE(building_a_lock_asks_nobody) {
  lock_on(a);
  run();
  BOOST_TEST(script->calls == 0);
}

// contract 249, 250, 259, 269
BOOST_AUTO_TEST_CASE(a_lock_is_kept_alive_by_the_renewal_of_leases) {
  auto view = take(lock_on(a));
  BOOST_TEST(row_of("l")->expires_us == store_now() + duration{1min}.count());
  advance(20s);
  BOOST_TEST(script->count(backend::op_kind::renew) == 1u);
  advance(2h);
  BOOST_TEST(view->locked());
  BOOST_TEST((script->count(backend::op_kind::renew) >= 360u));
}

// contract 250
BOOST_AUTO_TEST_CASE(renewals_follow_the_expiration_of_their_own_lock) {
  auto with = settings();
  with.expiration = 3s;
  auto brief = take(lock_on(a, "brief", with));
  with.renew = 2s;
  auto later = take(lock_on(a, "later", with));
  advance(1s);
  BOOST_TEST(script->count(backend::op_kind::renew) == 1u);
  BOOST_TEST(script->seen.back().work_id == "brief");
  advance(1s);
  BOOST_TEST(script->count(backend::op_kind::renew) == 3u);
  BOOST_TEST((brief->locked() && later->locked()));
}

// contract 251
BOOST_AUTO_TEST_CASE(waits_without_limit_unless_told_otherwise) {
  auto first = lock_on(a);
  take(first);
  auto second = start_lock(lock_on(b));
  advance(3h);
  BOOST_TEST(!second->over());
  give_back(first);
  advance(1s);
  BOOST_TEST_REQUIRE(second->got.has_value());
  BOOST_TEST(second->got->view->locked());
}

// contract 260
BOOST_AUTO_TEST_CASE(gives_up_after_the_acquire_timeout) {
  take(lock_on(a));
  auto with = settings();
  with.acquire_timeout = 10s;
  auto second = start_lock(lock_on(b, "l", with));
  advance(10s - 1ms);
  BOOST_TEST(!second->over());
  advance(1ms);
  BOOST_TEST(matches(second->failed, ec::deadline_exceeded));
}

// contract 252
BOOST_AUTO_TEST_CASE(makes_one_attempt_if_it_may_not_wait) {
  take(lock_on(a));
  auto with = settings();
  with.no_wait = true;
  auto second = lock_on(b, "l", with);
  auto err = refusal(second);
  BOOST_TEST(matches(err, ec::locked));
  BOOST_TEST(detail_of(err).find("node-a") != std::string::npos);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 2u);
  // A single call may decide for itself, both ways.
  BOOST_TEST(matches(refusal(lock_on(b), {duration::zero()}), ec::locked));
  auto patient = start_lock(second, {1min});
  advance(1s);
  BOOST_TEST(!patient->over());
}

// contract 261
BOOST_AUTO_TEST_CASE(a_store_that_fails_is_no_contention) {
  script->refuse = ec::unavailable;
  auto lock = lock_on(a);
  BOOST_TEST((code_of(refusal(lock)) == ec::unavailable));
  script->refuse = ec::none;
  BOOST_TEST(take(lock)->locked());
}

// contract 262
BOOST_AUTO_TEST_CASE(locking_twice_is_refused_and_changes_nothing) {
  auto lock = lock_on(a);
  auto view = take(lock);
  auto calls = script->calls;
  BOOST_TEST(matches(refusal(lock), ec::already_locked));
  BOOST_TEST(view->locked());
  BOOST_TEST(script->calls == calls);
}

// contract 263
BOOST_AUTO_TEST_CASE(one_call_at_a_time_locks_or_releases) {
  auto first = lock_on(a);
  take(first);
  auto second = lock_on(b);
  auto waiting = start_lock(second);
  BOOST_TEST(matches(refusal(second), ec::busy));
  BOOST_TEST(!waiting->over());
  *line_is_up = false;
  auto releasing = start_unlock(first);
  BOOST_TEST(!releasing->over());
  BOOST_TEST(matches(refusal(first), ec::busy));
}

// contract 264, 272
BOOST_AUTO_TEST_CASE(a_release_ends_a_lock_that_waits) {
  take(lock_on(a));
  auto second = lock_on(b);
  auto waiting = start_lock(second);
  auto released = start_unlock(second);
  BOOST_TEST(matches(waiting->failed, ec::released));
  BOOST_TEST(released->got.has_value());
  BOOST_TEST(row_of("l")->holder_id == "node-a");
}

// contract 264, 272, 275
BOOST_AUTO_TEST_CASE(what_arrives_after_a_release_is_given_back) {
  auto lock = lock_on(a);
  // The release comes while the attempt is in the store.
  script->during = [&] { post_anon(lock, unlock_request{}); };
  auto locking = start_lock(lock);
  advance(1s);
  BOOST_TEST(matches(locking->failed, ec::released));
  BOOST_TEST((!row_of("l") || row_of("l")->exit != exit_mode::none));
  BOOST_TEST(take(lock_on(b))->locked());
}

BOOST_AUTO_TEST_CASE(waiting_may_be_cancelled_without_a_release) {
  take(lock_on(a));
  auto second = lock_on(b);
  auto waiting = start_lock(second);
  // Meant for another call.
  post_anon(second, cancel_lock{4711});
  run();
  BOOST_TEST(!waiting->over());
  post_anon(second, cancel_lock{});
  run();
  BOOST_TEST(matches(waiting->failed, ec::cancelled));
  auto again = start_lock(second);
  advance(1s);
  BOOST_TEST(!again->over());
}

BOOST_AUTO_TEST_CASE(polls_leave_no_timers_behind) {
  take(lock_on(a));
  auto waiting = start_lock(lock_on(b), {1h});
  advance(1h - 1s);
  // The limit, a poll or two, renewals: not one for each poll that was.
  BOOST_TEST(advance(2s) < 50u);
  BOOST_TEST(matches(waiting->failed, ec::deadline_exceeded));
}

// contract 266
BOOST_AUTO_TEST_CASE(two_locks_on_one_name_contend_also_in_one_process) {
  auto first = lock_on(a);
  auto second = lock_on(a);
  take(first);
  auto waiting = start_lock(second);
  BOOST_TEST(!waiting->over());
  give_back(first);
  // At once: nothing waits for a poll here.
  BOOST_TEST(waiting->got.has_value());
  BOOST_TEST(take(lock_on(a, "other"))->locked());
}

// contract 267, 268, 285
BOOST_AUTO_TEST_CASE(locks_again_after_release_and_loss_with_a_new_owner) {
  auto lock = lock_on(a);
  take(lock);
  auto number = row_of("l")->number;
  give_back(lock);
  BOOST_TEST(!row_of("l"));
  auto view = take(lock);
  BOOST_TEST(row_of("l")->number != number);
  steal("l");
  advance(20s);
  BOOST_TEST(!view->locked());
  auto again = start_lock(lock);
  advance(2h);
  BOOST_TEST_REQUIRE(again->got.has_value());
  BOOST_TEST(again->got->view->locked());
  BOOST_TEST(!view->locked());
}

// contract 270, 271
BOOST_AUTO_TEST_CASE(a_release_removes_the_record_and_may_be_repeated) {
  auto lock = lock_on(a);
  give_back(lock);
  BOOST_TEST(script->calls == 0);
  auto view = take(lock);
  give_back(lock);
  BOOST_TEST(!view->locked());
  BOOST_TEST(!row_of("l"));
  auto calls = script->calls;
  give_back(lock);
  give_back(lock);
  advance(5min);
  BOOST_TEST(script->calls == calls);
  BOOST_TEST(script->count(backend::op_kind::renew) == 0u);
}

// contract 271, 275, 279, 281
BOOST_AUTO_TEST_CASE(a_release_after_a_loss_leaves_the_next_owner_alone) {
  auto lock = lock_on(a);
  auto view = take(lock);
  steal("l");
  advance(20s);
  // Refused once, lost at once.
  BOOST_TEST(!view->locked());
  BOOST_TEST(matches(start_unlock(lock)->failed, ec::lost));
  BOOST_TEST(row_of("l")->holder_id == "thief");
}

// contract 275
BOOST_AUTO_TEST_CASE(
  a_release_that_comes_too_late_leaves_the_next_owner_alone) {
  auto lock = lock_on(a);
  take(lock);
  steal("l");
  BOOST_TEST(matches(start_unlock(lock)->failed, ec::lost));
  BOOST_TEST(row_of("l")->holder_id == "thief");
}

// contract 273, 274
BOOST_AUTO_TEST_CASE(a_release_that_failed_may_be_tried_again) {
  auto lock = lock_on(a);
  auto view = take(lock);
  script->refuse = ec::unavailable;
  error_delay = 5s;
  auto err = ask_error<unlocked>(lock, unlock_request{});
  BOOST_TEST((code_of(err) == ec::unavailable));
  BOOST_TEST(!view->locked());
  BOOST_TEST(row_of("l").has_value());
  script->refuse = ec::none;
  give_back(lock);
  BOOST_TEST(!row_of("l"));
}

// contract 253, 273, 274
BOOST_AUTO_TEST_CASE(a_release_ends_within_its_timeout) {
  auto lock = lock_on(a);
  auto view = take(lock);
  *line_is_up = false;
  auto releasing = start_unlock(lock);
  BOOST_TEST(!view->locked());
  advance(5s - 1ms);
  BOOST_TEST(!releasing->over());
  advance(1ms);
  BOOST_TEST(static_cast<bool>(releasing->failed));
  // Nothing keeps it alive: others get it when it expires.
  *line_is_up = true;
  auto next = start_lock(lock_on(b));
  advance(1min);
  BOOST_TEST(next->got.has_value());
}

// contract 267, 268
BOOST_AUTO_TEST_CASE(locks_again_after_a_release_that_failed) {
  auto lock = lock_on(a);
  take(lock);
  script->refuse = ec::unavailable;
  error_delay = 5s;
  ask_error<unlocked>(lock, unlock_request{});
  script->refuse = ec::none;
  auto again = start_lock(lock);
  advance(1s);
  BOOST_TEST_REQUIRE(again->got.has_value());
  advance(5min);
  BOOST_TEST(again->got->view->locked());
}

// contract 276, 277, 278, 282
BOOST_AUTO_TEST_CASE(locked_turns_false_at_the_deadline_by_itself) {
  auto view = take(lock_on(a));
  *line_is_up = false;
  auto window = 1min - (600ms + 10ms);
  advance(window - 1us);
  BOOST_TEST(view->locked());
  auto calls = script->calls;
  // Not even a timer has to fire.
  slept += 1us;
  BOOST_TEST(!view->locked());
  BOOST_TEST(script->calls == calls);
}

// contract 280
BOOST_AUTO_TEST_CASE(renewals_that_fail_are_tried_again_while_time_is_left) {
  auto view = take(lock_on(a));
  script->only = backend::op_kind::renew;
  script->refuse = ec::unavailable;
  advance(50s);
  BOOST_TEST(view->locked());
  BOOST_TEST((script->count(backend::op_kind::renew) > 5u));
  script->refuse = ec::none;
  advance(5min);
  BOOST_TEST(view->locked());
}

// contract 282
BOOST_AUTO_TEST_CASE(a_confirmation_after_the_end_brings_no_lock_back) {
  auto view = take(lock_on(a));
  script->only = backend::op_kind::renew;
  // While the renewal is in the store, the machine sleeps.
  script->during = [&] { slept += 2min; };
  advance(20s);
  BOOST_TEST(!view->locked());
  advance(1h);
  BOOST_TEST(!view->locked());
}

// contract 283, 284, 286
BOOST_AUTO_TEST_CASE(a_loss_is_a_down_message_and_a_release_is_none) {
  auto lock = lock_on(a);
  auto first = ask<lock_grant>(lock, lock_request{});
  auto down = watch(first.hold);
  give_back(lock);
  BOOST_TEST_REQUIRE(down->reason.has_value());
  BOOST_TEST(!*down->reason);
  auto second = ask<lock_grant>(lock, lock_request{});
  auto lost = watch(second.hold);
  steal("l");
  advance(20s);
  BOOST_TEST_REQUIRE(lost->reason.has_value());
  BOOST_TEST((code_of(*lost->reason) == ec::fenced));
  BOOST_TEST(!second.view->locked());
}

// contract 265, 284, 287
BOOST_AUTO_TEST_CASE(closing_ends_waits_and_releases) {
  auto held = lock_on(a);
  auto got = ask<lock_grant>(held, lock_request{});
  auto down = watch(got.hold);
  auto waiting = lock_on(b);
  auto waiter = start_lock(waiting);
  ask<unlocked>(waiting, close_lock{});
  BOOST_TEST(matches(waiter->failed, ec::closed));
  ask<unlocked>(held, close_lock{});
  BOOST_TEST(!row_of("l"));
  BOOST_TEST((down->reason && !*down->reason));
  BOOST_TEST(matches(refusal(held), ec::closed));
  // contract 288
  ask<unlocked>(held, close_lock{});
}

// contract 287
BOOST_AUTO_TEST_CASE(closing_may_end_waits_alone) {
  auto held = lock_on(a);
  auto view = take(held);
  auto waiting = lock_on(a);
  auto waiter = start_lock(waiting);
  for (auto& x : {held, waiting})
    ask<unlocked>(x, close_lock{false, true});
  BOOST_TEST(matches(waiter->failed, ec::closed));
  BOOST_TEST(view->locked());
  BOOST_TEST(matches(refusal(held), ec::closed));
  give_back(held);
  BOOST_TEST(!row_of("l"));
}

BOOST_AUTO_TEST_CASE(ends_when_it_has_released_if_it_is_told_so) {
  auto lock = lock_on(a);
  take(lock);
  auto down = watch(lock);
  ask<unlocked>(lock, close_lock{true});
  BOOST_TEST(down->reason.has_value());
  BOOST_TEST(!row_of("l"));
  auto unused = lock_on(a);
  auto gone = watch(unused);
  ask<unlocked>(unused, close_lock{true});
  BOOST_TEST(gone->reason.has_value());
}

BOOST_AUTO_TEST_CASE(a_lock_actor_that_ends_keeps_nothing_alive) {
  auto lock = lock_on(a);
  auto view = take(lock);
  auto waiting = lock_on(a);
  auto waiter = start_lock(waiting);
  self->send_exit(waiting, caf::exit_reason::user_shutdown);
  self->send_exit(lock, caf::exit_reason::user_shutdown);
  advance(1min);
  BOOST_TEST(matches(waiter->failed, ec::cancelled));
  BOOST_TEST(!view->locked());
  BOOST_TEST(script->count(backend::op_kind::renew) == 0u);
  auto next = start_lock(lock_on(b));
  advance(1s);
  BOOST_TEST(next->got.has_value());
}

BOOST_AUTO_TEST_CASE(work_of_the_same_name_keeps_its_record) {
  auto before = acquire(b, "l");
  ask<confirmation>(b, checkpoint_request{before.tok, "40"});
  ask<confirmation>(b, release_request{before.tok, exit_mode::retired});
  auto lock = lock_on(a);
  for (int i = 0; i < 2; ++i) {
    take(lock);
    give_back(lock);
    BOOST_TEST(row_of("l")->state.value() == "40");
    BOOST_TEST((row_of("l")->exit == exit_mode::retired));
  }
  // What a lock has left behind, in a crash, is no work.
  auto crashed = lock_on(a, "m");
  take(crashed);
  self->send_exit(crashed, caf::exit_reason::kill);
  advance(2min);
  auto next = lock_on(b, "m");
  take(next);
  give_back(next);
  BOOST_TEST(!row_of("m"));
}

BOOST_AUTO_TEST_CASE(who_locks_beside_a_release_harms_nobody) {
  auto lock = lock_on(a);
  auto view = take(lock);
  // Another thread has begun to release it, and its request is still to come.
  view->give_up();
  BOOST_TEST(matches(refusal(lock, {0s}), ec::busy));
  give_back(lock);
  BOOST_TEST(!row_of("l"));
}

BOOST_AUTO_TEST_CASE(a_lock_for_ever_is_looked_at_like_any_other) {
  store_skew = 400 * 8766h;
  acquire(b, "l");
  store_skew = 0s;
  script->calls = 0;
  start_lock(lock_on(a));
  advance(10s);
  BOOST_TEST(script->calls > 10);
  BOOST_TEST(script->calls < 100);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lock_actor_test
