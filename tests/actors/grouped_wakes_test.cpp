// SPDX-License-Identifier: Apache-2.0
//
// An actor that wakes many others at once, as a LEASE does with its answers.
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/leasehold.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <condition_variable>
#include <mutex>

namespace grouped_wakes_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// A count that threads can wait for.
class counter {
public:
  void add() {
    std::lock_guard guard{mtx_};
    ++value_;
    changed_.notify_all();
  }

  bool reaches(int wanted) {
    std::unique_lock guard{mtx_};
    return changed_.wait_for(guard, 60s, [&] { return value_ >= wanted; });
  }

private:
  std::mutex mtx_;
  std::condition_variable changed_;
  int value_ = 0;
};

/// Runs a function once, and ends.
class waker : public caf::event_based_actor {
public:
  waker(caf::actor_config& cfg, std::function<void(waker*)> body)
    : caf::event_based_actor(cfg), body_(std::move(body)) {
    // nop
  }

  caf::behavior make_behavior() override {
    body_(this);
    return {};
  }

private:
  std::function<void(waker*)> body_;
};

struct four_threads : internal::config_base<caf::id_block::leasehold> {
  explicit four_threads(const std::string& policy) {
    BOOST_TEST_REQUIRE(
      !apply({"caf.scheduler.max-threads=4", "caf.scheduler.max-throughput=2",
              "caf.scheduler.policy=" + policy}));
  }
};

/// Sends `messages` messages to each of `actors` idle actors from one handler,
/// which then calls `after_sending`. Returns when all have been handled.
void wake(
  const std::string& policy, int actors, int messages,
  const std::function<void()>& on_message,
  const std::function<void()>& after_sending = [] {}) {
  four_threads cfg{policy};
  caf::actor_system sys{cfg};
  std::vector<caf::actor> all;
  all.reserve(static_cast<std::size_t>(actors));
  // A lazy actor is not scheduled before its first message.
  for (int i = 0; i < actors; ++i)
    all.push_back(sys.spawn<caf::lazy_init>([&](caf::event_based_actor* self) {
      return caf::behavior{[&, self](int left) {
        on_message();
        if (left == 0)
          self->quit();
      }};
    }));
  internal::spawn_placed<waker>(sys, internal::own_thread_with_grouped_wakes,
                                [&](waker* self) {
                                  for (auto& x : all)
                                    for (auto left = messages; left-- > 0;)
                                      post(self, left).send(x);
                                  after_sending();
                                });
  sys.await_all_actors_done();
}

BOOST_AUTO_TEST_SUITE(grouped_wakes_suite)

BOOST_AUTO_TEST_CASE(an_actor_that_blocks_delays_no_other_of_its_group) {
  for (const auto* policy : {"sharing", "stealing"}) {
    counter begun;
    std::atomic<int> met_all{0};
    wake(policy, 4, 1, [&] {
      begun.add();
      met_all += begun.reaches(4) ? 1 : 0;
    });
    BOOST_TEST(met_all == 4);
  }
}

BOOST_AUTO_TEST_CASE(each_message_is_handled_also_beyond_an_actors_turn) {
  for (const auto* policy : {"sharing", "stealing"}) {
    std::atomic<int> handled{0};
    wake(policy, 150, 7, [&] { ++handled; });
    BOOST_TEST(handled == 150 * 7);
  }
}

BOOST_AUTO_TEST_CASE(woken_actors_run_while_the_handler_that_woke_them_blocks) {
  counter begun;
  auto have_all_begun = false;
  wake(
    "sharing", 10, 1, [&] { begun.add(); },
    [&] { have_all_begun = begun.reaches(10); });
  BOOST_TEST(have_all_begun);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace grouped_wakes_test
