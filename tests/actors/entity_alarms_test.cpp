// SPDX-License-Identifier: Apache-2.0
//
// Tests the alarms of entities, and the deletion of their records.
#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/worker/child.hpp"

#include "support/entity_world.hpp"

namespace entities_test {

struct alarm_world : entity_world {
  using actor = caf::event_based_actor;

  alarm_world() {
    options.shards = 2;
    options.idle = 5s;
    options.make = worker_from(
      [this](actor* me, const assignment& job) { return sleeper(me, job); });
  }

  ~alarm_world() override {
    // Stop the entities, so that no alarm fires while the base class lets time
    // pass.
    for (auto& x : regions)
      post_anon(x, stop_entities{stop_mode::now});
    advance(1s);
  }

  /// An entity that stores each number that it receives, and sets its alarm to
  /// that many seconds from now.
  caf::behavior sleeper(actor* me, const assignment& job) {
    ++starts;
    if (cannot_start)
      throw std::runtime_error{"as ordered"};
    if (options.reads_alarms)
      read_at_start = next_entity_alarm(job);
    return {
      [=, this](int seconds) {
        due = set_entity_alarm(job, seconds * 1s).time_since_epoch();
        return store_then(me, job, std::to_string(seconds), 0);
      },
      [=, this](const entity_alarm& x) {
        delays.push_back(duration{store_now()} - due);
        last = x;
        return on_alarm(me, job);
      },
      [=, this](const order& what) -> caf::result<int> {
        if (what == "cancel and finish")
          finish(me, job, succeeded("0"));
        if (what.ends_with("and decline")) {
          if (what.starts_with("cancel"))
            cancel_entity_alarm(job);
          else
            set_entity_alarm(job, 100s);
          return fail(ec::work_failed);
        }
        if (what == "has alarm")
          return next_entity_alarm(job) ? 1 : 0;
        if (what == "never")
          set_entity_alarm(job, std::chrono::hours::max());
        else if (what == "at no time")
          set_entity_alarm(job, std::chrono::sys_seconds::max());
        else if (what.starts_with("cancel"))
          cancel_entity_alarm(job);
        else if (what == "only alarm")
          due = set_entity_alarm(job, 30s).time_since_epoch();
        else if (what == "retire")
          finish(me, job, retired());
        else if (what == "delete")
          return delete_entity(me, job, 0);
        else if (what == "write")
          return store_then(me, job, job.found.state, 0);
        else if (what == "write past the lease")
          data.execute(
            std::vector{backend::operation::checkpoint(job.tok, 30s, "99")});
        return std::stoi(job.found.state.value_or("0"));
      },
    };
  }

  bool came_once_within(duration limit) {
    auto all = std::exchange(delays, {});
    BOOST_TEST_INFO(all.size()
                    << " alarms, after " << (all.empty() ? 0 : all[0].count()));
    return all.size() == 1 && all[0] >= 0s && all[0] <= limit;
  }

  /// Stores alarm markers (the records whose names hold an alarm's time) for
  /// `count` IDs of one shard. The alarms and entities themselves do not exist.
  void put_markers(int count, std::uint32_t shard, duration from_now) {
    for (int i = 0; count > 0; ++i) {
      auto id = std::to_string(i);
      if (fleet::shard_of(id, options.shards) != shard)
        continue;
      --count;
      data.execute(std::vector{backend::operation::acquire(
        fleet::marker_work_id(
          "n", {.at_us = store_now() + from_now.count(), .id = id}),
        "earlier", 1s)});
    }
  }

  std::size_t rows_listed_in(duration time) {
    script->rows_listed = 0;
    advance(time);
    return script->rows_listed;
  }

  std::function<caf::result<void>(actor*, const assignment&)> on_alarm
    = [](actor*, const assignment&) { return caf::unit; };
  /// The due time of the alarm that was set last, and how long after it each
  /// alarm came.
  duration due{0};
  std::vector<duration> delays;
  entity_alarm last;
  std::optional<entity_time> read_at_start;
  bool cannot_start = false;
};

BOOST_FIXTURE_TEST_SUITE(entity_alarms_suite, alarm_world)

// contract 401
BOOST_AUTO_TEST_CASE(
  an_alarm_comes_on_time_whether_or_not_its_entity_is_active) {
  auto home = serve("a");
  for (int seconds : {-5, 0, 1, 3, 4, 20, 100}) {
    value(home, "x", seconds);
    advance(seconds * 1s + 20s);
    BOOST_TEST(came_once_within(10ms));
    BOOST_TEST(last.due_us == due.count());
    BOOST_TEST(rows("#") == 0u);
  }
  BOOST_TEST(failed->all.empty());
}

// contract 401
BOOST_AUTO_TEST_CASE(an_alarm_outlasts_a_move_a_crash_and_a_night) {
  auto client = serve("client", false);
  auto first = serve("a");
  value(client, "x", 10);
  ask<entities_stopped>(first, stop_entities{});
  serve("b");
  advance(20s);
  BOOST_TEST(came_once_within(10ms));
  value(client, "x", 40);
  kill("b");
  auto third = serve("c");
  advance(50s);
  BOOST_TEST(came_once_within(10ms));
  value(client, "x", 3600);
  ask<entities_stopped>(third, stop_entities{});
  advance(9h);
  serve("d");
  advance(5s);
  BOOST_TEST(came_once_within(8h + 2s));
}

// contract 402
BOOST_AUTO_TEST_CASE(an_alarm_can_be_moved_and_cancelled) {
  auto home = serve("a");
  for (auto pause : {0s, 2s, 10s}) {
    for (int seconds : {3, 30}) {
      value(home, "x", 20);
      advance(pause);
      value(home, "x", seconds);
      advance(35s);
      BOOST_TEST(came_once_within(10ms));
    }
    value(home, "x", 20);
    advance(pause);
    value(home, "x", order{"cancel"});
    BOOST_TEST(rows("#wake") + rows("#alarm") == 0u);
    advance(25s);
    BOOST_TEST(delays.empty());
  }
}

// contract 402
BOOST_AUTO_TEST_CASE(an_alarm_that_keeps_moving_costs_few_writes) {
  auto client = serve("client", false);
  serve("a");
  for (auto crashes : {false, true}) {
    value(client, "x", 40);
    script->seen.clear();
    for (int i = 0; i < 1000; ++i) {
      advance(5ms);
      value(client, "x", 40);
    }
    BOOST_TEST(script->seen.size() < 1050u);
    BOOST_TEST(rows("#wake") + rows("#alarm") == 2u);
    if (crashes) {
      kill("a");
      serve("b");
    }
    advance(50s);
    BOOST_TEST(came_once_within(crashes ? 1010ms : 10ms));
  }
}

// contract 401
BOOST_AUTO_TEST_CASE(neither_a_state_nor_a_reply_overtakes_its_alarm) {
  auto home = serve("a");
  advance(2s);
  refuse(ec::unavailable, ec::none,
         [](auto& op) { return op.work_id.find("#wake") != order::npos; });
  auto& stored = call(home, "x", 30);
  auto& bare = call(home, "y", order{"only alarm"});
  advance(3s);
  BOOST_TEST(stored.count + bare.count == 0);
  BOOST_TEST(!record("x").state);
  script->filter = nullptr;
  BOOST_TEST((await(stored).value && await(bare).value));
  refuse(ec::store_failed, ec::none,
         [](auto& op) { return op.work_id.find("#alarm") != order::npos; });
  BOOST_TEST(!await(call(home, "x", 5)).value);
  BOOST_TEST(says(await(call(home, "y", order{"cancel"})), ec::unknown_outcome,
                  "its alarm"));
  BOOST_TEST(record("x").state.value_or("") == "30");
  script->filter = nullptr;
  advance(30s);
  BOOST_TEST(delays.size() == 2u);
}

// contract 403
BOOST_AUTO_TEST_CASE(an_alarm_that_fails_comes_again_after_a_growing_pause) {
  options.timeout = 2s;
  on_alarm = [this](actor* me, const assignment& job) -> caf::result<void> {
    if (last.attempt == 1)
      return fail(ec::work_failed);
    if (last.attempt == 2)
      throw std::runtime_error{"as ordered"};
    if (last.attempt == 3)
      me->quit(fail(ec::work_failed));
    if (last.attempt == 4)
      finish(me, job, leasehold::failed("as ordered"));
    if (last.attempt == 5)
      return caf::delegated<void>{};
    return caf::unit;
  };
  value(serve("a"), "x", 1);
  advance(12s);
  BOOST_TEST(rows("#retry") == 1u);
  advance(50s);
  BOOST_TEST_REQUIRE(delays.size() == 6u);
  for (std::size_t i = 1; i < delays.size(); ++i)
    BOOST_TEST((delays[i] - delays[i - 1] >= 500ms * (1 << i)));
  BOOST_TEST(last.due_us == due.count());
  BOOST_TEST(rows("#") == 0u);
}

BOOST_AUTO_TEST_CASE(a_trigger_has_failing_alarms_tried_now) {
  auto resting = [this](duration time) { return advance(time), true; };
  auto home = serve("a");
  value(home, "later", 100'000);
  on_alarm = [](auto*, auto&) { return fail(ec::work_failed, "declined"); };
  for (const auto* id : {"x", "y"})
    value(home, id, 1);
  // Whatever the jitter, no retry is due between 77 s and 128 s.
  advance(90s);
  auto entity = options.type + ':';
  BOOST_TEST(fleet::trigger(data, {entity + "later"}, resting)
               .matches(ec::invalid_argument));
  // The entity is inactive in the first round, and active in the second.
  for (int round = 0; round < 2; ++round) {
    auto before = delays.size();
    auto got = fleet::trigger(
      data, {.work_id = entity + "x", .wait = true, .timeout = 2s}, resting);
    BOOST_TEST(got.value().note.detail.ends_with("declined"));
    BOOST_TEST(delays.size() == before + 1);
  }
  on_alarm = [](auto*, auto&) { return caf::unit; };
  auto got = fleet::trigger(
    data, {.wait = true, .timeout = 2s, .prefix = entity}, resting);
  BOOST_TEST_REQUIRE(got.value().units.size() == 2u);
  for (auto& x : got.value().units)
    BOOST_TEST(is_success(x.ending));
  advance(40s);
  BOOST_TEST(rows("#retry") == 0u);
}

// contract 403
BOOST_AUTO_TEST_CASE(an_alarm_waits_for_an_entity_that_cannot_start) {
  value(serve("a"), "x", 10);
  cannot_start = true;
  advance(35s);
  BOOST_TEST(starts == 6);
  cannot_start = false;
  advance(20s);
  BOOST_TEST(came_once_within(40s));
}

BOOST_AUTO_TEST_CASE(a_handler_sets_the_next_alarm_even_if_it_ends_its_entity) {
  on_alarm = [this](actor* me, const assignment& job) {
    due = set_entity_alarm(job, 3s).time_since_epoch();
    if (delays.size() % 2 == 0)
      finish(me, job, succeeded("1"));
    return caf::unit;
  };
  value(serve("a"), "x", 3);
  advance(31s);
  BOOST_TEST_REQUIRE(delays.size() == 10u);
  BOOST_TEST(
    (std::ranges::min(delays) >= 0s && std::ranges::max(delays) <= 10ms));
}

BOOST_AUTO_TEST_CASE(distant_and_paused_alarms_cost_few_reads_and_hide_none) {
  auto home = serve("a");
  auto other = 1 - fleet::shard_of("x", 2);
  advance(2s);
  BOOST_TEST(
    fleet::pause(admin,
                 {.prefix = fleet::shard_work_id("n", other), .stop = true},
                 waiting)
      .ok());
  advance(1min);
  auto without = rows_listed_in(1min);
  put_markers(3000, 1 - other, 7 * 24h);
  BOOST_TEST(rows_listed_in(1min) <= without + 50);
  put_markers(3000, other, -1h);
  value(home, "x", 90);
  BOOST_TEST(rows_listed_in(2min) <= 2 * (without + 4100));
  BOOST_TEST(came_once_within(10ms));
  BOOST_TEST(
    fleet::resume(admin, {.prefix = fleet::shard_work_id("n", other)}, waiting)
      .ok());
  advance(3s);
  BOOST_TEST(rows("#wake") == 3000u);
  BOOST_TEST(rows(":") == 1u);
  BOOST_TEST(starts == 2);
}

BOOST_AUTO_TEST_CASE(a_child_may_set_the_alarm_of_its_entity) {
  options.make = worker_from([this](actor* me, const assignment& job) {
    auto child = spawn_worker_child(
      me, job, [=, this](actor* own) { return sleeper(own, job); });
    return caf::behavior{
      [=](int seconds) { return post(me, seconds).delegate(child); },
      [this](const entity_alarm&) {
        delays.push_back(duration{store_now()} - due);
      }};
  });
  value(serve("a"), "x", 20);
  advance(40s);
  BOOST_TEST(came_once_within(10ms));
}

BOOST_AUTO_TEST_CASE(more_alarms_than_active_entities_all_come) {
  options.max_active = 8;
  auto home = serve("a");
  advance(2s);
  for (int i = 0; i < 100; ++i)
    value(home, std::to_string(i), 10);
  advance(11s);
  BOOST_TEST(delays.size() == 100u);
  BOOST_TEST(failed->all.empty());
}

// contract 430
BOOST_AUTO_TEST_CASE(a_crash_in_the_handler_counts_as_an_attempt) {
  options.timeout = 1h;
  on_alarm = [](auto*, auto&) { return caf::delegated<void>{}; };
  value(serve("0"), "x", 1);
  for (std::uint32_t attempt = 1; attempt < 4; ++attempt) {
    advance(50s);
    BOOST_TEST(delays.size() == attempt);
    BOOST_TEST(last.attempt == attempt);
    BOOST_TEST(last.due_us == due.count());
    kill(std::to_string(attempt - 1));
    serve(std::to_string(attempt));
  }
}

// contract 431
BOOST_AUTO_TEST_CASE(alarms_that_wait_leave_room_unless_they_have_a_limit) {
  options.timeout = 20s;
  on_alarm = [](auto*, auto&) { return caf::delegated<void>{}; };
  for (auto [limit, count] : {std::pair{0u, 1100u}, {5u, 5u}}) {
    options.max_alarms = limit;
    options.type += 'n';
    auto home = serve(options.type);
    advance(2s);
    for (int i = 0; i < (limit == 0 ? 1100 : 20); ++i)
      call(home, std::to_string(i), 1);
    delays.clear();
    advance(2s);
    BOOST_TEST(delays.size() == count);
    post_anon(home, stop_entities{stop_mode::now});
  }
}

// contract 431
BOOST_AUTO_TEST_CASE(under_one_limit_an_alarm_that_keeps_failing_gets_a_turn) {
  options.max_alarms = 1;
  options.timeout = 2s;
  std::uint32_t attempts = 0;
  on_alarm = [&](auto*, auto& job) -> caf::result<void> {
    if (!job.tok.work_id().ends_with(":bad"))
      return caf::delegated<void>{};
    attempts = last.attempt;
    return fail(ec::work_failed);
  };
  auto home = serve("a");
  value(home, "bad", 1);
  advance(12s);
  BOOST_TEST(attempts == 4u);
  // The alarms of these entities hang, so one after the other they use up
  // `max_alarms` for a minute.
  for (int i = 0; i < 30; ++i)
    call(home, std::to_string(i), i);
  advance(30s);
  BOOST_TEST(attempts > 4u);
  on_alarm = [](auto*, auto&) { return caf::unit; };
}

// contract 402
BOOST_AUTO_TEST_CASE(a_request_that_declines_keeps_the_time_that_it_moved) {
  auto home = serve("a");
  value(home, "x", 10);
  await(call(home, "x", order{"move and decline"}));
  advance(20s);
  BOOST_TEST(came_once_within(10ms));
  advance(90s);
  BOOST_TEST(std::exchange(delays, {}).size() == 1u);
  value(home, "x", 200);
  await(call(home, "x", order{"move and decline"}));
  advance(210s);
  BOOST_TEST(std::exchange(delays, {}).size() == 2u);
  value(home, "x", 10);
  await(call(home, "x", order{"cancel and decline"}));
  advance(20s);
  BOOST_TEST(delays.empty());
}

// contract 432
BOOST_AUTO_TEST_CASE(an_entity_can_read_its_alarm_from_its_start_on) {
  options.reads_alarms = true;
  auto home = serve("a");
  BOOST_TEST(value(home, "x", order{"has alarm"}) == 0);
  value(home, "x", 60);
  BOOST_TEST(value(home, "x", order{"has alarm"}) == 1);
  advance(20s);
  BOOST_TEST(value(home, "x", order{"has alarm"}) == 1);
  BOOST_TEST((read_at_start == entity_time{due}));
  read_at_start.reset();
  advance(41s);
  BOOST_TEST(came_once_within(10ms));
  BOOST_TEST((read_at_start == entity_time{due}));
  BOOST_TEST(value(home, "x", order{"has alarm"}) == 0);
  advance(20s);
  BOOST_TEST(value(home, "x", order{"has alarm"}) == 0);
  advance(20s);
  BOOST_TEST(rows("#") == 0u);
}

BOOST_AUTO_TEST_CASE(without_the_option_reading_the_alarm_names_it) {
  auto& got = await(call(serve("a"), "x", order{"has alarm"}));
  BOOST_TEST(detail_of(got.error).find("reads_alarms") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(an_id_that_is_too_long_for_an_alarm_is_named) {
  auto home = serve("a");
  value(home, std::string(449, 'x'), 1);
  advance(2s);
  BOOST_TEST(came_once_within(10ms));
  BOOST_TEST(says(await(call(home, std::string(450, 'x'), 1)),
                  ec::unknown_outcome, "use at most 450"));
}

// contract 404
BOOST_AUTO_TEST_CASE(
  no_alarm_brings_back_an_entity_that_is_retired_or_deleted) {
  auto home = serve("a");
  for (const auto* id : {"retire", "delete", "forgotten"})
    value(home, id, 20);
  advance(10s);
  for (const auto* id : {"retire", "delete"})
    value(home, id, order{id});
  BOOST_TEST(rows(":delete") == 0u);
  BOOST_TEST(rows("#alarm") == 1u);
  data.execute(std::vector{
    backend::operation::forget(fleet::token_of_row(record("forgotten")))});
  advance(20s);
  BOOST_TEST(starts == 5);
  BOOST_TEST(rows("") == 1u);
  BOOST_TEST(record("retire").exit == exit_mode::retired);
  BOOST_TEST(value(home, "delete", order{"read"}) == 0);
}

// contract 404
BOOST_AUTO_TEST_CASE(a_retired_entity_stays_so_until_it_writes) {
  auto home = serve("a");
  for (order what :
       {"read", "cancel", "write", "write past the lease", "only alarm"}) {
    value(home, what, 7);
    value(home, what, order{"retire"});
    BOOST_TEST(value(home, what, order{"read"}) == 7);
    value(home, what, what);
    advance(10s);
    BOOST_TEST((record(what).exit == exit_mode::retired)
                 == (what == "read" || what == "cancel"),
               what);
  }
}

// contract 355
BOOST_AUTO_TEST_CASE(a_contended_alarm_gives_one_of_the_three_answers) {
  options.timeout = 1min;
  refuse(ec::lease_held, ec::none,
         [](auto& op) { return op.work_id.ends_with("#alarm:x"); });
  BOOST_TEST(says(await(call(serve("a"), "x", 5)), ec::unknown_outcome,
                  "not free in time"));
}

BOOST_AUTO_TEST_CASE(the_longest_delay_and_the_last_time_mean_never) {
  auto home = serve("a");
  for (order what : {"never", "at no time"})
    value(home, what, what);
  advance(10s);
  BOOST_TEST((delays.empty() && rows("#wake") == 2u));
}

// contract 402
BOOST_AUTO_TEST_CASE(a_cancel_is_in_doubt_while_its_final_state_is) {
  auto home = serve("a");
  value(home, "x", 40);
  refuse(ec::unavailable, ec::none,
         [](auto& op) { return op.work_id.ends_with("/n:x"); });
  BOOST_TEST(code_of(await(call(home, "x", order{"cancel and finish"})).error)
             == ec::unknown_outcome);
}

// contract 404, 405
BOOST_AUTO_TEST_CASE(a_short_outage_does_not_change_how_a_record_ends) {
  auto home = serve("a");
  for (const auto* id : {"x", "y"})
    value(home, id, 60);
  value(home, "x", order{"retire"});
  for (const auto* id : {"x", "empty"})
    value(home, id, order{"read"});
  advance(3s);
  script->refuse = ec::unavailable;
  value(home, "y", order{"retire"});
  advance(10s);
  script->refuse = ec::none;
  advance(10s);
  BOOST_TEST(rows("") == 2u);
  for (const auto* id : {"x", "y"})
    BOOST_TEST(record(id).exit == exit_mode::retired);
}

// contract 405
BOOST_AUTO_TEST_CASE(a_record_without_state_and_alarm_goes_by_itself) {
  auto home = serve("a");
  for (order what : {"read", "only alarm", "write past the lease"})
    value(home, what, what);
  advance(10s);
  value(home, "only alarm", order{"read"});
  advance(10s);
  BOOST_TEST(rows(":") == 2u);
  advance(20s);
  BOOST_TEST(came_once_within(10ms));
  BOOST_TEST(rows("") == 1u);
  BOOST_TEST(record("write past the lease").state.value_or("") == "99");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace entities_test
