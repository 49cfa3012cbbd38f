// SPDX-License-Identifier: Apache-2.0
//
// The worker of worker_from_steps has a thread of its own, so these cases run
// on real threads. They wait for events, never for a time to pass.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/worker.hpp"

#include <boost/test/unit_test.hpp>

#include <stdexcept>

namespace steps_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture {
  ~fixture() {
    caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
  }

  /// Runs "w" in `total` steps, of which the one with the number `at` also
  /// calls `event`. Returns the steps that began, and the result.
  std::string attempt(std::size_t total, std::size_t at = SIZE_MAX,
                      const std::function<void(const assignment&)>& event = {},
                      const work_result& end = completed()) {
    std::string got;
    runner_options options;
    options.lease = lease;
    options.afresh = true;
    options.work = worker_from_steps(
      total,
      [&](const assignment& job, std::size_t n) {
        got += std::to_string(n) + ' ';
        if (n == at)
          event(job);
      },
      end);
    auto runner = *spawn_runner(sys, options);
    caf::scoped_actor self{sys};
    post(self, run_work{"w"})
      .request(runner, caf::infinite)
      .receive([&](const run_result& x) { got += to_string(x.exit); },
               [&](const caf::error& x) { got += to_string(code_of(x)); });
    caf::anon_send_exit(runner, caf::exit_reason::user_shutdown);
    return got;
  }

  static void fail_step(const assignment&) {
    throw std::runtime_error{"a bad step"};
  }

  static void stop(const assignment& job) {
    job.control->request_stop(release_reason::stop);
  }

  internal::config_base<caf::id_block::leasehold> cfg;
  caf::actor_system sys{cfg};
  backend::memory_store data;
  backend_actor store = spawn_backend(sys, data.share());
  lease_actor lease = *spawn_lease(sys, store, {.holder_id = "a", .ttl = 1h});
};

BOOST_FIXTURE_TEST_SUITE(steps_suite, fixture)

// contract 534
BOOST_AUTO_TEST_CASE(a_step_that_throws_frees_the_lease_and_is_repeated) {
  BOOST_TEST(attempt(4, 2, fail_step) == "0 1 2 work_failed");
  BOOST_TEST(attempt(4, 2, [](auto&) { throw 7; }) == "2 work_failed");
  BOOST_TEST(attempt(4) == "2 3 finished");
  BOOST_TEST(attempt(2, 9, {}, retired()) == "0 1 retired");
}

// contract 534
BOOST_AUTO_TEST_CASE(a_stop_keeps_its_step_and_after_the_last_is_a_success) {
  BOOST_TEST(attempt(4, 1, stop) == "0 1 cancelled");
  BOOST_TEST(attempt(4, 3, stop) == "2 3 finished");
  BOOST_TEST(attempt(0) == "finished");
}

// contract 534
BOOST_AUTO_TEST_CASE(no_step_begins_after_a_loss) {
  auto lose = [](const assignment& job) { job.window->lose(ec::fenced); };
  BOOST_TEST(attempt(4, 1, lose) == "0 1 fenced");
}

// contract 534
BOOST_AUTO_TEST_CASE(a_checkpoint_for_another_total_is_refused_and_stays) {
  BOOST_TEST(attempt(4, 2, fail_step) == "0 1 2 work_failed");
  BOOST_TEST(attempt(5) == "work_permanent");
  BOOST_TEST(attempt(4) == "2 3 finished");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace steps_test
