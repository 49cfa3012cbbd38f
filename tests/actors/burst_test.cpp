// SPDX-License-Identifier: Apache-2.0
//
// More calls at once than a store can answer within its time limit.
#include "leasehold/backend/flow_limit.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <map>

namespace burst_test {

using namespace leasehold;
using namespace std::chrono_literals;
using backend::op_kind;

constexpr auto few = internal::flow_limit::least;

struct fixture : test::lease_world {
  lease_actor a = [this] {
    auto options = options_for("node-a");
    options.store_timeout = 1s;
    options.ttl = 1min;
    return spawn_lease(options);
  }();

  std::vector<grant> grants;
  std::map<ec, std::size_t> answers;

  ~fixture() override {
    end_all();
  }

  /// The store takes this long for an operation, and fails it once its call has
  /// run out of time.
  void slow_down(duration each) {
    script->filter
      = [this, each, call = 0, spent = duration{0}](auto&) mutable {
          if (std::exchange(call, script->calls) != script->calls)
            spent = {};
          backend::outcome got;
          if (spent >= 1s)
            got.code = ec::unavailable;
          else
            stall(each);
          spent += each;
          return got;
        };
  }

  /// Sends all before the LEASE sees the first.
  template <class Make>
  void send_all(std::size_t count, Make make) {
    for (std::size_t i = 0; i < count; ++i)
      post(self, make(i)).send(a);
  }

  void send_acquires(std::size_t count, const std::string& prefix = "w") {
    send_all(count, [&](std::size_t i) {
      acquire_request request;
      request.work_id = prefix + std::to_string(i);
      return request;
    });
  }

  void collect() {
    run();
    while (self->has_next_message())
      self->receive(
        [this](grant& got) {
          ++answers[ec::none];
          grants.push_back(std::move(got));
        },
        [this](const confirmation&) { ++answers[ec::none]; },
        [this](const caf::error& why) { ++answers[code_of(why)]; });
  }
};

BOOST_FIXTURE_TEST_SUITE(burst_suite, fixture)

// contract 342
BOOST_AUTO_TEST_CASE(acquires_and_releases_wait_their_turn) {
  slow_down(500us);
  send_acquires(3 * few);
  collect();
  BOOST_TEST(answers[ec::none] == 3 * few);
  send_all(grants.size(), [this](auto i) {
    return release_request{grants[i].tok, exit_mode::finished};
  });
  collect();
  BOOST_TEST(answers[ec::none] == 6 * few);
}

BOOST_AUTO_TEST_CASE(renewals_that_are_due_together_wait_their_turn) {
  send_acquires(3 * few);
  collect();
  slow_down(500us);
  auto failures = 0;
  script->filter = [&, slow = script->filter](backend::operation& op) {
    auto got = slow(op);
    failures += got.ok() ? 0 : 1;
    return got;
  };
  advance(45s);
  BOOST_TEST(script->count(op_kind::renew) == 3 * few);
  BOOST_TEST(failures == 0);
  script->filter = nullptr;
}

BOOST_AUTO_TEST_CASE(a_checkpoint_does_not_wait_for_the_acquires_before_it) {
  auto got = acquire(a, "held");
  slow_down(500us);
  send_acquires(3 * few);
  post(self, checkpoint_request{got.tok, "state"}).send(a);
  collect();
  auto& ops = script->seen;
  auto place
    = std::ranges::find(ops, op_kind::checkpoint, &backend::operation::kind);
  BOOST_TEST(static_cast<std::size_t>(place - ops.begin()) <= few + 1);
}

BOOST_AUTO_TEST_CASE(an_acquire_stays_behind_the_release_before_it) {
  slow_down(300us);
  send_acquires(2 * few);
  collect();
  send_all(grants.size(), [this](auto i) {
    return release_request{grants[grants.size() - 1 - i].tok,
                           exit_mode::finished};
  });
  send_acquires(2 * few);
  collect();
  BOOST_TEST(answers[ec::none] == 6 * few);
}

// contract 343
BOOST_AUTO_TEST_CASE(nobody_waits_for_long_if_the_store_hangs) {
  *line_is_up = false;
  send_acquires(3 * few);
  advance(2s);
  collect();
  BOOST_TEST(answers[ec::unknown_outcome] == few);
  BOOST_TEST(answers[ec::unavailable] == 2 * few);
}

BOOST_AUTO_TEST_CASE(a_full_statement_leaves_without_the_calls_after_it) {
  send_acquires(2 * internal::statement_rows);
  collect();
  script->calls = 0;
  send_all(grants.size(),
           [this](auto i) { return renew_request{grants[i].tok}; });
  collect();
  BOOST_TEST(script->calls == 2);
}

BOOST_AUTO_TEST_CASE(a_fast_store_gets_large_requests) {
  send_acquires(6 * few);
  collect();
  BOOST_TEST(script->calls == 2);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace burst_test
