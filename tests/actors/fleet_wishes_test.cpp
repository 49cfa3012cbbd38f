// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor.hpp"

#include "support/fleet_world.hpp"

#include <boost/test/unit_test.hpp>

namespace fleet_wishes_test {

using namespace leasehold;
using namespace std::chrono_literals;

using fleet::share_mode;

struct fixture : test::fleet_world {
  /// Hands work over, and returns the result and the successor of the first
  /// unit.
  std::string hand_over(const fleet::handover_request& request) {
    auto got = fleet::hand_over(admin, request, waiting).value().units.at(0);
    return to_string(got.result) + (got.to.empty() ? "" : " " + got.to);
  }
};

BOOST_FIXTURE_TEST_SUITE(fleet_wishes_suite, fixture)

// contract 323
BOOST_AUTO_TEST_CASE(a_pause_names_what_runs_and_lets_nothing_start) {
  next.work_ids = {"eu-1", "us-1"};
  join("a");
  auto old = acquire(a, "eu-2");
  auto got = fleet::pause(admin, {"eu", "ann", "migration"}).value();
  BOOST_TEST(got.running.at(0).is_member);
  BOOST_TEST(!got.running.at(1).is_member);
  advance(2s);
  for (auto& id : next.work_ids)
    tell(id, succeeded());
  advance(1min);
  BOOST_TEST(starts == 3);
  BOOST_TEST(fleet::resume(admin, {"eu-1"}).value().remaining.size() == 1u);
  BOOST_TEST(fleet::resume(admin, {"eu"}).value().withdrawn.at(0).by == "ann");
  advance(1s);
  BOOST_TEST(starts == 4);
  BOOST_TEST(heard->wishes == "+pause-pause");
}

// contract 323
BOOST_AUTO_TEST_CASE(a_grant_that_races_with_a_pause_is_given_back) {
  script->during = [this] { fleet::pause(admin, {.period = 10s}).value(); };
  join("a");
  advance(9s);
  BOOST_TEST(log->events.empty());
  advance(3s);
  BOOST_TEST((jobs.at("w").found == prior{}));
  BOOST_TEST(reserved_rows() == 1u);
}

BOOST_AUTO_TEST_CASE(nothing_starts_while_the_wishes_are_out_of_reach) {
  script->refuse_lists = ec::unavailable;
  join("a");
  BOOST_TEST(starts == 0);
  BOOST_TEST(logged("backoff w unavailable 1s"));
  script->refuse_lists = ec::none;
  advance(1s);
  BOOST_TEST(starts == 1);
}

// contract 557
BOOST_AUTO_TEST_CASE(a_run_fails_if_the_store_refuses_to_list_the_pauses) {
  script->refuse_lists = ec::store_failed;
  for (auto reads_first : {false, true}) {
    runner_options options;
    options.lease = a;
    options.work = puppets();
    options.policy.reads_wishes_first = reads_first;
    auto out
      = call<run_result>(track(*spawn_runner(sys, options)), run_work{"w"});
    advance(1s);
    BOOST_TEST(render(out->failed).contains("the pauses cannot be read"));
  }
  BOOST_TEST(starts == 0);
}

// contract 324
BOOST_AUTO_TEST_CASE(a_worker_learns_why_it_is_stopped) {
  on_stop = nullptr;
  join("a");
  auto down = watch(workers.at("w"));
  BOOST_TEST(
    fleet::pause(admin, {.by = "ann", .stop = true}, waiting).value().stopped
    == 1u);
  auto why = down->reason.value();
  BOOST_TEST((why == caf::exit_reason::user_shutdown));
  BOOST_TEST(matches(why, ec::paused));
  BOOST_TEST(
    detail_of(why).starts_with("\"w\" is paused by \"ann\" since 2027-"));
  BOOST_TEST((jobs.at("w").control->stop_reason() == release_reason::pause));
  BOOST_TEST(log->events.back() == "released w abandoned");
}

// contract 325
BOOST_AUTO_TEST_CASE(single_runs_obey_a_pause_or_wait_for_its_end) {
  auto runner = runner_of("a");
  auto running = call<run_result>(runner, run_work{"w"});
  fleet::pause(admin, {.stop = true}, waiting).value();
  auto refused = call<run_result>(runner_of("b"), run_work{"w"});
  auto limited = call<run_result>(runner, run_work{"w", true, 0s, 2500ms});
  auto stopped = call<run_result>(runner, run_work{"w", true, 0s, 0s, 7});
  call<run_result>(runner_of("c"), run_work{"w", true});
  post_anon(runner, stop_runs{7});
  advance(2500ms);
  for (auto& x : {running, refused, limited})
    BOOST_TEST(code_of(x->failed) == ec::paused);
  BOOST_TEST(code_of(stopped->failed) == ec::cancelled);
  BOOST_TEST(starts == 1);
  fleet::resume(admin, {}).value();
  advance(1s);
  BOOST_TEST(jobs.at("w").tok.holder_id() == "c");
}

// contract 324, 326
BOOST_AUTO_TEST_CASE(a_unit_goes_to_the_named_successor_and_stays_there) {
  next.fleet.share = share_mode::move;
  next.timing.rerun = 1h;
  for (auto* holder : {"a", "b", "c"})
    join(holder);
  advance(5s);
  BOOST_TEST(hand_over({.work_ids = {"w"}, .to = "c"}) == "moved c");
  BOOST_TEST(
    (jobs.at("w").found
     == prior{"so far", exit_mode::abandoned, "a", release_reason::handover}));
  advance(1min);
  BOOST_TEST(starts == 2);
  BOOST_TEST(hand_over({.work_ids = {"w"}, .to = "c"}) == "in_place c");
  BOOST_TEST(fleet::hand_over(admin, {.work_ids = {"w"}, .to = "typo"})
               .matches(ec::invalid_argument));
  BOOST_TEST(reserved_rows() == 3u);
}

// contract 326
BOOST_AUTO_TEST_CASE(single_runs_hand_over_to_one_that_waits) {
  auto first = call<run_result>(runner_of("a"), run_work{"w"});
  for (auto* holder : {"b", "c"})
    call<run_result>(runner_of(holder), run_work{"w", true});
  BOOST_TEST(hand_over({.from = "a", .to = "c"}) == "moved c");
  BOOST_TEST(code_of(first->failed) == ec::handover);
  BOOST_TEST(hand_over({.from = "c", .to = "absent"}) == "moved b");
}

// contract 327
BOOST_AUTO_TEST_CASE(
  a_drained_holder_stays_empty_until_it_is_resumed_or_restarted) {
  use_units(40, share_mode::move);
  for (auto* holder : {"a", "b", "c"})
    join(holder);
  advance(5s);
  for (auto notifies : {false, true}) {
    script->notifies = notifies;
    auto got = fleet::hand_over(admin, {.from = "a"}, waiting).value();
    BOOST_TEST(got.units.size() == 14u);
    for (auto& x : got.units)
      BOOST_TEST((x.result == fleet::handover_result::moved
                  && x.took <= (notifies ? 100ms : 1200ms)));
    advance(1min);
    BOOST_TEST(shares() == "0 20 20");
    if (!notifies) {
      fleet::resume(admin, {.holder_id = "a"}).value();
      advance(20s);
    }
  }
  leave("a");
  join("a");
  advance(20s);
  BOOST_TEST(shares() == "13 14 13");
}

// contract 327
BOOST_AUTO_TEST_CASE(a_drained_holder_stays_empty_after_an_outage) {
  use_units(6, share_mode::greedy);
  join("a");
  advance(3s);
  join("b");
  advance(3s);
  fleet::hand_over(admin, {.from = "a"}, waiting).value();
  script->refuse_lists = ec::unavailable;
  refuse(ec::unavailable, ec::none, [](auto&) { return true; });
  advance(1min);
  script->refuse_lists = ec::none;
  script->filter = nullptr;
  advance(1min);
  BOOST_TEST(shares() == "0 6");
}

// contract 327
BOOST_AUTO_TEST_CASE(a_drained_holder_stands_in_only_while_nobody_else_can) {
  use_units(6, share_mode::move);
  join("a");
  join("b");
  advance(5s);
  fleet::hand_over(admin, {.from = "a"}, waiting).value();
  leave("b");
  advance(5s);
  BOOST_TEST(shares() == "0");
  advance(15s);
  BOOST_TEST(shares() == "6");
  join("b");
  advance(20s);
  BOOST_TEST(shares() == "0 6");
}

BOOST_AUTO_TEST_CASE(the_units_of_a_drained_holder_are_balanced_again) {
  use_units(6, share_mode::move);
  join("a");
  join("b");
  advance(5s);
  BOOST_TEST(hand_over({.from = "a", .to = "b"}) == "moved b");
  leave("a");
  join("a");
  join("c");
  advance(30s);
  BOOST_TEST(shares() == "2 2 2");
}

// contract 326
BOOST_AUTO_TEST_CASE(a_named_successor_ends_its_backoff) {
  next.timing.backoff = 5min;
  join("a");
  tell("w", failed("x"));
  call<run_result>(runner_of("b"), run_work{"w"});
  advance(5s);
  BOOST_TEST(hand_over({.work_ids = {"w"}, .to = "a"}) == "moved a");
}

BOOST_AUTO_TEST_CASE(paused_work_is_not_stopped_for_a_handover) {
  join("a");
  fleet::pause(admin, {}).value();
  BOOST_TEST(
    fleet::hand_over(admin, {{"w"}}, waiting).matches(ec::invalid_argument));
  BOOST_TEST(heard->interrupts == 0);
}

BOOST_AUTO_TEST_CASE(a_run_that_begins_after_a_pause_has_not_ignored_it) {
  join("a");
  auto slowly = [this](duration) { return waiting(10s); };
  auto got = fleet::pause(admin, {.period = 3s, .stop = true}, slowly).value();
  BOOST_TEST(starts == 2);
  BOOST_TEST(got.stopped == 1u);
}

// contract 328
BOOST_AUTO_TEST_CASE(a_handover_says_why_a_unit_did_not_move) {
  join("a");
  BOOST_TEST(hand_over({{"none"}}) == "not_held");
  BOOST_TEST(hand_over({{"w"}}) == "no_successor");
  advance(1s);
  BOOST_TEST(starts == 2);
  auto deaf = acquire(a, "deaf");
  BOOST_TEST(hand_over({{"deaf"}}) == "ignored");
  acquire(a, "dead", false);
  BOOST_TEST(hand_over({.work_ids = {"dead"}, .timeout = 5s}) == "silent");
  BOOST_TEST(hand_over({{"dead"}}) == "lapsed");
  BOOST_TEST(
    fleet::hand_over(admin, {.from = "typo"}).matches(ec::invalid_argument));
}

// contract 335, 336
BOOST_AUTO_TEST_CASE(a_watcher_hears_of_each_holder_and_its_contact) {
  auto finder = track(*spawn_fleet(sys, store));
  std::string told;
  auto watcher = spawn_fn([&told] {
    return caf::behavior{[&told](const fleet::holder_info& x) {
      told += x.holder_id + "@" + x.contact + " ";
    }};
  });
  post_anon(finder, fleet::watch_holder{"w", watcher});
  auto options = options_for("b");
  options.contact = "host:1";
  auto b = spawn_lease(options);
  auto first = acquire(b, "w");
  advance(1min);
  BOOST_TEST(ask<fleet::holder_info>(finder, fleet::find_holder{"w"}).contact
             == "host:1");
  ask<confirmation>(b, release_request{first.tok, exit_mode::finished});
  advance(1s);
  auto second = acquire(a, "w");
  advance(1s);
  script->refuse_lists = ec::unavailable;
  advance(28s);
  BOOST_TEST(told == "@ b@host:1 @ node-a@ ");
  advance(2s);
  BOOST_TEST(told == "@ b@host:1 @ node-a@ @ ");
}

// contract 225
BOOST_AUTO_TEST_CASE(a_pause_whose_writer_is_cut_off_outlives_sweeps) {
  refuse(ec::unknown_outcome, ec::none,
         [](auto& op) { return op.kind == backend::op_kind::release; });
  BOOST_TEST(!fleet::pause(admin, {"eu"}).ok());
  script->filter = nullptr;
  advance(1h);
  BOOST_TEST(data.sweep({1s, true}).deleted == 0u);
  join("a");
  advance(3s);
  BOOST_TEST(fleet::read_view(admin).value().wishes.size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_call_that_is_cut_off_says_what_may_be_in_force) {
  using backend::op_kind;
  join("a");
  for (auto kind : {op_kind::acquire, op_kind::checkpoint, op_kind::release}) {
    auto says = [&](const std::string& what, const auto& call) {
      refuse(ec::unknown_outcome, ec::none, [=](auto& op) {
        return op.kind == kind && op.work_id.starts_with("leasehold:wish/");
      });
      auto detail = call().why().detail;
      script->filter = nullptr;
      advance(20s);
      return detail.find(what + " may be in force") != std::string::npos;
    };
    auto has_written = kind != op_kind::acquire;
    BOOST_TEST(says("pause", [&] { return fleet::pause(admin, {"eu"}); })
               == has_written);
    fleet::pause(admin, {"eu"}).value();
    BOOST_TEST(says("pause", [&] { return fleet::resume(admin, {"eu"}); }));
    BOOST_TEST(says("handover",
                    [&] { return fleet::hand_over(admin, {{"w"}}, waiting); })
               == has_written);
    BOOST_TEST(
      says("drain of \"a\"",
           [&] { return fleet::hand_over(admin, {.from = "a"}, waiting); })
      == has_written);
  }
}

BOOST_AUTO_TEST_CASE(a_pause_of_a_slow_writer_is_not_deleted_as_a_leftover) {
  std::vector<token> stale;
  auto is_first = true;
  refuse(ec::none, ec::none, [&](auto& op) {
    if (op.kind == backend::op_kind::checkpoint
        && std::exchange(is_first, false)) {
      advance(6s);
      stale = fleet::leftovers(data.list(fleet::view_query()));
    }
    return false;
  });
  fleet::pause(admin, {"eu"}).value();
  data.execute(std::vector{backend::operation::forget(stale.at(0))});
  BOOST_TEST(fleet::read_view(admin).value().wishes.size() == 1u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_wishes_test
