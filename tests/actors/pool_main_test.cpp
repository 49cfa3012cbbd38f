// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/memory.hpp"
#include "leasehold/leasehold.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <thread>

namespace pool_main_test {

using namespace leasehold;
using namespace std::chrono_literals;

lease_options holder_a() {
  lease_options result;
  result.holder_id = "a";
  return result;
}

struct fixture {
  /// Returns a worker that calls `then`, and runs until it is asked to stop.
  static worker_factory work_after(const std::function<void()>& then) {
    return internal::run_function([then](internal::work_context& job) {
      then();
      job.control->wait_for(1min);
      return succeeded("saved");
    });
  }

  void check_saved_and_released() {
    backend::list_query query;
    query.with_state = true;
    auto row = data.list(query).rows.at(0);
    BOOST_TEST(row.state.value_or("") == "saved");
    BOOST_TEST((row.exit == exit_mode::abandoned));
  }

  backend::memory_store data;
  lease_system<> sys;
  spawned<lease_actor> lease
    = spawn_lease(sys, spawn_backend(sys, data.share()), holder_a());
};

BOOST_FIXTURE_TEST_SUITE(pool_main_suite, fixture)

// contract 350
BOOST_AUTO_TEST_CASE(a_signal_stops_the_pool_in_good_order) {
  auto work = work_after([] { std::raise(SIGTERM); });
  BOOST_TEST(pool_main(sys, lease, {"w"}, work) == 0);
  check_saved_and_released();
  BOOST_TEST((std::signal(SIGTERM, SIG_DFL) == SIG_DFL));
}

// contract 350
BOOST_AUTO_TEST_CASE(a_signal_reaches_workers_that_occupy_the_whole_scheduler) {
  auto threads = std::max(std::thread::hardware_concurrency(), 4u);
  std::vector<std::string> units;
  while (units.size() < threads)
    units.push_back(std::to_string(units.size()));
  std::atomic<unsigned> begun{0};
  std::atomic<unsigned> not_told{0};
  auto work = worker_from([&](caf::event_based_actor*, const assignment& job) {
    if (++begun == threads)
      std::raise(SIGTERM);
    not_told += job.control->wait_for(30s) ? 1 : 0;
  });
  BOOST_TEST(pool_main(sys, lease, units, work) == 0);
  BOOST_TEST(not_told == 0u);
}

// contract 350
BOOST_AUTO_TEST_CASE(a_second_signal_skips_the_grace) {
  auto work = worker_from([](caf::event_based_actor* me, const assignment&) {
    std::raise(SIGTERM);
    return exit_aware(
      me,
      [me](caf::exit_msg& msg) {
        if (msg.reason == caf::exit_reason::user_shutdown)
          post(me, 0).delay(1100ms).send(caf::actor{me});
        else
          me->quit(msg.reason);
      },
      [](int) { std::raise(SIGTERM); });
  });
  BOOST_TEST(pool_main(sys, lease, {"w"}, work) == 1);
}

// contract 350
BOOST_AUTO_TEST_CASE(a_handler_of_the_program_stays_in_place) {
  static std::atomic<bool> was_called;
  std::signal(SIGTERM, [](int) { was_called = true; });
  auto work = internal::run_function([](internal::work_context&) {
    std::raise(SIGTERM);
    return retired();
  });
  BOOST_TEST(pool_main(sys, lease, {"w"}, work) == 0);
  BOOST_TEST(was_called);
  BOOST_TEST((std::signal(SIGTERM, SIG_DFL) != SIG_DFL));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace pool_main_test
