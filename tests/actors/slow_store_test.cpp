// SPDX-License-Identifier: Apache-2.0
//
// A store whose calls may overlap, and hang for as long as a test wants.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/overlapping_calls.hpp"
#include "leasehold/blocking.hpp"
#include "leasehold/leasehold.hpp"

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

// contract 558
BOOST_AUTO_TEST_CASE(nor_does_it_hold_up_calls_that_arrive_with_those) {
  std::latch is_busy{1};
  std::latch both_are_sent{1};
  // The observer keeps the LEASE from reading its mailbox.
  auto observer = stream_events_to({[&](const event_view& x) {
    if (x.kind == event_kind::acquire && x.work_id == "busy") {
      is_busy.count_down();
      both_are_sent.wait();
    }
  }});
  lease_system sys;
  caf::scoped_actor self{sys};
  auto lease
    = *spawn_lease(sys, spawn_backend(sys, std::make_unique<slow_store>(this)),
                   {.holder_id = "a", .ttl = 1h, .observer = observer});
  auto token_from = [](auto& request) {
    token result;
    std::move(request).receive([&](const grant& x) { result = x.tok; },
                               [](const caf::error&) {});
    return result;
  };
  auto first = post(self, acquire_request{"w"}).request(lease, 1min);
  auto tok = token_from(first);
  post_anon(lease, checkpoint_request{tok, "1"});
  hangs.wait();
  post_anon(lease, acquire_request{"busy"});
  is_busy.wait();
  post_anon(lease, checkpoint_request{tok, "2"});
  auto other = post(self, acquire_request{"u"}).request(lease, 1min);
  both_are_sent.count_down();
  BOOST_TEST(token_from(other).work_id() == "u");
  goes_on.count_down();
  caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace slow_store_test
