// SPDX-License-Identifier: Apache-2.0
#include "leasehold/leader.hpp"

#include "support/entity_world.hpp"

#include <set>

namespace entities_test {

BOOST_FIXTURE_TEST_SUITE(entities_suite, entity_world)

// contract 352, 359
BOOST_AUTO_TEST_CASE(an_entity_starts_on_demand_and_ends_when_idle) {
  auto home = serve("a");
  BOOST_TEST(value(home, "x", 2) == 2);
  BOOST_TEST(value(home, "x", 3) == 5);
  BOOST_TEST(value(home, "y", 1) == 1);
  BOOST_TEST(starts == 2);
  advance(options.idle - 1s);
  BOOST_TEST(record("x").exit == exit_mode::none);
  advance(2s);
  BOOST_TEST(record("x").exit == exit_mode::finished);
  script->seen.clear();
  BOOST_TEST(call(home, "x", 1).value.value_or(0) == 6);
  BOOST_TEST(script->count(backend::op_kind::acquire) == 1u);
  BOOST_TEST(failed->all.empty());
}

BOOST_AUTO_TEST_CASE(more_entities_than_can_stop_at_once_all_end) {
  auto home = serve("a");
  for (int i = 0; i < 2500; ++i)
    post_anon(entity(home, std::to_string(i)), 1);
  advance(2s);
  BOOST_TEST(starts == 2500);
  post_anon(home, stop_entities{});
  advance(1s);
  BOOST_TEST(std::ranges::count(
               data.list({.prefix = std::string{internal::entity_prefix}}).rows,
               exit_mode::finished, &backend::row::exit)
             == 2500);
}

BOOST_AUTO_TEST_CASE(the_hash_of_an_id_is_fixed) {
  BOOST_TEST(fleet::shard_of("17", 4096) == 692u);
  BOOST_TEST(fleet::entity_work_id("a/b", "c:d") == "leasehold.entity/a/b:c:d");
  BOOST_TEST(fleet::entity_id_in("leasehold.entity/a/b:c:d") == "c:d");
  for (const auto* other : {"n#", "n#01", "n#1x", "n#-1", "nn#1", "n"})
    BOOST_TEST(!fleet::shard_index_in(other, "n"));
}

BOOST_AUTO_TEST_CASE(a_shard_reports_its_entities_and_requests) {
  options.shards = 1;
  auto home = serve("a");
  for (const auto* id : {"x", "y", "x"})
    value(home, id, 1);
  advance(5s);
  auto got = fleet::decode_shard(*row_of("n#0"), store_now()).value();
  BOOST_TEST(got.entities == 2u);
  BOOST_TEST(got.requests == 3u);
  BOOST_TEST(got.recent == 0u);
  script->seen.clear();
  advance(10s);
  BOOST_TEST(script->count(backend::op_kind::checkpoint) == 0u);
}

// contract 353
BOOST_AUTO_TEST_CASE(a_state_that_is_not_confirmed_ends_its_entity) {
  options.timeout = 1min;
  auto home = serve("a");
  value(home, "x", 1);
  script->only = backend::op_kind::checkpoint;
  script->refuse = ec::unavailable;
  BOOST_TEST(
    says(await(call(home, "x", 10)), ec::unknown_outcome, "not confirm"));
  script->refuse = ec::none;
  BOOST_TEST(value(home, "x", 100) == 101);
}

// contract 352
BOOST_AUTO_TEST_CASE(a_fenced_entity_stores_nothing) {
  auto home = serve("a");
  value(home, "x", 1);
  steal(fleet::entity_work_id("n", "x"));
  BOOST_TEST(code_of(await(call(home, "x", 1)).error) == ec::unknown_outcome);
  BOOST_TEST(
    says(await(call(home, "x", 1)), ec::not_delivered, "was not free"));
  BOOST_TEST(record("x").state.value() == "1");
}

// contract 355, 360
BOOST_AUTO_TEST_CASE(an_entity_that_fails_fails_only_its_current_request) {
  auto home = serve("a");
  value(home, "x", 1);
  call(home, "x", order{"hang"});
  auto& thrown = call(home, "x", order{"throw"});
  auto& before_quit = call(home, "x", 1);
  call(home, "x", order{"quit"});
  auto& relayed = call(home, "x", order{"relay"});
  auto& last = call(home, "x", 1);
  BOOST_TEST(before_quit.count == 0);
  finish_hanging();
  BOOST_TEST(says(thrown, ec::unknown_outcome, "threw"));
  BOOST_TEST(says(relayed, ec::unknown_outcome, "another was not reached"));
  BOOST_TEST(!matches(relayed.error, ec::not_delivered));
  BOOST_TEST(await(last).value.value_or(0) == 3);
  BOOST_TEST(failed->all.at(0) == "leasehold.entity/n:x work_threw");
  auto& begun = await(call(home, "x", order{"give up"}));
  BOOST_TEST(code_of(begun.error) == ec::unknown_outcome);
  BOOST_TEST(!matches(begun.error, ec::not_delivered));
}

// contract 360
BOOST_AUTO_TEST_CASE(an_unreadable_state_fails_only_its_entity) {
  auto home = serve("a");
  auto other = node("other");
  auto won = acquire(other, fleet::entity_work_id("n", "bad"));
  ask<confirmation>(other, checkpoint_request{won.tok, "no number"});
  ask<confirmation>(other, release_request{won.tok, exit_mode::finished});
  BOOST_TEST(
    says(await(call(home, "bad", 1)), ec::not_delivered, "work_threw"));
  BOOST_TEST(starts == 1);
  BOOST_TEST(record("bad").state.value() == "no number");
  BOOST_TEST(says(await(call(home, std::string(600, 'x'), 1)),
                  ec::not_delivered, "use at most 493"));
  BOOST_TEST(value(home, "good", 1) == 1);
}

// contract 355, 360
BOOST_AUTO_TEST_CASE(an_entity_that_does_not_answer_is_ended) {
  auto home = serve("a");
  value(home, "x", 1);
  auto& stuck = call(home, "x", order{"hang"});
  auto& behind = call(home, "x", 1);
  advance(options.timeout);
  BOOST_TEST(code_of(stuck.error) == ec::unknown_outcome);
  BOOST_TEST(says(behind, ec::not_delivered, "busy"));
  BOOST_TEST(value(home, "x", 1) == 2);
  BOOST_TEST(starts == 2);
}

BOOST_AUTO_TEST_CASE(an_entity_reaches_others_and_can_retire) {
  auto home = serve("a");
  BOOST_TEST(value(home, "x", order{"y"}) == 1);
  value(home, "y", order{"retire"});
  BOOST_TEST(record("y").exit == exit_mode::retired);
  BOOST_TEST(record("y").state.value() == "7");
}

// contract 355
BOOST_AUTO_TEST_CASE(a_request_that_finds_nobody_is_told_why) {
  auto client = serve("client", false);
  post_anon(entity(client, "x"), 1);
  auto& lonely = await(call(client, "x", 1));
  BOOST_TEST(says(lonely, ec::not_delivered, "nobody holds its shard"));
  BOOST_TEST((lonely.took > options.timeout - 1ms));
  BOOST_TEST(failed->all.at(0) == "leasehold.entity/n:x not_delivered");
  options.shards = 8;
  serve("a");
  BOOST_TEST(says(await(call(client, "x", 1)), ec::not_delivered, "8 shards"));
  ask<entities_stopped>(client, stop_entities{stop_mode::now});
  BOOST_TEST(says(call(client, "x", 1), ec::not_delivered, "stopped"));
  BOOST_TEST(starts == 0);
}

// contract 358
BOOST_AUTO_TEST_CASE(requests_beyond_the_limits_are_refused_at_once) {
  options.shards = 1;
  options.max_pending = 4;
  auto home = serve("a");
  auto b = serve("b", false);
  for (const auto* id : {"x", "y", "z"})
    value(b, id, 1);
  value(home, "x", 1);
  for (const auto* id : {"x", "y"}) {
    call(home, id, order{"hang"});
    call(home, id, 1);
    for (auto& via : {home, b})
      BOOST_TEST(says(call(via, id, 1), ec::not_delivered, "max_pending"));
  }
  for (auto& via : {home, b})
    BOOST_TEST(says(call(via, "z", 1), ec::not_delivered, "its shard"));
}

// contract 354, 356
BOOST_AUTO_TEST_CASE(a_busy_entity_delays_neither_its_shard_nor_the_order) {
  options.shards = 1;
  auto home = serve("a");
  auto client = serve("client", false);
  value(client, "x", 1);
  serve("b");
  auto& slow = call(client, "x", order{"hang"});
  call(client, "x", 2);
  post_anon(home, stop_entities{});
  auto& last = call(client, "x", 3);
  BOOST_TEST(value(client, "y", 1) == 1);
  BOOST_TEST(record("y").holder_id == "b");
  BOOST_TEST(record("x").holder_id == "a");
  finish_hanging();
  BOOST_TEST(slow.value.value_or(0) == -1);
  BOOST_TEST(await(last).value.value_or(0) == 6);
  BOOST_TEST((handled["x"] == std::vector{1, 2, 3}));
}

// contract 354, 356
BOOST_AUTO_TEST_CASE(a_rolling_restart_fails_no_request) {
  options.shards = 8;
  std::deque servers{serve("a"), serve("b"), serve("c")};
  auto client = serve("client", false);
  advance(2s);
  for (int i = 1; i <= 900; ++i) {
    call(client, std::to_string(i % 10), i);
    advance(10ms);
    if (i % 300 == 50) {
      post_anon(servers.front(), stop_entities{});
      servers.pop_front();
    } else if (i % 300 == 100) {
      servers.push_back(serve("new-" + std::to_string(i)));
    }
  }
  advance(1s);
  for (auto& x : answers)
    BOOST_TEST_REQUIRE((x.value && x.took <= 1s), render(x.error));
  for (auto& [id, numbers] : handled) {
    BOOST_TEST(numbers.size() == 90u);
    BOOST_TEST(std::ranges::is_sorted(numbers));
  }
}

// contract 357, 361
BOOST_AUTO_TEST_CASE(after_a_crash_an_entity_stays_lapsed_until_it_is_asked) {
  options.timeout = 1min;
  auto home = serve("a");
  auto gone = watch(home);
  value(home, "x", 1);
  value(home, "y", 1);
  auto b = serve("b", false);
  caf::anon_send_exit(leases["a"], caf::exit_reason::kill);
  serve("c");
  auto& late = await(call(b, "x", 1));
  BOOST_TEST(late.value.value_or(0) == 2);
  BOOST_TEST((late.took <= 30s + 500ms));
  BOOST_TEST(code_of(gone->reason.value()) == ec::cancelled);
  advance(5s);
  BOOST_TEST(record("y").exit == exit_mode::none);
  data.sweep({1s, true});
  BOOST_TEST(value(b, "y", 1) == 2);
}

BOOST_AUTO_TEST_CASE(a_pause_holds_requests_back_until_it_ends) {
  auto home = serve("a");
  value(home, "x", 1);
  BOOST_TEST(fleet::pause(admin, {.prefix = "n#", .stop = true}, waiting).ok());
  auto& held = call(home, "x", 1);
  advance(3s);
  BOOST_TEST(held.count == 0);
  BOOST_TEST(fleet::resume(admin, {.prefix = "n#"}, waiting).ok());
  BOOST_TEST(await(held).value.value_or(0) == 2);
}

// contract 352-356
BOOST_AUTO_TEST_CASE(a_singleton_is_reached_through_a_change_of_holder) {
  next.work = reachable(counters());
  join("a");
  auto only = track(*reach(sys, node("client"), "w"));
  BOOST_TEST(value(only, 1) == 1);
  join("b");
  auto& slow = call(only, order{"hang"});
  auto& queued = call(only, 2);
  leave("a");
  advance(2s);
  BOOST_TEST(row_of("w")->holder_id == "a");
  finish_hanging();
  BOOST_TEST(slow.value.value_or(0) == -1);
  BOOST_TEST(await(queued).value.value_or(0) == 3);
  BOOST_TEST(row_of("w")->holder_id == "b");
  value(only, order{"retire"});
  BOOST_TEST(row_of("w")->exit == exit_mode::retired);
  BOOST_TEST(says(await(call(only, 1)), ec::not_delivered, "nobody runs it"));
}

BOOST_AUTO_TEST_CASE(a_singleton_need_not_keep_its_assignment) {
  next.work = reachable(worker_from([](auto*, const assignment&) {
    return caf::behavior{[](int n) { return n; }};
  }));
  join("a");
  advance(5s);
  auto number = row_of("w")->number;
  BOOST_TEST(value(*reach(sys, node("client"), "w"), 5) == 5);
  advance(5s);
  BOOST_TEST(row_of("w")->number == number);
  leave("a");
}

BOOST_AUTO_TEST_CASE(a_leader_is_reached_only_if_it_is_reachable) {
  auto lease = node("a");
  for (const auto* name : {"open", "hidden"}) {
    leader_options how;
    how.lease = lease;
    how.work = name == order{"open"} ? reachable(counters()) : counters();
    post_anon(track(*spawn_leader(sys, how)), elect{name});
  }
  leases["a"] = lease;
  BOOST_TEST(value(*reach(sys, lease, "open"), 4) == 4);
  BOOST_TEST(says(await(call(*reach(sys, lease, "hidden"), 1)),
                  ec::not_delivered, "`reachable`"));
}

BOOST_AUTO_TEST_CASE(mistakes_in_the_options_are_named) {
  options.lease = node("a");
  auto complaint = [&](auto change) {
    auto own = options;
    change(own);
    return detail_of(spawn_entities(sys, own).error());
  };
  BOOST_TEST(complaint([](auto& x) { x.type = "a:b"; }).find("another name")
             != order::npos);
  BOOST_TEST(complaint([](auto& x) { x.shards = 0; }).ends_with("1 to 4096"));
  BOOST_TEST(complaint([](auto& x) { x.idle = 0s; }).ends_with("positive"));
  BOOST_TEST(!reach(sys, {}, "w"));
  BOOST_CHECK_THROW(entity(region_actor{}, "x"), std::invalid_argument);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(entity_faults_suite)

/// Sends numbered requests through stops, crashes, fences and outages.
void play(entity_world& w, std::uint64_t seed) {
  auto dice = seeded_random(seed);
  auto roll = [&](std::size_t sides) { return dice->next() % sides; };
  w.options.idle = 3s;
  std::vector<std::pair<std::string, region_actor>> servers;
  for (const auto* name : {"a", "b"})
    servers.emplace_back(name, w.serve(name));
  auto client = w.serve("client", false);
  for (int i = 1; i <= 300; ++i) {
    w.call(client, std::to_string(i % 3), i);
    w.advance(std::chrono::milliseconds{roll(10) == 0 ? roll(4000) : roll(20)});
    auto& [name, server] = servers[roll(2)];
    auto fault = roll(40);
    if (fault == 0)
      post_anon(server, stop_entities{});
    if (fault == 1)
      caf::anon_send_exit(w.leases[name], caf::exit_reason::kill);
    if (fault <= 1)
      server = w.serve(name = "new-" + std::to_string(i));
    if (auto row = w.row_of(fault == 2 ? "n#" + std::to_string(roll(4))
                                       : fleet::entity_work_id("n", "0"));
        row && (fault == 2 || fault == 3))
      w.data.execute(
        std::vector{backend::operation::fence(internal::token_access::make(
          row->work_id, row->holder_id, row->number, 0))});
    w.script->lose_replies = fault == 4;
    w.script->refuse = fault == 5 ? ec::unavailable : ec::none;
  }
  w.advance(w.options.timeout);
}

// contract 352-355
BOOST_AUTO_TEST_CASE(no_fault_loses_repeats_or_reorders_an_answered_request) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    entity_world w;
    play(w, seed);
    std::set<int> handled;
    for (auto& [id, numbers] : w.handled) {
      BOOST_TEST((std::ranges::adjacent_find(numbers, std::greater_equal{})
                  == numbers.end()));
      handled.insert(numbers.begin(), numbers.end());
    }
    // For each entity: its last reply, and what may have been added since.
    std::map<int, std::pair<int, int>> sums;
    auto replies = 0;
    for (int i = 1; auto& x : w.answers) {
      auto& [known, doubtful] = sums[i % 3];
      BOOST_TEST_REQUIRE((x.count == 1 && x.took <= w.options.timeout));
      if (x.value) {
        BOOST_TEST((*x.value >= known + i && *x.value <= known + i + doubtful));
        sums[i % 3] = {*x.value, 0};
        ++replies;
      } else if (code_of(x.error) == ec::not_delivered) {
        BOOST_TEST(!handled.contains(i));
      } else {
        BOOST_TEST(code_of(x.error) == ec::unknown_outcome);
        doubtful += i;
      }
      ++i;
    }
    BOOST_TEST(replies >= 30);
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace entities_test
