// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/session/store_threads.hpp"
#include "leasehold/support/no_fork.hpp"

#include <boost/test/unit_test.hpp>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <future>
#include <latch>

using namespace leasehold::internal;
using namespace std::chrono_literals;

namespace {

/// How many of the standard signals could reach this thread.
int open_signals() {
  sigset_t mask;
  ::pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  auto count = 0;
  for (int i = 1; i < 32; ++i)
    if (i != SIGKILL && i != SIGSTOP && ::sigismember(&mask, i) == 0)
      ++count;
  return count;
}

bool is_main_thread_asleep() {
  std::string facts;
  std::getline(std::ifstream{"/proc/self/stat"}, facts);
  return facts.find(") S ") != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_SUITE(store_threads_suite)

BOOST_AUTO_TEST_CASE(a_thread_that_connects_blocks_all_signals) {
  auto before = open_signals();
  session_opener<int> opener{
    [](auto&) { return std::make_unique<int>(open_signals()); }, 60s};
  std::unique_ptr<int> seen;
  auto why
    = opener.connect(seen, limit_clock::now() + 60s, ok_reply<server_reply>);
  BOOST_TEST((why.ok() && *seen == 0));
  BOOST_TEST(open_signals() == before);
}

BOOST_AUTO_TEST_CASE(a_refusal_arrives_whole_while_newer_attempts_wait) {
  using leasehold::ec;
  auto open = [both = std::make_shared<std::latch>(2)](const opening& how) {
    if (how.others < 2)
      both->arrive_and_wait();
    if (how.others == 0)
      throw session_error{ec::store_failed, "no", ec::config_invalid};
    while (!how.stop.stop_requested())
      std::this_thread::sleep_for(1ms);
    return std::make_unique<int>();
  };
  session_opener<int> opener{open, 60s, 10ms};
  std::unique_ptr<int> none;
  auto why
    = opener.connect(none, limit_clock::now() + 60s, ok_reply<server_reply>);
  BOOST_TEST((why.code == ec::store_failed && why.also == ec::config_invalid));
  BOOST_TEST(why.detail == "no");
}

BOOST_AUTO_TEST_CASE(a_lasting_refusal_counts_though_its_call_has_ended) {
  using leasehold::ec;
  for (auto is_between_calls : {true, false}) {
    auto is_queued = std::make_shared<std::atomic<bool>>(true);
    auto has_begun = std::make_shared<std::atomic<bool>>(false);
    auto open = [=](const opening&) -> std::unique_ptr<int> {
      if (has_begun->exchange(true))
        throw std::runtime_error{"queued again"};
      is_queued->wait(true);
      throw session_error{ec::store_failed, "no", ec::config_invalid};
    };
    session_opener<int> opener{open, 60s, 1h};
    auto call = [&](auto limit) {
      std::unique_ptr<int> none;
      return opener.connect(none, limit_clock::now() + limit,
                            ok_reply<server_reply>);
    };
    auto without_attempt = has_begun.use_count();
    while (!*has_begun)
      BOOST_TEST((call(1ms).code == ec::unavailable));
    const std::jthread pooler{[&] {
      std::this_thread::sleep_for(is_between_calls ? 0ms : 50ms);
      *is_queued = false;
      is_queued->notify_all();
    }};
    while (is_between_calls && has_begun.use_count() > without_attempt)
      std::this_thread::yield();
    BOOST_TEST(call(60s).detail == "no");
  }
}

// contract 460
BOOST_AUTO_TEST_CASE(an_answered_login_outlasts_calls_and_has_few_rivals) {
  auto logins = std::make_shared<std::atomic<int>>(0);
  auto is_slow = std::make_shared<std::atomic<bool>>(true);
  auto open = [=](const opening& how) {
    // An answer in the future stands for a server that keeps sending.
    how.progress->answered_at = limit_clock::now() + 1h;
    ++*logins;
    is_slow->wait(true);
    return std::make_unique<int>();
  };
  session_opener<int> opener{open, 100ms, 100ms};
  std::unique_ptr<int> session;
  auto call = [&](auto limit) {
    return opener
      .connect(session, limit_clock::now() + limit, ok_reply<server_reply>)
      .ok();
  };
  while (*logins == 0)
    call(1ms);
  BOOST_TEST(!call(1s));
  *is_slow = false;
  is_slow->notify_all();
  BOOST_TEST(call(60s));
  BOOST_TEST(*logins < 5);
}

// contract 460
BOOST_AUTO_TEST_CASE(silent_attempts_give_way_and_end_with_the_first_success) {
  constexpr int silent = 20;
  auto ended = std::make_shared<std::latch>(silent);
  auto open = [ended](const opening& how) {
    const login_watch watch{how};
    if (how.others < silent) {
      login_watch::await(-1, POLLIN, limit_clock::now() + 1h);
      ended->count_down();
    }
    return std::make_unique<int>(how.others);
  };
  session_opener<int> opener{open, 60s, 1ms};
  std::unique_ptr<int> winner;
  auto why
    = opener.connect(winner, limit_clock::now() + 60s, ok_reply<server_reply>);
  BOOST_TEST_REQUIRE((why.ok() && *winner >= silent));
  ended->wait();
}

// contract 491
BOOST_AUTO_TEST_CASE(logins_that_await_a_greeting_leave_room_for_new_ones) {
  constexpr int swallowed = 20;
  auto is_stalled = std::make_shared<std::atomic<bool>>(true);
  auto open = [is_stalled](const opening& how) {
    how.progress->awaits_greeting = true;
    if (how.others < swallowed)
      is_stalled->wait(true);
    return std::make_unique<int>(how.others);
  };
  session_opener<int> opener{open, 60s, 1ms};
  std::unique_ptr<int> winner;
  auto why
    = opener.connect(winner, limit_clock::now() + 60s, ok_reply<server_reply>);
  BOOST_TEST((why.ok() && *winner >= swallowed));
  *is_stalled = false;
  is_stalled->notify_all();
}

// contract 491
BOOST_AUTO_TEST_CASE(the_delay_beside_logins_doubles_up_to_two_minutes) {
  BOOST_TEST((delay_beside_logins(1) == 2s && delay_beside_logins(3) == 8s));
  BOOST_TEST((delay_beside_logins(7) == 2min));
  BOOST_TEST((delay_beside_logins(100'000) == 2min));
}

// contract 491
BOOST_AUTO_TEST_CASE(a_greeting_gives_all_logins_to_its_address_their_turn) {
  std::list<login_turn> stalled;
  // After the second login the delay is 4 s, and after the third it is 8 s.
  while (stalled.size() < 3)
    if (auto& next = stalled.emplace_back("stalled", std::stop_token{}))
      next.note_accepted();
    else
      stalled.pop_back();
  BOOST_TEST(!login_turn("stalled", {}));
  BOOST_TEST(!!login_turn("another", {}));
  stalled.front().note_answer();
  BOOST_TEST(!!login_turn("stalled", {}));
}

BOOST_AUTO_TEST_CASE(a_thread_that_listens_blocks_all_signals) {
  std::promise<int> seen;
  auto result = seen.get_future();
  auto listener = start_listener([&](listener_stop stop) {
    seen.set_value(open_signals());
    return stop.is_requested(-1);
  });
  BOOST_TEST(result.get() == 0);
}

BOOST_AUTO_TEST_CASE(a_fork_waits_for_the_end_of_no_fork_scopes) {
  no_fork::enforce();
  std::atomic<bool> is_inside{false};
  std::atomic<bool> is_forking{false};
  std::jthread other{[&] {
    no_fork scope;
    is_inside = true;
    is_inside.notify_one();
    // Wait until the main thread sleeps: in the fork, or else when it joins
    // this thread.
    while (!is_forking || !is_main_thread_asleep())
      std::this_thread::sleep_for(1ms);
    no_fork nested;
    is_inside = false;
  }};
  is_inside.wait(false);
  is_forking = true;
  auto child = ::fork();
  if (child == 0) {
    no_fork usable;
    // The child ends with exec, because at an exit sanitizers would report the
    // missing thread.
    ::execlp(is_inside ? "false" : "true", "child", nullptr);
    ::_exit(2);
  }
  other.join();
  auto status = -1;
  ::waitpid(child, &status, 0);
  BOOST_TEST(status == 0);
}

BOOST_AUTO_TEST_SUITE_END()
