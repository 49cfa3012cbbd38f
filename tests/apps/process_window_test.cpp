// SPDX-License-Identifier: Apache-2.0

#include "leasehold/process/descriptor.hpp"

#include "process_support.hpp"

#include <atomic>

using namespace leasehold;
using namespace leasehold::process;
using namespace leasehold::process::test;

BOOST_FIXTURE_TEST_SUITE(process_window_suite, world)

BOOST_AUTO_TEST_CASE(stop_sends_the_signal_of_choice) {
  auto x = start(spec({"polite"}));
  output->wait_for("ready");
  aut->stop(x->id);
  auto result = x->result();
  BOOST_TEST((result.how == child_exit::kind::exited));
  BOOST_TEST(result.code == 7);
  BOOST_TEST(result.stop_requested);
  BOOST_TEST(!result.killed);
}

// hashicorp/consul#3572
BOOST_AUTO_TEST_CASE(a_stopped_child_can_react_to_the_stop_signal) {
  auto x = start(spec({"polite", "stopped"}));
  auto pid = numbers_in(output->wait_for("ready")).front();
  BOOST_REQUIRE(eventually([pid] {
    std::ifstream in{"/proc/" + std::to_string(pid) + "/stat"};
    std::string text;
    std::getline(in, text);
    return text.find(") T ") != std::string::npos;
  }));
  aut->stop(x->id);
  BOOST_TEST(x->result().code == 7);
}

BOOST_AUTO_TEST_CASE(who_ignores_the_signal_is_killed_after_the_grace) {
  auto what = spec({"stubborn", "3"});
  what.grace = 100ms;
  auto x = start(what);
  auto pids = numbers_in(output->wait_for("ready"));
  BOOST_TEST(pids.size() == 4u);
  aut->stop(x->id);
  auto result = x->result();
  BOOST_TEST(none_alive(pids));
  BOOST_TEST(result.code == SIGKILL);
  BOOST_TEST(result.killed);
}

BOOST_AUTO_TEST_CASE(work_behind_a_shell_has_its_grace_too) {
  for (auto number : {SIGTERM, SIGINT}) {
    auto x = start(spec({"wrapper"}));
    auto work = numbers_in(output->wait_for("ready")).front();
    if (number == SIGTERM)
      aut->stop(x->id);
    else
      // The work does not mind it, and is stopped in good order after that.
      aut->stop(x->id, "stop", number);
    output->wait_for("saved");
    auto result = x->result();
    BOOST_TEST((result.how == child_exit::kind::signalled));
    BOOST_TEST(result.code == number);
    BOOST_TEST(!result.killed);
    BOOST_TEST(!is_alive(work));
  }
}

BOOST_AUTO_TEST_CASE(what_stays_behind_a_shell_is_killed_after_the_grace) {
  auto what = spec({"wrapper"});
  what.grace = 1ms;
  auto x = start(what);
  auto work = numbers_in(output->wait_for("ready")).front();
  aut->stop(x->id);
  x->result();
  BOOST_TEST(!is_alive(work));
  BOOST_TEST(output->lines().size() == 1u);
}

// hashicorp/consul#9788: the child outlived its lock by far. Here nobody
// calls stop, and all of the group ignore signals.
BOOST_AUTO_TEST_CASE(nothing_of_it_outlives_the_window) {
  // Long enough for a busy machine to start four processes, and to end them.
  auto lease = window(25s);
  std::vector<std::unique_ptr<observed>> children;
  std::vector<pid_t> pids;
  for (auto i = 0; i < 5; ++i) {
    auto what = spec({"stubborn", "3"});
    what.window = lease;
    what.stop_before = 20500ms;
    what.kill_before = 20s;
    children.push_back(start(what));
    for (auto pid : numbers_in(output->wait_for("ready")))
      pids.push_back(pid);
  }
  for (auto& x : children) {
    auto result = x->result();
    BOOST_TEST(result.stop_requested);
    BOOST_TEST(result.killed);
  }
  BOOST_TEST(pids.size() == 20u);
  BOOST_TEST(none_alive(pids));
  BOOST_TEST((lease->until_end() > 0ns));
  BOOST_TEST((lease->until_end() <= 20s));
}

BOOST_AUTO_TEST_CASE(the_grace_does_not_reach_beyond_the_window) {
  auto what = spec({"stubborn", "1"});
  auto lease = window(26s);
  what.window = lease;
  what.grace = 1h;
  what.kill_before = 20s;
  auto x = start(what);
  output->wait_for("ready");
  aut->stop(x->id);
  BOOST_TEST(x->result().killed);
  BOOST_TEST((lease->until_end() > 0ns));
}

BOOST_AUTO_TEST_CASE(a_window_that_moves_in_time_keeps_the_child) {
  auto what = spec({"polite"});
  auto lease = window(15s);
  what.window = lease;
  what.stop_before = 10s;
  what.kill_before = 50ms;
  auto x = start(what);
  output->wait_for("ready");
  auto& clock = internal::system_window_clock();
  auto until = clock.now() + 5500ms;
  while (clock.now() < until) {
    BOOST_REQUIRE(lease->extend(clock.now() + 15s));
    BOOST_REQUIRE(
      (x->ended_future.wait_for(20ms) == std::future_status::timeout));
  }
  auto result = x->result(); // nobody renews any more
  BOOST_TEST(result.stop_requested);
  BOOST_TEST(result.code == 7);
}

BOOST_AUTO_TEST_CASE(a_lost_lease_stops_the_child_at_once) {
  auto what = spec({"polite"});
  auto lease = window(1h);
  what.window = lease;
  auto x = start(what);
  output->wait_for("ready");
  lease->lose(ec::fenced);
  aut->check_now(x->id);
  BOOST_TEST(x->result().code == 7);
}

// Otherwise an outage that costs n leases would take n * n checks.
BOOST_AUTO_TEST_CASE(a_lost_lease_checks_no_other_window) {
  static struct : window_clock {
    mutable std::atomic<int> reads{0};

    window_time now() const noexcept override {
      ++reads;
      return internal::system_window_clock().now();
    }
  } clock;

  auto what = spec({"polite"});
  what.window = std::make_shared<lease_window>(clock, clock.now() + 1h);
  auto bystander = start(what);
  auto lease = window(1h);
  what.window = lease;
  auto x = start(what);
  x->pid();
  clock.reads = 0;
  lease->lose(ec::fenced);
  aut->check_now(x->id);
  BOOST_TEST(x->result().stop_requested);
  BOOST_TEST(clock.reads == 0);
  end();
}

BOOST_AUTO_TEST_CASE(nothing_starts_when_the_window_is_over) {
  auto what = spec({"polite"});
  what.window = window(50ms);
  what.kill_before = 60ms;
  auto result = run(what);
  BOOST_TEST((result.how == child_exit::kind::not_started));
  BOOST_TEST(result.code == ECANCELED);
}

// hashicorp/consul#1155: a stop that arrives while the child is being started.
BOOST_AUTO_TEST_CASE(a_stop_right_after_the_start_is_not_forgotten) {
  for (auto i = 0; i < 100; ++i) {
    auto x = start(spec({"polite"}));
    aut->stop(x->id);
    auto result = x->result();
    BOOST_TEST(result.stop_requested);
    BOOST_TEST((result.code == 7 || result.code == SIGTERM));
    BOOST_TEST(!result.killed);
  }
}

BOOST_AUTO_TEST_CASE(what_a_child_leaves_behind_is_killed_after_the_grace) {
  auto what = spec({"scatter", "0"});
  what.grace = 100ms;
  auto x = start(what);
  auto pids = numbers_in(output->wait_for("ready"));
  auto result = x->result();
  BOOST_TEST(pids.size() == 5u);
  BOOST_TEST(none_alive(pids));
  BOOST_TEST(result.code == 0);
  BOOST_TEST(!result.killed);
}

BOOST_AUTO_TEST_CASE(what_a_child_leaves_behind_may_finish) {
  auto what = spec({"linger", "300"});
  what.grace = 1h;
  auto x = start(what);
  output->wait_for("done");
  BOOST_TEST(x->result().code == 0);
}

BOOST_AUTO_TEST_CASE(kill_ends_all_of_it) {
  auto x = start(spec({"scatter"}));
  auto pids = numbers_in(output->wait_for("ready"));
  aut->kill(x->id);
  BOOST_TEST(x->result().killed);
  BOOST_TEST(none_alive(pids));
}

BOOST_AUTO_TEST_CASE(signals_are_forwarded) {
  auto x = start(spec({"polite"}));
  output->wait_for("ready");
  aut->signal(x->id, SIGTERM);
  auto result = x->result();
  BOOST_TEST(result.code == 7);
  BOOST_TEST(!result.stop_requested);
}

// As when a pool begins a thousand commands.
BOOST_AUTO_TEST_CASE(many_tasks_at_once_hold_up_no_deadline) {
  constexpr auto count = 100;
  event_loop loop;
  auto done = 0;
  auto done_then = count;
  event_loop::timer timer;
  loop.arm(timer, loop.now() + 20ms, [&] { done_then = done; });
  for (auto i = 0; i < count; ++i)
    loop.inbox()->post([&] {
      ::poll(nullptr, 0, 2);
      if (++done == count)
        loop.stop();
    });
  loop.run();
  BOOST_TEST(done_then < count);
}

BOOST_AUTO_TEST_SUITE_END()
