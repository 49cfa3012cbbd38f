// SPDX-License-Identifier: Apache-2.0
//
// The rules by which a LEASE repeats calls, and waits for releases.
#include "leasehold/worker.hpp"

#include "support/fleet_world.hpp"

#include <cstdio>

namespace short_outage_test {

using namespace leasehold;
using namespace std::chrono_literals;
using backend::op_kind;

struct fixture : test::fleet_world {
  std::vector<std::string> said;

  lease_actor talking_node(duration ttl) {
    auto options = options_for("talks");
    options.ttl = ttl;
    options.on_release_wait = [this](auto& text) { said.push_back(text); };
    return spawn_lease(options);
  }

  auto put(const token& tok, const std::string& state,
           const internal::repeats_ptr& repeats = internal::make_repeats()) {
    return call<confirmation>(a, checkpoint_request{tok, state, repeats});
  }

  void outage(duration time) {
    script->refuse = ec::unavailable;
    advance(time);
    script->refuse = ec::none;
    advance(500ms);
  }

  backend::row row() {
    return row_of("w").value_or(backend::row{});
  }

  std::string state() {
    return row().state.value_or("");
  }
};

BOOST_FIXTURE_TEST_SUITE(short_outage_suite, fixture)

// contract 382
BOOST_AUTO_TEST_CASE(a_repeat_keeps_its_sequence_number) {
  auto held = acquire(a, "w");
  script->lose_replies = true;
  auto out = put(held.tok, "first");
  script->lose_replies = false;
  auto transaction = backend::operation::checkpoint(held.tok, 30s, "later");
  data.execute({&transaction, 1});
  outage(8s);
  BOOST_TEST(out->result.has_value());
  BOOST_TEST(state() == "later");
}

// contract 383
BOOST_AUTO_TEST_CASE(no_checkpoint_is_sent_after_its_caller_has_heard) {
  auto held = acquire(a, "w");
  script->refuse = ec::unavailable;
  BOOST_TEST((put(held.tok, "bare", nullptr)->failed == ec::unavailable));
  auto repeats = internal::make_repeats();
  auto out = put(held.tok, "given up", repeats);
  repeats->is_given_up = true;
  script->refuse = ec::none;
  advance(1min);
  BOOST_TEST((out->failed == ec::unavailable));
  BOOST_TEST(script->count(op_kind::checkpoint) == 2u);
}

// contract 382
BOOST_AUTO_TEST_CASE(repeats_end_with_the_window) {
  auto held = acquire(a, "w");
  script->refuse = ec::unavailable;
  auto out = put(held.tok, "late");
  outage(30s);
  BOOST_TEST((out->failed == ec::lease_window_exhausted));
  BOOST_TEST(state() == "");
}

BOOST_AUTO_TEST_CASE(a_later_checkpoint_confirms_those_that_wait) {
  auto held = acquire(a, "w");
  script->refuse = ec::unavailable;
  auto first = put(held.tok, "1");
  script->refuse = ec::none;
  put(held.tok, "2");
  BOOST_TEST(first->result.has_value());
  BOOST_TEST(state() == "2");
}

BOOST_AUTO_TEST_CASE(a_release_does_not_overtake_a_checkpoint) {
  join("b");
  a = leases["b"];
  script->refuse = ec::unavailable;
  put(jobs["w"].tok, "not awaited");
  script->refuse = ec::none;
  tell("w", retired());
  advance(1s);
  BOOST_TEST(state() == "not awaited");
  BOOST_TEST(logged("retired w"));
}

// contract 138, 384
BOOST_AUTO_TEST_CASE(the_lease_goes_on_after_its_runner_has_answered) {
  auto out = call<run_result>(runner_of("b"), run_work{"w"});
  script->refuse = ec::unavailable;
  tell("w", succeeded("all"));
  advance(5s);
  BOOST_TEST((out->failed == ec::unavailable));
  BOOST_TEST(!render(out->failed).starts_with("unavailable: unavailable:"));
  outage(20s);
  BOOST_TEST(state() == "all");
  BOOST_TEST((row().exit == exit_mode::finished));
  BOOST_TEST(script->count(op_kind::renew) == 0u);
}

// contract 384
BOOST_AUTO_TEST_CASE(a_bare_release_fails_at_once_and_is_completed) {
  release_request release{acquire(a, "w").tok, exit_mode::finished};
  script->refuse = ec::unavailable;
  BOOST_TEST((ask_error<confirmation>(a, release) == ec::unavailable));
  outage(8s);
  BOOST_TEST((acquire(node("b"), "w").found.exit == exit_mode::finished));
  BOOST_TEST(call<confirmation>(a, release)->result.has_value());
}

// contract 384
BOOST_AUTO_TEST_CASE(a_quick_successor_is_told_from_a_fence) {
  auto out = call<run_result>(runner_of("b"), run_work{"w"});
  script->lose_replies = true;
  tell("w", succeeded());
  script->lose_replies = false;
  auto successor = acquire(a, "w");
  advance(1s);
  BOOST_TEST(out->result.has_value());
  out = call<run_result>(runner_of("b"), run_work{"v"});
  script->refuse = ec::unknown_outcome;
  tell("v", succeeded());
  auto fence = backend::operation::fence(jobs["v"].tok);
  data.execute({&fence, 1});
  outage(1s);
  BOOST_TEST((out->failed == ec::fenced));
}

BOOST_AUTO_TEST_CASE(a_failure_in_an_outage_is_counted_but_delays_no_stop) {
  next.work_ids = {"v", "w"};
  next.failures.attempts = 1;
  next.timing.rerun = 1h;
  auto pool = make(next);
  auto out = run_it(pool);
  script->refuse = ec::unavailable;
  tell("v", failed("no table"));
  outage(8s);
  BOOST_TEST(log->given_up.size() == 1u);
  *line_is_up = false;
  tell("w", failed("no table"));
  post_anon(pool, stop_pool{});
  advance(7s);
  BOOST_TEST(out->ended);
}

BOOST_AUTO_TEST_CASE(an_outage_does_not_cost_a_due_run_its_backoff) {
  next.fleet.schedule.emplace("* * * * *");
  next.timing.backoff = 30s;
  // Let the first due time pass before the pool joins.
  advance(10s);
  join("b");
  advance(3s);
  script->refuse = ec::unavailable;
  auto before = script->count(op_kind::acquire);
  for (int i = 0; i < 61 && script->count(op_kind::acquire) == before; ++i)
    advance(1s);
  BOOST_TEST(starts == 0);
  script->refuse = ec::none;
  advance(2s);
  BOOST_TEST(starts == 1);
}

BOOST_AUTO_TEST_CASE(many_releases_probe_with_a_few_and_follow_at_once) {
  std::vector<token> all(500);
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i] = acquire(a, std::to_string(i)).tok;
  script->refuse = ec::unavailable;
  for (auto& tok : all)
    post_anon(a, release_request{tok, exit_mode::finished});
  outage(8s);
  auto rows = data.list({}).rows;
  BOOST_TEST(std::ranges::count(rows, exit_mode::finished, &backend::row::exit)
             == 500);
  BOOST_TEST(script->count(op_kind::release) < 2500u);
}

// contract 385
BOOST_AUTO_TEST_CASE(a_wait_outlasts_an_outage_but_not_a_ttl) {
  script->refuse = ec::unavailable;
  auto out = call<run_result>(runner_of("b"), run_work{"w", true});
  outage(10s);
  BOOST_TEST(starts == 1);
  script->refuse = ec::unavailable;
  out = call<run_result>(runner_of("c"), run_work{"v", true});
  advance(31s);
  BOOST_TEST((out->failed == ec::unavailable));
}

// contract 385
BOOST_AUTO_TEST_CASE(a_run_recovers_a_grant_whose_reply_was_lost) {
  script->lose_replies = true;
  call<run_result>(runner_of("b"), run_work{"w"});
  script->lose_replies = false;
  outage(8s);
  BOOST_TEST(starts == 1);
}

BOOST_AUTO_TEST_CASE(a_grant_in_doubt_is_given_back_after_its_run_has_left) {
  script->lose_replies = true;
  auto runner = runner_of("b");
  auto out = call<run_result>(runner, run_work{"w", true, 1s, 2s});
  script->lose_replies = false;
  outage(8s);
  BOOST_TEST(out->ended);
  advance(3s);
  BOOST_TEST(!row_of("w"));
}

BOOST_AUTO_TEST_CASE(settling_a_doubt_grants_nothing_that_is_not_due) {
  post_anon(a, release_request{acquire(a, "w").tok, exit_mode::finished});
  run();
  auto number = row().number;
  auto runner = runner_of("b");
  run_work hourly{.work_id = "w", .at_most_every = 1h};
  script->lose_replies = true;
  call<run_result>(runner, hourly);
  advance(20s);
  script->lose_replies = false;
  BOOST_TEST((call<run_result>(runner, hourly)->failed == ec::not_due));
  BOOST_TEST(starts == 0);
  BOOST_TEST(row().number == number);
}

// contract 386
BOOST_AUTO_TEST_CASE(an_exit_waits_for_the_window_or_a_minute_and_says_so) {
  for (duration ttl : {30s, 3600s}) {
    script->refuse = ec::none;
    auto lease = talking_node(ttl);
    auto tok = acquire(lease, "w" + internal::format_duration(ttl)).tok;
    auto down = watch(lease);
    script->refuse = ec::unavailable;
    post_anon(lease, release_request{tok, exit_mode::finished});
    caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
    advance(std::min<duration>(ttl, 1min) - 1ms);
    BOOST_TEST(!down->reason);
    BOOST_TEST((acquire_error(lease, "other") == ec::cancelled));
    advance(1ms);
    BOOST_TEST(down->reason.has_value());
  }
  BOOST_TEST_REQUIRE(said.size() == 2u);
  BOOST_TEST(said[0].ends_with("to confirm the release of \"w30s\""));
}

BOOST_AUTO_TEST_CASE(releases_that_nobody_awaits_are_named_once) {
  auto options = options_for("b");
  options.ttl = 1h;
  auto lease = spawn_lease(options);
  std::array all{acquire(lease, "v").tok, acquire(lease, "w").tok};
  script->refuse = ec::unavailable;
  for (auto& tok : all)
    post_anon(lease, release_request{tok, exit_mode::finished});
  std::string text(1000, ' ');
  auto* real = std::exchange(stderr, fmemopen(text.data(), text.size(), "w"));
  outage(2min);
  std::fclose(std::exchange(stderr, real));
  BOOST_TEST(text.starts_with("leasehold: the store has not confirmed"));
  BOOST_TEST(std::ranges::count(text, '\n') == 1);
  BOOST_TEST((row().exit == exit_mode::finished));
}

BOOST_AUTO_TEST_CASE(a_run_that_ends_on_a_silent_store_can_wait_and_say_so) {
  runner_options options;
  options.lease = talking_node(30s);
  options.work = puppets();
  options.policy.waits_for_release = true;
  auto out
    = call<run_result>(track(*spawn_runner(sys, options)), run_work{"w"});
  *line_is_up = false;
  tell("w", succeeded());
  advance(2s);
  BOOST_TEST(said.size() == 1u);
  *line_is_up = true;
  advance(6s);
  BOOST_TEST(out->result.has_value());
}

// contract 386
BOOST_AUTO_TEST_CASE(an_exit_does_not_wait_for_a_store_actor_that_has_ended) {
  auto tok = acquire(a, "w").tok;
  auto down = watch(a);
  script->refuse = ec::unavailable;
  post_anon(a, release_request{tok, exit_mode::finished});
  caf::anon_send_exit(a, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
  run();
  BOOST_TEST(down->reason.has_value());
}

// contract 386
BOOST_AUTO_TEST_CASE(a_grant_in_doubt_holds_up_no_exit_without_a_store_actor) {
  script->lose_replies = true;
  post_anon(a, acquire_request{.work_id = "w",
                               .repeats = internal::acquire_repeats::in_doubt});
  auto down = watch(a);
  run();
  caf::anon_send_exit(a, caf::exit_reason::user_shutdown);
  advance(2s);
  BOOST_TEST(!down->reason);
  caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
  run();
  BOOST_TEST(down->reason.has_value());
}

// contract 514
BOOST_AUTO_TEST_CASE(an_exit_waits_for_an_acquire_in_flight_but_not_for_ever) {
  auto talks = talking_node(30s);
  auto down = watch(talks);
  *line_is_up = false;
  post_anon(talks,
            acquire_request{.work_id = "w",
                            .repeats = internal::acquire_repeats::in_doubt});
  run();
  caf::anon_send_exit(talks, caf::exit_reason::user_shutdown);
  advance(10s);
  BOOST_TEST(!down->reason);
  advance(7s);
  BOOST_TEST(down->reason.has_value());
}

// contract 514
BOOST_AUTO_TEST_CASE(an_exit_gives_up_a_doubt_once_the_outage_is_a_long_one) {
  auto talks = talking_node(30s);
  auto down = watch(talks);
  script->lose_replies = true;
  post_anon(talks,
            acquire_request{.work_id = "w",
                            .repeats = internal::acquire_repeats::in_doubt});
  run();
  script->refuse = ec::unavailable;
  caf::anon_send_exit(talks, caf::exit_reason::user_shutdown);
  advance(10s);
  BOOST_TEST(!down->reason);
  advance(2s);
  BOOST_TEST(down->reason.has_value());
}

// contract 386, 387
BOOST_AUTO_TEST_CASE(final_states_hold_up_no_exit_without_a_store_actor) {
  auto runner = runner_of("b");
  std::array ids{"u", "v", "w"};
  for (const auto* id : ids)
    call<run_result>(runner, run_work{id});
  script->refuse = ec::unavailable;
  for (const auto* id : ids)
    tell(id, succeeded("last"));
  auto down = watch(runner);
  caf::anon_send_exit(runner, caf::exit_reason::user_shutdown);
  advance(6s);
  BOOST_TEST(!down->reason);
  // Each checkpoint fails now, and is followed by a new release.
  caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
  run();
  BOOST_TEST(down->reason.has_value());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace short_outage_test
