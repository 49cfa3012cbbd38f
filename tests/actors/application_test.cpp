// SPDX-License-Identifier: Apache-2.0
//
// The features that a CAF application uses first, tested with the public test
// kit.
#include "leasehold/lock_actor.hpp"
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

namespace application_test {

using namespace leasehold;
using namespace std::chrono_literals;

using adder = actor_with<caf::result<int>(int)>;

/// Counts how many actor states are alive.
struct tally {
  static inline const auto all = std::make_shared<int>();
  std::shared_ptr<int> own = all;
};

caf::behavior stateful(caf::stateful_actor<tally>*, const assignment&, int by) {
  return {[by](int n) { return n + by; }};
}

adder::behavior_type typed(adder::stateful_pointer<tally> self, assignment job,
                           const std::string& state, int by) {
  return {[=](int n) { return store_then(self, job, state, n + by); }};
}

adder::behavior_type without_self(const assignment&) {
  return {[](int n) { return n + 2; }};
}

struct state_class {
  state_class(adder::pointer, const assignment&, int step) : by(step) {
    // nop
  }

  adder::behavior_type make_behavior() {
    return {[this](int n) { return n + by; }};
  }

  int by;
};

/// Refuses negative numbers.
struct number_codec {
  codec_result<std::string> encode(int n) const {
    if (n < 0)
      return codec_error{ec::invalid_argument, "negative"};
    return std::to_string(n);
  }

  template <class T>
  codec_result<T> decode(std::string_view bytes) const {
    return std::stoi(std::string{bytes});
  }
};

bool has(const std::string& text, std::string_view part) {
  BOOST_TEST_INFO(text);
  return text.find(part) != std::string::npos;
}

BOOST_AUTO_TEST_SUITE(application_suite)

// contract 364
BOOST_AUTO_TEST_CASE(each_form_of_worker_serves_and_ends_with_its_lease) {
  std::vector forms{worker_from(stateful, 2), worker_from(typed, "s", 2),
                    worker_from<caf::hidden>(without_self)};
#if !LEASEHOLD_CAF_017
  forms.push_back(worker_from(caf::actor_from_state<state_class>, 2));
#endif
  test_kit kit;
  for (auto& form : forms) {
    const auto& job = kit.start("w", form);
    BOOST_TEST(kit.ask<int>(job.worker, 1).value() == 3);
    BOOST_TEST(detail::gate::of(job.worker) != nullptr);
    kit.lose("w");
    BOOST_TEST(code_of(job.error) == ec::fenced);
    BOOST_TEST(tally::all.use_count() == 1);
  }
  BOOST_TEST(kit.state("w").value() == "s");
}

BOOST_AUTO_TEST_CASE(an_actor_stores_a_value_or_hears_why_its_codec_failed) {
  auto store = [](auto* self, const assignment& job, int change) {
    auto n = restore<int>(job.found, number_codec{}).value() + change;
    checkpoint(self, job, n, number_codec{}).then([](confirmation) {});
  };
  test_kit kit;
  kit.set_state("w", "5");
  kit.await(kit.start("w", worker_from(store, 2)));
  const auto& refused = kit.start("w", worker_from(store, -9));
  kit.await(refused);
  BOOST_TEST(has(render(refused.error), "negative"));
  BOOST_TEST(kit.state("w").value() == "7");
}

BOOST_AUTO_TEST_CASE(a_loss_in_the_kit_comes_before_the_next_message) {
  auto steps = 0;
  test_kit kit;
  const auto& job = kit.start("w", worker_from([&](const assignment&) {
                                return caf::behavior{[&](int) { ++steps; }};
                              }));
  for (int i = 0; i < 9; ++i)
    post_anon(job.worker, i);
  BOOST_TEST(kit.run_until([&] { return steps == 3; }));
  BOOST_TEST(code_of(kit.start("w", worker_from(stateful, 1), "b").error)
             == ec::lease_held);
  post_anon(job.worker, 0);
  auto before = steps;
  kit.take_store_away();
  kit.lose("w");
  BOOST_TEST(steps == before);
  BOOST_TEST(code_of(job.error) == ec::fenced);
  BOOST_TEST(kit.elapsed().count() == 0);
  BOOST_CHECK_THROW(kit.lose("other"), std::invalid_argument);
  BOOST_CHECK_THROW(kit.lose("w"), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(the_kit_throws_when_time_stands_still) {
  struct impatient_kit : test_kit<> {
    impatient_kit() {
      most_steps_ = 1000;
    }
  } kit;

  auto restless = kit.track(kit.sys.spawn([](caf::event_based_actor* self) {
    return caf::behavior{[self](int n) { post_anon(caf::actor{self}, n); }};
  }));
  post_anon(restless, 1);
  BOOST_CHECK_EXCEPTION(kit.advance(1s), std::runtime_error,
                        [](auto& x) { return has(x.what(), "stands still"); });
}

BOOST_AUTO_TEST_CASE(the_kit_ends_what_a_test_leaves_running) {
  {
    test_kit kit;
    auto work = worker_from(typed, "s", 1);
    BOOST_TEST(kit.stop(kit.start("w", work)));
    kit.start("w", work);
    auto region = *spawn_entities(kit.sys, {"n", kit.lease(), work, 2});
    BOOST_TEST(kit.ask<int>(entity<adder>(region, "x"), 1).value() == 2);
    post_anon(*spawn_pool(kit.sys, {kit.lease(), {"p"}, work, {}, 0, {}, {}}),
              run_pool{});
    kit.advance(5s);
    BOOST_TEST(tally::all.use_count() == 4);
  }
  BOOST_TEST(tally::all.use_count() == 1);
}

BOOST_AUTO_TEST_CASE(caf_prints_the_name_and_the_text_of_an_error) {
  test_kit kit;
  auto why = fail(ec::lease_held, "b has it");
  for (const auto* part : {"lease_held", "b has it"}) {
    BOOST_TEST(has(caf::to_string(why), part));
    BOOST_TEST(has(caf::deep_to_string(why), part));
  }
#if LEASEHOLD_CAF_017
  BOOST_TEST(kit.sys.render(why) == "lease_held: b has it");
#endif
}

// contract 366
BOOST_AUTO_TEST_CASE(the_log_tells_of_an_outage_without_a_flood) {
  struct : window_clock {
    window_time now() const noexcept override {
      return shown;
    }

    window_time shown{0};
  } clock;

  std::vector<std::string> lines;
  auto log = log_events(
    {.write = [&](bool, const std::string& x) { lines.push_back(x); },
     .clock = &clock});
  test_kit kit;
  kit.lease("a", {.observer = log});
  for (int i = 0; i < 2; ++i)
    kit.start("w", worker_from(stateful, 1));
  BOOST_TEST(lines.empty());
  kit.take_store_away();
  for (int i = 0; i <= 25; ++i) {
    clock.shown = i == 25 ? 1min : 0min;
    kit.start("x", worker_from(stateful, 1));
  }
  BOOST_TEST_REQUIRE(lines.size() == 11u);
  BOOST_TEST(has(lines[0], "\"x\" could not be acquired: unavailable: the"));
  BOOST_TEST(has(lines[10], "15 like this were left out"));
  log->on_event({.kind = event_kind::entity_failed,
                 .work_id = "e",
                 .result = {.code = ec::work_failed, .detail = "two\nlines"}});
  BOOST_TEST(lines.back() == "\"e\" failed: work_failed: two lines");
}

BOOST_AUTO_TEST_CASE(a_verbose_log_tells_of_each_start_and_end) {
  for (auto verbose : {false, true}) {
    std::string text;
    test_kit kit;
    pool_options options;
    options.lease = kit.lease();
    options.work_ids = {"w"};
    options.work = worker_from(
      [](auto* self, const assignment& job) { finish(self, job, retired()); });
    options.observer = log_events(
      {.verbose = verbose, .write = [&](bool is_problem, const std::string& x) {
         text += is_problem ? "" : x;
       }});
    post_anon(kit.track(*spawn_pool(kit.sys, options)), run_pool{});
    kit.advance(5s);
    BOOST_TEST(has(text, "\"w\" was acquired with token") == verbose);
    BOOST_TEST(has(text, "\"w\" was released as retired") == verbose);
  }
}

// contract 367
BOOST_AUTO_TEST_CASE(a_typed_actor_follows_a_holder_until_it_cancels) {
  using listener = actor_with<caf::result<void>(fleet::holder_info)>;
  std::string heard;
  test_kit kit;
  auto whom = kit.sys.spawn([&]() -> listener::behavior_type {
    return {[&](const fleet::holder_info& x) { heard += x.holder_id + '.'; }};
  });
  auto control = *spawn_fleet(kit.sys, store_of(kit.lease()));
  auto watch = *follow_holder(control, "w", whom);
  BOOST_TEST(!!follow_holder(control, "dropped", whom));
  BOOST_TEST(!follow_holder(control, "", whom));
  whom = nullptr;
  kit.run();
  kit.start("w", worker_from(stateful, 1));
  kit.advance(2s);
  BOOST_TEST(heard == ".a.");
  watch.cancel();
  kit.lose("w");
  kit.advance(1min);
  BOOST_TEST(heard == ".a.");
  // No timer is left that would ask the store.
  BOOST_TEST(kit.advance(1min) == 0u);
}

// contract 353
BOOST_AUTO_TEST_CASE(a_state_that_is_refused_ends_its_worker_with_that_reason) {
  test_kit kit;
  auto lease = kit.lease("a", {.max_state_bytes = 3});
  auto work = worker_from(typed, "too long", 1);
  auto region = *spawn_entities(kit.sys, {"n", lease, work, 1});
  const auto& job = kit.start("w", work);
  for (const auto& whom : {entity(region, "x"), job.worker})
    BOOST_TEST(code_of(kit.ask<int>(whom, 1).error()) == ec::state_too_large);
  kit.run();
  BOOST_TEST(code_of(job.error) == ec::state_too_large);
  BOOST_TEST(tally::all.use_count() == 1);
}

// contract 353
BOOST_AUTO_TEST_CASE(an_entity_that_stores_and_retires_at_once_still_replies) {
  auto work = worker_from([](auto* self, const assignment& job) {
    return caf::behavior{[=](const std::string& state) {
      finish(self, job, retired());
      return store_then(self, job, state, 1);
    }};
  });
  test_kit kit;
  auto lease = kit.lease("a", {.max_state_bytes = 3});
  auto region = *spawn_entities(kit.sys, {"n", lease, work, 1});
  for (std::string state : {"too long", "ok"}) {
    kit.start("w", reachable(work));
    for (const auto& whom : {entity(region, "x"), *reach(kit.sys, lease, "w")})
      BOOST_TEST(!!kit.ask<int>(whom, state) == (state == "ok"));
    kit.run();
    for (const auto* id : {"leasehold.entity/n:x", "w"})
      BOOST_TEST(
        kit.record(id)->exit
        == (state == "ok" ? exit_mode::retired : exit_mode::abandoned));
  }
}

// contract 355
BOOST_AUTO_TEST_CASE(an_error_of_an_entity_is_an_answer_and_misuse_is_named) {
  auto work = [](caf::event_based_actor* self, const assignment& job) {
    return caf::behavior{
      [](int) { return caf::make_error(caf::sec::invalid_argument); },
      [=](bool) {
        checkpoint(self, job, "1").then([=](confirmation) {
          (void)store_then(self, job, "2", 2);
        });
        return caf::delegated<int>{};
      }};
  };
  test_kit kit;
  auto whom = entity(
    *spawn_entities(kit.sys, {"n", kit.lease(), worker_from(work), 1}), "x");
  auto own = kit.ask<int>(whom, 1).error();
  BOOST_TEST((own == caf::sec::invalid_argument));
  BOOST_TEST(!matches(own, ec::unknown_outcome));
  BOOST_TEST(!has(render(own), "no answer"));
  BOOST_TEST(matches(caf::sec::request_timeout, ec::unknown_outcome));
  BOOST_TEST(has(render(kit.ask<int>(whom, true).error()), "the promise"));
  const auto& job = kit.start("w", reachable(worker_from(work)));
  BOOST_TEST(has(render(kit.ask<int>(job.worker, 1).error()), "`reach`"));
}

// contract 360
BOOST_AUTO_TEST_CASE(an_entity_that_is_overdue_has_time_for_its_last_state) {
  auto slow = [](caf::event_based_actor* self, const assignment& job) {
    return exit_aware(
      self,
      [self](caf::exit_msg&) {
        post(self, true).delay(1s).send(caf::actor{self});
      },
      [=](bool) { finish(self, job, succeeded("last")); },
      [](int) { return caf::delegated<int>{}; });
  };
  test_kit kit;
  auto region
    = *spawn_entities(kit.sys, {"n", kit.lease(), worker_from(slow), 1});
  BOOST_TEST(code_of(kit.ask<int>(entity(region, "x"), 1).error())
             == ec::unknown_outcome);
  kit.advance(5s);
  BOOST_TEST(kit.state("leasehold.entity/n:x").value_or("") == "last");
}

// contract 392
BOOST_AUTO_TEST_CASE(nothing_is_kept_for_a_caller_that_has_ended) {
  auto check = [](const char* id, auto receiver, auto request) {
    // Each round lets the caller end one step later. The last round is the one
    // in which the store grants the lease before the caller ends.
    for (auto steps = 0, is_granted = 0; is_granted == 0; ++steps) {
      test_kit kit;
      auto first = kit.ask<grant>(kit.lease("b"), acquire_request{id}).value();
      auto whom = kit.track(receiver(kit));
      auto is_held = [&] {
        auto row = kit.record(id);
        return row && row->holder_id == "a" && row->exit == exit_mode::none;
      };
      {
        caf::scoped_actor caller{kit.sys};
        post(caller, request).send(caf::actor_cast<caf::actor>(whom));
        kit.advance(1s);
        post_anon(kit.lease("b"),
                  release_request{first.tok, exit_mode::retired});
        auto left = steps;
        BOOST_TEST_REQUIRE(
          kit.run_until([&] { return is_held() || left-- == 0; }, 5s));
        is_granted = is_held() ? 1 : 0;
      }
      kit.advance(5s);
      BOOST_TEST(kit.record(id)->exit == exit_mode::retired);
    }
  };
  auto lease = [](test_kit<>& kit) { return kit.lease(); };
  auto lock = [](test_kit<>& kit) {
    return *spawn_lock(kit.sys, kit.lease(), "w", {});
  };
  check("w", lease, acquire_request{"w", true});
  check("w#1", lease,
        acquire_request{.work_id = "w", .wait = true, .places = 1});
  check("w", lock, lock_request{1h});
}

BOOST_AUTO_TEST_CASE(a_handover_in_the_kit_takes_the_same_short_time_each_run) {
  auto hand_over = [] {
    test_kit kit;
    for (const auto* holder : {"a", "b"}) {
      pool_options options;
      options.lease = kit.lease(holder);
      options.work_ids = {"w"};
      options.work = worker_from(without_self);
      options.random = seeded_random(1);
      post_anon(kit.track(*spawn_pool(kit.sys, options)), run_pool{});
      kit.advance(5s);
    }
    auto control = kit.track(*spawn_fleet(kit.sys, kit.store()));
    fleet::handover_request request{.work_ids = {"w"}};
    BOOST_TEST(!!kit.ask<fleet::handover_report>(control, request));
    BOOST_TEST(kit.record("w")->holder_id == "b");
    // The kit must also shut down while a call is in progress.
    post_anon(control, request);
    kit.run();
    return (kit.elapsed() - 10s) / 1us;
  };
  auto took = hand_over();
  BOOST_TEST(took < 3'000'000);
  for (int i = 0; i < 5; ++i)
    BOOST_TEST(hand_over() == took);
}

BOOST_AUTO_TEST_CASE(the_log_says_once_that_an_outage_is_over) {
  std::vector<std::string> lines;
  auto log = log_events(
    {.write = [&](bool, const std::string& x) { lines.push_back(x); }});
  for (auto code : {ec::none, ec::unavailable, ec::none, ec::none})
    log->on_event({.kind = event_kind::renew, .result = {code}});
  BOOST_TEST_REQUIRE(lines.size() == 2u);
  BOOST_TEST(lines[1] == "the store answers again");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace application_test
