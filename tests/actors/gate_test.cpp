// SPDX-License-Identifier: Apache-2.0
//
// No handler of a worker begins after its window has closed. These tests close
// the window by suspending the machine, which no message announces until the
// RENEWAL next reads the clocks.
#include "leasehold/runner.hpp"
#include "leasehold/worker.hpp"

#include "support/pool_world.hpp"

#include <boost/test/unit_test.hpp>

namespace gate_test {

using namespace leasehold;
using namespace std::chrono_literals;

using on_message = std::function<void()>;

using counting_actor = actor_with<caf::result<std::int32_t>(std::int32_t)>;

/// A worker that does not monitor its HOLD.
template <class Base>
class careless : public Base {
public:
  careless(caf::actor_config& cfg, const assignment&, on_message fn)
    : Base(cfg), fn_(std::move(fn)) {
    // nop
  }

protected:
  typename Base::behavior_type make_behavior() override {
    return {[this](std::int32_t x) {
      fn_();
      return x;
    }};
  }

private:
  // These members hide those of CAF's actors, which must not break the gate.
  [[maybe_unused]] int initialize = 0, resume = 0, consume = 0, cleanup = 0,
                       alive = 0;

  on_message fn_;
};

struct label {
  std::string text;
};

/// A worker that overrides CAF's `resume`, which leasehold's gate (the check of
/// the window before each handler) needs too.
class traced : public caf::event_based_actor {
public:
  traced(caf::actor_config& cfg, const assignment&, int* turns)
    : caf::event_based_actor(cfg), turns_(turns) {
    // nop
  }

  resume_result resume(detail::executor* unit, std::size_t most) override {
    ++*turns_;
    return caf::event_based_actor::resume(unit, most);
  }

protected:
  caf::behavior make_behavior() override {
    return {[](std::int32_t) {}};
  }

private:
  int* turns_;
};

#ifndef __clang__
struct labelled : caf::event_based_actor, virtual label {
  labelled(caf::actor_config& cfg, const assignment&);
};

static_assert(!detail::gateable<labelled, assignment>);
#endif

struct fixture : test::pool_world {
  caf::actor worker;
  std::shared_ptr<test::witness> end;
  std::shared_ptr<answer<run_result>> out;
  int handled = 0;

  /// The third message takes longer than the window.
  on_message count = [this] {
    if (++handled == 3)
      slept += 31s;
  };

  ~fixture() override {
    end_all();
  }

  void start(const worker_factory& work) {
    runner_options options;
    options.lease = a;
    options.work = [this, work](caf::actor_system& system, assignment job) {
      return worker = track(work(system, std::move(job)));
    };
    out = call<run_result>(track(*spawn_runner(sys, options)), run_work{"w"});
    BOOST_TEST_REQUIRE(static_cast<bool>(worker));
    end = watch(worker);
  }

  void flood() {
    for (std::int32_t i = 0; i < 100; ++i)
      post_anon(worker, i);
    run();
  }

  void check_ended(ec why = ec::lease_window_exhausted) {
    advance(2s);
    BOOST_TEST_REQUIRE(end->reason.has_value());
    BOOST_TEST(to_string(code_of(*end->reason)) == to_string(why));
    BOOST_TEST_REQUIRE(out->ended);
    BOOST_TEST(to_string(code_of(out->failed)) == to_string(why));
  }

  /// Returns an actor that never answers.
  caf::actor mute() {
    return spawn_fn([](caf::event_based_actor* me) -> caf::behavior {
      auto kept = std::make_shared<std::vector<caf::response_promise>>();
      return {[me, kept](std::int32_t) {
        return kept->emplace_back(me->make_response_promise());
      }};
    });
  }
};

BOOST_FIXTURE_TEST_SUITE(gate_suite, fixture)

// contract 344, 345
BOOST_AUTO_TEST_CASE(no_form_of_worker_handles_its_backlog_after_the_window) {
  for (const auto& work :
       {worker_from([this](caf::event_based_actor*, const assignment&) {
          return caf::behavior{[this](std::int32_t) { count(); }};
        }),
        worker_of<careless<caf::event_based_actor>>(count),
        worker_of<careless<counting_actor::base>>(count)}) {
    handled = 0;
    start(work);
    flood();
    BOOST_TEST(handled == 3);
    check_ended();
    BOOST_TEST(handled == 3);
    advance(31s);
  }
}

// contract 344
BOOST_AUTO_TEST_CASE(no_continuation_or_timeout_begins_after_the_window) {
  auto silent = mute();
  start(worker_from([&](caf::event_based_actor* me, const assignment&) {
    post(me, 1)
      .request(silent, 1ms)
      .then([](std::int32_t) {}, [this](const caf::error&) { ++handled; });
    return caf::behavior{[](std::int32_t) {},
                         caf::after(2ms) >> [this] { ++handled; }};
  }));
  slept += 31s;
  check_ended();
  BOOST_TEST(handled == 0);
}

// contract 345
BOOST_AUTO_TEST_CASE(a_worker_that_awaits_a_reply_ends_without_it) {
  auto silent = mute();
  start(worker_from([&](caf::event_based_actor* me, const assignment&) {
    post(me, 1)
      .request(silent, caf::infinite)
      .await([this](std::int32_t) { ++handled; },
             [this](const caf::error&) { ++handled; });
    return caf::behavior{[this](std::int32_t) { ++handled; }};
  }));
  flood();
  steal("w");
  advance(15s);
  check_ended(ec::fenced);
  BOOST_TEST(handled == 0);
}

// contract 345
BOOST_AUTO_TEST_CASE(a_request_to_a_worker_without_a_window_fails) {
  start(worker_of<careless<counting_actor::base>>(count));
  auto typed = caf::actor_cast<counting_actor>(worker);
  BOOST_TEST(ask<std::int32_t>(typed, 7) == 7);
  slept += 31s;
  BOOST_TEST(
    (ask_error<std::int32_t>(typed, 8) == caf::sec::request_receiver_down));
  BOOST_TEST(handled == 1);
}

// contract 345
BOOST_AUTO_TEST_CASE(a_monitor_of_the_workers_own_still_hears_of_the_loss) {
  std::vector<std::string> heard;
  auto other = mute();
  start(worker_from([&](caf::event_based_actor* me, const assignment& job) {
    auto watching = std::make_shared<internal::watches>(me);
    watching->add(me, other,
                  [&](const caf::error&) { heard.emplace_back("other"); });
    watching->add(me, job.hold, [&, me](const caf::error& why) {
      heard.push_back(to_string(code_of(why)));
      post(me, 1).send(caf::actor{me});
    });
    return caf::behavior{[this, watching](std::int32_t) { ++handled; }};
  }));
  slept += 31s;
  caf::anon_send_exit(other, caf::exit_reason::kill);
  check_ended();
  BOOST_TEST(heard == std::vector<std::string>{"lease_window_exhausted"});
  BOOST_TEST(handled == 0);
}

// contract 344
BOOST_AUTO_TEST_CASE(a_worker_whose_first_turn_comes_too_late_never_begins) {
  auto work = worker_from(
    [this](caf::event_based_actor*, const assignment&) { ++handled; });
  start([&](caf::actor_system& system, assignment job) {
    slept += 31s;
    return work(system, std::move(job));
  });
  check_ended();
  BOOST_TEST(handled == 0);
}

// contract 345
BOOST_AUTO_TEST_CASE(a_worker_that_finishes_too_late_ends_with_the_loss) {
  start(worker_from([this](caf::event_based_actor* me, const assignment& job) {
    return caf::behavior{[this, me, job](std::int32_t) {
      slept += 31s;
      finish(me, job, succeeded());
    }};
  }));
  flood();
  check_ended();
}

BOOST_AUTO_TEST_CASE(a_class_keeps_its_own_resume) {
  start(worker_of<traced>(&handled));
  flood();
  BOOST_TEST(handled > 0);
}

// contract 132
BOOST_AUTO_TEST_CASE(a_loss_stays_a_loss_if_the_worker_has_to_be_killed) {
  start([](caf::actor_system& system, const assignment&) {
    return system.spawn([](caf::event_based_actor* me) {
      return exit_aware(
        me, [](caf::exit_msg&) {}, [](std::int32_t) {});
    });
  });
  slept += 31s;
  advance(5s);
  BOOST_TEST((end->reason.value() == caf::exit_reason::kill));
  BOOST_TEST((code_of(out->failed) == ec::lease_window_exhausted));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace gate_test
