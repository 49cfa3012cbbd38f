// SPDX-License-Identifier: Apache-2.0
//
// A store whose calls may overlap, and hang for as long as a test wants.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/overlapping_calls.hpp"
#include "leasehold/blocking.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <future>
#include <latch>

namespace slow_store_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture {
  /// Holds up the first checkpoint.
  struct slow_store : backend::store {
    explicit slow_store(fixture* owner) : test(owner) {
      // nop
    }

    std::vector<backend::outcome>
    execute(std::span<const backend::operation> ops) override {
      if (ops.front().kind == backend::op_kind::checkpoint
          && !test->has_hung.exchange(true)) {
        test->hangs.count_down();
        test->goes_on.wait();
      }
      return test->data.execute(ops);
    }

    backend::listing list(const backend::list_query& query) override {
      return test->data.list(query);
    }

    backend::sweep_result sweep(const backend::sweep_query& query) override {
      return test->data.sweep(query);
    }

    internal::overlapping_calls* overlap() noexcept override {
      return &calls;
    }

    fixture* test;
    internal::overlapping_calls calls{10min};
  };

  backend::memory_store data;
  std::atomic<bool> has_hung{false};
  std::latch hangs{1};
  std::latch goes_on{1};
  blocking::client leases{[this] { return std::make_unique<slow_store>(this); },
                          {.holder_id = "a", .ttl = 1h}};
};

BOOST_FIXTURE_TEST_SUITE(slow_store_suite, fixture)

// contract 558
BOOST_AUTO_TEST_CASE(a_slow_call_holds_up_only_the_calls_on_its_work_id) {
  auto held = leases.acquire("w").value();
  auto store = [&held](const char* state) {
    return std::async(std::launch::async,
                      [&held, state] { return held.checkpoint(state).ok(); });
  };
  auto first = store("1");
  hangs.wait();
  auto second = store("2");
  for (const auto* other : {"u", "v"})
    BOOST_TEST(leases.acquire(other).ok());
  goes_on.count_down();
  BOOST_TEST((first.get() && second.get()));
  BOOST_TEST(held.read().value().state.value_or("") == "2");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace slow_store_test
