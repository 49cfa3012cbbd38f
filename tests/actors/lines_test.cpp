// SPDX-License-Identifier: Apache-2.0
//
// One name is one exclusion, and one line gives everybody a turn. The store
// sends no notifications.
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/lock_actor.hpp"

#include "support/fleet_world.hpp"

namespace lines_test {

using namespace leasehold;
using namespace std::chrono_literals;
using internal::wait_style;

struct fixture : test::fleet_world {
  struct user {
    lease_actor lease;
    std::shared_ptr<answer<grant>> got;

    bool is_inside() const {
      return got->result && got->result->window->held();
    }

    grant held() const {
      BOOST_TEST_REQUIRE(got->result.has_value());
      return got->result.value_or(grant{});
    }
  };

  /// A number of places, or one of these two.
  static constexpr int writes = 0;
  static constexpr int reads = -1;

  user start(const lease_actor& lease, int how, bool waits = true,
             bool is_nested = false) {
    acquire_request wanted{.work_id = "w",
                           .wait = waits,
                           .places = static_cast<unsigned>(std::max(how, 0)),
                           .style = internal::style_for(waits, 0s),
                           .is_run = false,
                           .is_nested = is_nested};
    if (how != reads)
      return {lease, call<grant>(lease, wanted)};
    using source = actor_with<caf::result<grant>(internal::reader_request)>;
    return {lease, call<grant>(caf::actor_cast<source>(lease),
                               internal::reader_request{wanted})};
  }

  user start(int how, bool waits = true) {
    return start(node("n" + std::to_string(++nodes)), how, waits);
  }

  bool gets_at_once(int how) {
    auto x = start(how, false);
    if (x.is_inside())
      leave(x);
    return x.got->result.has_value();
  }

  void leave(const user& x) {
    ask<confirmation>(x.lease,
                      release_request{x.held().tok, exit_mode::finished});
  }

  std::size_t waiters() {
    return data.list({.prefix = "w#wait-"}).rows.size();
  }

  int nodes = 0;
};

BOOST_FIXTURE_TEST_SUITE(lines_suite, fixture)

// contract 466
BOOST_AUTO_TEST_CASE(only_readers_or_places_hold_a_name_together) {
  for (auto first : {writes, reads, 1, 3}) {
    auto holder = start(first);
    advance(1min);
    BOOST_TEST_REQUIRE(holder.is_inside());
    for (auto second : {writes, reads, 1, 3})
      BOOST_TEST(gets_at_once(second)
                   == (first == second && (first == reads || first == 3)),
                 first << " and " << second);
    leave(holder);
    BOOST_TEST(!row_of("w").has_value());
  }
}

// contract 466
BOOST_AUTO_TEST_CASE(nobody_starts_while_as_many_hold_as_its_number) {
  std::vector all{start(3), start(3), start(3)};
  for (auto& x : all) {
    leave(x);
    BOOST_TEST(!gets_at_once(2));
    x = start(3);
  }
  leave(all[0]);
  leave(all[1]);
  BOOST_TEST(gets_at_once(2));
}

// contract 466
BOOST_AUTO_TEST_CASE(a_place_that_is_taken_during_the_attempt_is_counted) {
  auto first = start(3);
  auto rival
    = backend::operation::acquire("w#3", "rival", 1h, 0, {.is_run = false});
  script->after = [&](auto& op, auto&) {
    if (op.work_id == "w#2")
      data.execute(std::array{rival});
  };
  BOOST_TEST(!start(2, false).got->result);
  script->after = nullptr;
  BOOST_TEST(row_of("w#2").value_or(backend::row{}).exit != exit_mode::none);
}

// contract 466
BOOST_AUTO_TEST_CASE(a_place_ends_with_the_stake_in_its_name) {
  auto broken = start(3);
  auto end = watch(broken.held().hold);
  steal("w");
  advance(16s);
  BOOST_TEST(code_of(end->reason.value_or(caf::error{})) == ec::fenced);
  advance(1h);
  auto cut_off = start(3);
  advance(1min);
  refuse(ec::unavailable, ec::none, [](auto& op) { return op.work_id == "w"; });
  advance(30s);
  BOOST_TEST(cut_off.held().window->why_lost() == ec::lease_window_exhausted);
}

// contract 465
BOOST_AUTO_TEST_CASE(all_kinds_are_served_in_order_and_neighbours_together) {
  auto holder = start(writes);
  std::vector<user> all;
  for (auto how : {reads, reads, writes, 3, 3, 2, reads, 1, writes}) {
    all.push_back(start(how));
    advance(200ms);
  }
  std::vector inside{holder};
  std::string order;
  for (std::size_t served = 0; served < all.size() && !inside.empty();) {
    for (const auto& x : std::exchange(inside, {}))
      leave(x);
    advance(2s);
    for (; served < all.size() && all[served].is_inside(); ++served)
      inside.push_back(all[served]);
    order += std::to_string(inside.size());
    for (auto later = served; later < all.size(); ++later)
      BOOST_TEST(!all[later].got->ended);
  }
  BOOST_TEST(order == "2121111");
  BOOST_TEST(waiters() == 0u);
}

// contract 465
BOOST_AUTO_TEST_CASE(a_loop_makes_way_for_each_kind_of_waiter) {
  for (duration hold : {1ms, 30ms, 500ms}) {
    for (auto how : {writes, reads, 3}) {
      auto loop = node("loop");
      auto turn = start(loop, writes);
      auto waiter = start(how);
      duration waited{0};
      for (; turn.is_inside() && waited < 5s; waited += hold) {
        advance(hold);
        leave(turn);
        turn = start(loop, writes);
      }
      advance(200ms);
      BOOST_TEST(waited <= std::max<duration>(hold, 250ms));
      leave(waiter);
      advance(200ms);
      leave(turn);
    }
  }
}

// contract 465
BOOST_AUTO_TEST_CASE(a_free_lock_takes_two_calls_and_a_loop_looks_rarely) {
  script->calls = 0;
  leave(start(a, writes));
  BOOST_TEST(script->calls == 2);
  // Each list shows this record, which is no waiter.
  acquire(a, "w#wait-other");
  for (int i = 0; i < 1000; ++i) {
    leave(start(a, writes));
    advance(1ms);
  }
  BOOST_TEST((script->rows_listed >= 9u && script->rows_listed <= 10u));
}

// contract 465
BOOST_AUTO_TEST_CASE(a_user_who_may_not_delete_polls_and_leaves_no_record) {
  auto holder = start(writes);
  refuse(ec::store_failed, ec::none,
         [](auto& op) { return op.kind == backend::op_kind::forget; });
  auto waiter = start(writes);
  advance(10s);
  BOOST_TEST(waiters() == 0u);
  leave(holder);
  advance(2s);
  BOOST_TEST(waiter.is_inside());
}

// contract 501
BOOST_AUTO_TEST_CASE(a_unit_with_single_attempts_gets_past_readers) {
  auto reader = start(reads);
  next.max_held = 1;
  auto pool = make(next);
  run_it(pool);
  BOOST_TEST(!gets_at_once(reads));
  leave(reader);
  advance(200ms);
  BOOST_TEST(starts == 1);
  BOOST_TEST(waiters() == 0u);
}

// contract 501
BOOST_AUTO_TEST_CASE(a_pool_that_ends_leaves_no_record) {
  auto reader = start(reads);
  next.max_held = 1;
  auto pool = make(next);
  run_it(pool);
  BOOST_TEST(waiters() == 1u);
  post_anon(pool, stop_pool{});
  run();
  BOOST_TEST(waiters() == 0u);
}

// contract 465
BOOST_AUTO_TEST_CASE(a_unit_gets_its_turn_beside_a_loop_of_locks) {
  for (auto most : {0u, 1u}) {
    auto loop = node("loop");
    auto turn = start(loop, writes);
    next.work_ids = {"w"};
    next.max_held = most;
    auto pool = make(next);
    run_it(pool);
    for (auto left = 3 * next.timing.idle; turn.is_inside() && left > 0s;
         left -= 50ms) {
      advance(50ms);
      leave(turn);
      turn = start(loop, writes);
    }
    advance(300ms);
    BOOST_TEST_REQUIRE(starts == static_cast<int>(most) + 1);
    post_anon(pool, stop_pool{});
    advance(1min);
    leave(turn);
    data.execute(std::array{backend::operation::forget(acquire(a, "w").tok)});
  }
}

// contract 465
BOOST_AUTO_TEST_CASE(a_unit_that_other_runs_hold_keeps_no_record) {
  acquire(node("b"), "w");
  run_it(make(next));
  for (int i = 0; i < 5; ++i) {
    steal("w");
    advance(2 * next.timing.idle);
    BOOST_TEST(waiters() == 0u);
  }
}

// contract 502
BOOST_AUTO_TEST_CASE(a_dead_reader_shuts_no_reader_out) {
  auto dead = start(reads);
  caf::anon_send_exit(dead.lease, caf::exit_reason::kill);
  advance(29s);
  BOOST_TEST(gets_at_once(reads));
  advance(2s);
  BOOST_TEST(gets_at_once(reads));
  BOOST_TEST(gets_at_once(writes));
}

// contract 503
BOOST_AUTO_TEST_CASE(a_reader_that_meets_a_closing_beacon_soon_tries_again) {
  auto first = start(reads);
  const fleet::beacon_name name{"w", first.held().tok.number(),
                                fleet::beacon_kind::closing};
  auto closing
    = backend::operation::acquire(fleet::beacon_work_id(name, 1), "x", 1h);
  script->after = [&](auto&, auto&) { data.execute(std::array{closing}); };
  auto second = start(reads);
  script->after = nullptr;
  BOOST_TEST(!second.got->ended);
  auto row = row_of(closing.work_id).value_or(backend::row{});
  data.execute(
    std::array{backend::operation::forget(fleet::token_of_row(row))});
  advance(10ms);
  BOOST_TEST(second.is_inside());
}

// contract 541
BOOST_AUTO_TEST_CASE(a_nested_call_passes_the_line_or_is_refused_at_once) {
  for (auto how : {reads, 2}) {
    auto outer = start(a, how);
    auto writer = start(writes);
    auto inner = start(node("inner"), how, true, true);
    BOOST_TEST(inner.is_inside());
    for (auto other : {writes, 1, how == reads ? 2 : reads, 2})
      BOOST_TEST(
        matches(start(a, other, true, true).got->failed, ec::already_locked));
    leave(inner);
    leave(outer);
    advance(1s);
    leave(writer);
  }
}

// contract 542
BOOST_AUTO_TEST_CASE(a_lock_is_given_back_when_its_caller_ends) {
  for (auto lock_ends_first : {false, true}) {
    auto lock = track(*spawn_lock(sys, a, "w"));
    call<lock_grant>(lock, lock_request{});
    auto row = row_of("w").value_or(backend::row{});
    BOOST_TEST(row.expires_us - row.acquired_us == duration{30s}.count());
    if (lock_ends_first)
      caf::anon_send_exit(lock, caf::exit_reason::user_shutdown);
    advance(1s);
    BOOST_TEST(!gets_at_once(writes));
    caf::anon_send_exit(lock_callers.back(), caf::exit_reason::kill);
    run();
    BOOST_TEST(gets_at_once(writes));
  }
}

// contract 381
BOOST_AUTO_TEST_CASE(a_pool_refuses_a_unit_with_the_name_of_its_semaphore) {
  next.fleet.semaphore = "w";
  next.fleet.places = 2;
  BOOST_TEST(detail_of(check(next)).contains("another name"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lines_test
