// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner.hpp"
#include "leasehold/runner/runner.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

namespace runner_test {

using namespace leasehold;
using namespace std::chrono_literals;

using leasehold::test::puppet;

struct fixture : test::pool_world {
  runner_actor make() {
    runner_options options;
    options.lease = a;
    options.work = puppets();
    options.random = seeded_random(1);
    options.afresh = false;
    auto got = spawn_runner(sys, options);
    BOOST_TEST_REQUIRE(static_cast<bool>(got));
    return track(*got);
  }

  runner_actor runner = make();

  auto start(std::string work_id, std::uint64_t ticket = 0) {
    run_work request;
    request.work_id = std::move(work_id);
    request.ticket = ticket;
    return call<run_result>(runner, std::move(request));
  }

  auto start_waiting(std::string work_id, std::uint64_t ticket = 0) {
    run_work request;
    request.work_id = std::move(work_id);
    request.wait = true;
    request.ticket = ticket;
    return call<run_result>(runner, std::move(request));
  }

  template <class Answer>
  void check_failed(const Answer& out, ec code) {
    BOOST_TEST_REQUIRE(out->ended);
    BOOST_TEST(matches(out->failed, code));
  }

  template <class Answer>
  void check_recorded(const Answer& out, exit_mode exit) {
    BOOST_TEST_REQUIRE(out->result.has_value());
    BOOST_TEST((out->result->exit == exit));
  }
};

BOOST_FIXTURE_TEST_SUITE(runner_suite, fixture)

// contract 122
BOOST_AUTO_TEST_CASE(refuses_options_that_cannot_work) {
  runner_options options;
  BOOST_TEST(matches(check(options), ec::worker_lease_required));
  BOOST_TEST(matches(check(options), ec::config_invalid));
  options.lease = a;
  BOOST_TEST(matches(check(options), ec::worker_work_fn_required));
  BOOST_TEST(matches(check(options), ec::config_invalid));
  BOOST_TEST(!spawn_runner(sys, options));
}

// contract 123, 136
BOOST_AUTO_TEST_CASE(takes_the_steps_of_a_run_in_order) {
  auto out = start("w");
  tell("w", succeeded("end"));
  BOOST_TEST(out->ended);
  std::vector<std::string> want{"acquire", "checkpoint", "release finished"};
  BOOST_TEST(seen->events == want, boost::test_tools::per_element());
  // Renewal is over: nothing comes later, however long one waits.
  advance(1h);
  BOOST_TEST(seen->events == want, boost::test_tools::per_element());
}

// contract 124
BOOST_AUTO_TEST_CASE(what_is_held_is_refused_and_nothing_runs) {
  acquire(node("node-b"), "w");
  auto out = start("w");
  check_failed(out, ec::lease_held);
  BOOST_TEST(starts == 0);
  BOOST_TEST(script->count(backend::op_kind::release) == 0u);
}

// contract 124
BOOST_AUTO_TEST_CASE(a_store_that_is_down_is_the_answer) {
  script->refuse = ec::unavailable;
  check_failed(start("w"), ec::unavailable);
  BOOST_TEST(starts == 0);
}

// contract 128, 149
BOOST_AUTO_TEST_CASE(two_runs_in_a_row_hand_over) {
  auto first = start("w");
  BOOST_TEST((jobs.at("w").found.exit == exit_mode::none));
  BOOST_TEST(!jobs.at("w").found.state.has_value());
  tell("w", succeeded("one"));
  check_recorded(first, exit_mode::finished);
  BOOST_TEST(first->result->number == jobs.at("w").tok.number());
  auto second = start("w");
  BOOST_TEST((jobs.at("w").found.exit == exit_mode::finished));
  BOOST_TEST(jobs.at("w").found.state.value() == "one");
  tell("w", succeeded());
  check_recorded(second, exit_mode::finished);
  // contract 135: no state leaves the stored one as it was
  BOOST_TEST(row_of("w")->state.value() == "one");
}

// contract 129
BOOST_AUTO_TEST_CASE(retired_work_is_a_success) {
  auto out = start("w");
  tell("w", retired("all"));
  check_recorded(out, exit_mode::retired);
  BOOST_TEST(row_of("w")->state.value() == "all");
}

// contract 130
BOOST_AUTO_TEST_CASE(failed_work_is_abandoned_and_its_error_returned) {
  auto out = start("w");
  tell("w", failed("no disk", "half"));
  check_failed(out, ec::work_failed);
  BOOST_TEST(detail_of(out->failed) == "no disk");
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
  BOOST_TEST(row_of("w")->state.value() == "half");
}

// contract 131
BOOST_AUTO_TEST_CASE(a_fenced_run_stores_nothing) {
  auto out = start("w");
  steal("w");
  advance(15s);
  check_failed(out, ec::fenced);
  BOOST_TEST(row_of("w")->holder_id == "thief");
  BOOST_TEST(script->count(backend::op_kind::checkpoint) == 0u);
}

// contract 132 and A18 of its decisions
BOOST_AUTO_TEST_CASE(a_lost_window_records_nothing) {
  auto out = start("w");
  data.share()->execute(std::vector<backend::operation>{});
  store_skew = 1h; // The store believes that the lease is over.
  advance(15s);
  check_failed(out, ec::lease_window_exhausted);
  BOOST_TEST(matches(out->failed, ec::lease_expired));
  BOOST_TEST((row_of("w")->exit == exit_mode::none));
}

// contract 141
BOOST_AUTO_TEST_CASE(a_final_state_that_cannot_be_stored_is_a_failure) {
  auto out = start("w");
  script->refuse = ec::store_failed;
  script->only = backend::op_kind::checkpoint;
  tell("w", succeeded("end"));
  check_failed(out, ec::store_failed);
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
}

// contract 138
BOOST_AUTO_TEST_CASE(
  an_outage_at_the_end_does_not_make_finished_work_run_again) {
  auto out = start("w");
  script->refuse = ec::unavailable;
  tell("w", succeeded("all"));
  advance(2s);
  BOOST_TEST(!out->ended);
  // Then requests get through, but not their answers.
  script->refuse = ec::none;
  script->lose_replies = true;
  advance(1s);
  BOOST_TEST(!out->ended);
  script->lose_replies = false;
  advance(600ms);
  check_recorded(out, exit_mode::finished);
  BOOST_TEST(row_of("w")->state.value() == "all");
}

// contract 138, 143
BOOST_AUTO_TEST_CASE(an_outage_that_outlasts_the_cleanup_is_the_answer) {
  auto out = start("w");
  script->refuse = ec::unavailable;
  tell("w", succeeded());
  advance(4s);
  BOOST_TEST(!out->ended);
  advance(1s);
  check_failed(out, ec::unavailable);
}

// contract 142
BOOST_AUTO_TEST_CASE(a_fenced_release_outdoes_the_error_of_the_work) {
  auto out = start("w");
  steal("w");
  tell("w", failed("no disk"));
  check_failed(out, ec::fenced);
}

// contract 139
BOOST_AUTO_TEST_CASE(a_silent_store_ends_a_run_at_the_cleanup_limit) {
  auto out = start("w");
  *line_is_up = false;
  tell("w", succeeded());
  advance(5s - 1ms);
  BOOST_TEST(!out->ended);
  advance(1ms);
  check_failed(out, ec::deadline_exceeded);
}

// contract 145 and A16 of its decisions
BOOST_AUTO_TEST_CASE(work_that_throws_is_released_as_failed) {
  auto out = start("w");
  post_anon(workers.at("w"), std::string{"throw"});
  run();
  check_failed(out, ec::work_threw);
  BOOST_TEST(script->count(backend::op_kind::release) == 1u);
  auto next = acquire(node("node-b"), "w");
  BOOST_TEST((next.found.exit == exit_mode::abandoned));
}

// contract 137, 146
BOOST_AUTO_TEST_CASE(a_stopped_run_ends_as_its_work_says) {
  on_stop = [](puppet* me) { me->end(completed("in time")); };
  auto good = start("v");
  post_anon(runner, stop_runs{});
  run();
  check_recorded(good, exit_mode::finished);
  on_stop = [](puppet* me) {
    me->end({ec::cancelled, "stopped", std::string{"half"}});
  };
  auto bad = start("w");
  post_anon(runner, stop_runs{});
  run();
  check_failed(bad, ec::cancelled);
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
  BOOST_TEST(row_of("w")->state.value() == "half");
}

// contract 147
BOOST_AUTO_TEST_CASE(runs_many_units_at_once_but_one_of_each) {
  auto v = start("v");
  auto w = start("w");
  BOOST_TEST(starts == 2);
  check_failed(start("w"), ec::lease_held);
  tell("v", succeeded());
  tell("w", succeeded());
  check_recorded(v, exit_mode::finished);
  check_recorded(w, exit_mode::finished);
}

// contract 27, 34
BOOST_AUTO_TEST_CASE(waits_for_a_lease_if_told) {
  auto b = node("node-b");
  auto held = acquire(b, "w");
  auto out = start_waiting("w");
  advance(1min);
  BOOST_TEST(!out->ended);
  ask<confirmation>(b, release_request{held.tok, exit_mode::finished});
  advance(2s);
  BOOST_TEST(starts == 1);
  tell("w", succeeded());
  check_recorded(out, exit_mode::finished);
}

// contract 32
BOOST_AUTO_TEST_CASE(a_waiting_run_can_be_stopped_by_its_ticket) {
  acquire(node("node-b"), "v");
  auto one = start_waiting("v", 1);
  auto two = start_waiting("v", 2);
  post_anon(runner, stop_runs{1});
  run();
  check_failed(one, ec::cancelled);
  BOOST_TEST(!matches(one->failed, ec::lease_held));
  BOOST_TEST(!two->ended);
}

BOOST_AUTO_TEST_CASE(a_drained_run_goes_on_to_its_own_end) {
  auto out = start("w");
  auto control = jobs.at("w").control;
  post_anon(runner, stop_runs{0, stop_mode::drain});
  advance(10min);
  BOOST_TEST(!out->ended);
  BOOST_TEST(!control->stop_requested());
  tell("w", succeeded());
  check_recorded(out, exit_mode::finished);
}

BOOST_AUTO_TEST_CASE(a_grant_that_comes_after_the_stop_is_given_back) {
  script->during = [this] { post_anon(runner, stop_runs{}); };
  auto out = start("w");
  check_failed(out, ec::cancelled);
  BOOST_TEST(starts == 0);
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
}

BOOST_AUTO_TEST_CASE(a_runner_that_ends_ends_its_runs_first) {
  auto out = start("w");
  on_stop = nullptr;
  auto worker = watch(workers.at("w"));
  self->send_exit(runner, caf::exit_reason::user_shutdown);
  run();
  BOOST_TEST(worker->reason.has_value());
  BOOST_TEST(out->ended);
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
}

BOOST_AUTO_TEST_CASE(an_endless_grace_leaves_no_timer_behind) {
  on_stop = [](puppet* me) { me->end(completed()); };
  runner_options options;
  options.lease = a;
  options.work = puppets();
  options.grace = internal::max_duration;
  runner = track(*spawn_runner(sys, options));
  auto out = start("w");
  post_anon(runner, stop_runs{});
  advance(internal::max_duration / 10); // Beyond the timeout of the call.
  check_recorded(out, exit_mode::finished);
  BOOST_TEST(!next_timer().has_value());
}

BOOST_AUTO_TEST_SUITE_END()

struct policy_fixture : test::fleet_world {
  run_policy policy;
  std::vector<ec> causes;
  std::vector<run_report> reports;
  std::optional<duration> again;
  runner_actor runner;

  policy_fixture() {
    policy.on_wait = [this](auto&, ec cause, auto&) {
      if (causes.empty() || causes.back() != cause)
        causes.push_back(cause);
    };
    policy.repeat = [this](auto&, const run_report& got, bool) {
      reports.push_back(got);
      return again;
    };
  }

  auto start(bool wait = false, duration timeout = 0s) {
    runner = track(*spawn_runner(sys, {.lease = a,
                                       .work = puppets(),
                                       .random = seeded_random(1),
                                       .policy = policy}));
    return call<run_result>(runner, run_work{"w", wait, 1s, timeout});
  }
};

BOOST_FIXTURE_TEST_SUITE(run_policy_suite, policy_fixture)

BOOST_AUTO_TEST_CASE(a_call_waits_out_a_pause_an_outage_and_a_holder) {
  policy.reads_wishes_first = policy.waits_out_outages = true;
  auto b = node("node-b");
  auto held = acquire(b, "w");
  fleet::pause(admin, {}).value();
  auto out = start(true);
  advance(5s);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 1u);
  script->refuse = ec::unavailable;
  fleet::resume(admin, {}).value();
  advance(5s);
  script->refuse = ec::none;
  advance(5s);
  BOOST_TEST(
    (causes == std::vector{ec::paused, ec::unavailable, ec::lease_held}));
  ask<confirmation>(b, release_request{held.tok, exit_mode::finished});
  advance(1s);
  tell("w", succeeded());
  BOOST_TEST(out->result.has_value());
  BOOST_TEST(reports.size() == 1u);
}

BOOST_AUTO_TEST_CASE(an_outage_is_retried_each_second_until_the_timeout) {
  policy.waits_out_outages = true;
  script->refuse = ec::unavailable;
  auto out = start(true, 10s);
  advance(9s);
  BOOST_TEST(!out->ended);
  advance(1s);
  BOOST_TEST(code_of(out->failed) == ec::unavailable);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 11u);
}

BOOST_AUTO_TEST_CASE(a_stop_ends_the_wait_for_the_store) {
  policy.waits_out_outages = true;
  script->refuse = ec::unavailable;
  auto out = start(true);
  post_anon(runner, stop_runs{});
  run();
  BOOST_TEST(code_of(out->failed) == ec::cancelled);
  BOOST_TEST(reports.size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_stop_during_an_attempt_that_fails_is_a_stop) {
  policy.waits_out_outages = true;
  script->refuse = ec::unavailable;
  script->during = [this] { post_anon(runner, stop_runs{}); };
  BOOST_TEST(code_of(start(true)->failed) == ec::cancelled);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 1u);
}

BOOST_AUTO_TEST_CASE(a_cancelled_wait_fails_only_for_a_grant_in_doubt) {
  auto cancel_during_attempt = [this] {
    acquire_request request;
    request.work_id = "w";
    request.wait = true;
    request.ticket = 7;
    request.repeats = internal::acquire_repeats::always;
    script->during = [this] { post_anon(a, cancel_acquire{7, true}); };
    auto out = call<grant>(a, request);
    advance(1min);
    return code_of(out->failed);
  };
  script->refuse = ec::unavailable;
  BOOST_TEST(cancel_during_attempt() == ec::cancelled);
  script->refuse = ec::unknown_outcome;
  BOOST_TEST(cancel_during_attempt() == ec::unknown_outcome);
}

BOOST_AUTO_TEST_CASE(a_pause_can_fail_a_waiting_call_and_leave_no_trace) {
  policy.reads_wishes_first = true;
  policy.waits_for_resume = false;
  fleet::pause(admin, {}).value();
  BOOST_TEST(code_of(start(true)->failed) == ec::paused);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 0u);
}

BOOST_AUTO_TEST_CASE(a_fence_is_explained_by_the_new_holder) {
  policy.explains_losses = true;
  auto out = start();
  steal("w");
  advance(15s);
  BOOST_TEST(code_of(out->failed) == ec::fenced);
  BOOST_TEST(detail_of(out->failed).find("has taken it over (token ")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_call_repeats_until_it_is_stopped) {
  again = 5s;
  auto out = start();
  tell("w", failed("no"));
  advance(5s - 1ms);
  BOOST_TEST(starts == 1);
  advance(1ms);
  BOOST_TEST(starts == 2);
  tell("w", succeeded());
  BOOST_TEST(!out->ended);
  post_anon(runner, stop_runs{});
  advance(1min);
  BOOST_TEST(out->result.has_value());
  BOOST_TEST(reports.size() == 2u);
  BOOST_TEST(starts == 2);
}

BOOST_AUTO_TEST_CASE(work_used_as_a_lock_keeps_the_exit_it_found) {
  start();
  tell("w", retired());
  auto lock = [this] {
    auto own = track(internal::spawn_runner_impl(
      sys, {.lease = a, .work = puppets(), .random = seeded_random(1)}));
    auto spec = internal::resolve({.lock = true}, {}).value();
    return call<run_result>(
      own, internal::run_once{"w", std::make_shared<internal::run_spec>(spec)});
  };
  auto out = lock();
  tell("w", internal::used_as_lock(failed("no"), jobs.at("w").found.exit));
  BOOST_TEST(code_of(out->failed) == ec::work_failed);
  BOOST_TEST((row_of("w")->exit == exit_mode::retired));
  // It is no retirement, so a pause is reported.
  on_stop = [](puppet* me) {
    me->end(internal::used_as_lock(succeeded(), exit_mode::retired));
  };
  out = lock();
  fleet::pause(admin, {.stop = true}, waiting).value();
  BOOST_TEST(code_of(out->failed) == ec::paused);
}

BOOST_AUTO_TEST_CASE(a_declared_exit_releases_a_lease_that_was_given_up) {
  auto out = start();
  jobs.at("w").window->lose(ec::lease_window_exhausted);
  tell("w", {.detail = {}, .state = {}, .exit = exit_mode::abandoned});
  BOOST_TEST(code_of(out->failed) == ec::lease_window_exhausted);
  BOOST_TEST(reports.at(0).lost == ec::lease_window_exhausted);
  BOOST_TEST((reports.at(0).recorded == exit_mode::abandoned));
  BOOST_TEST((row_of("w")->exit == exit_mode::abandoned));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace runner_test
