// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/backend_serializer.hpp"
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/router.hpp"
#include "leasehold/lease_actor.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

namespace batches_test {

using namespace leasehold;
using namespace std::chrono_literals;
using backend::op_kind;

struct watched_store : backend::memory_store {
  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    on_batch(ops);
    return memory_store::execute(ops);
  }

  bool may_wait() const noexcept override {
    return true;
  }

  std::function<void(std::span<const backend::operation>)> on_batch;
};

/// A backend actor whose store takes virtual time for each batch.
struct fixture : test::world<caf::id_block::leasehold> {
  fixture() {
    auto real = std::make_unique<watched_store>();
    real->on_batch = [this](auto ops) {
      batches += '[';
      for (auto& op : ops)
        batches += op.kind == op_kind::renew ? 'n' : to_string(op.kind)[0];
      batches += ']';
      if (auto happens = std::exchange(during, nullptr))
        happens();
      set_time(now() + takes);
    };
    store = spawn<internal::backend_serializer>(std::move(real));
    run();
  }

  ~fixture() {
    end_all();
  }

  void send(op_kind kind, int count, const std::string& id = {}) {
    for (auto i = 0; i < count; ++i) {
      auto op = backend::operation::acquire(
        id.empty() ? std::to_string(++ids) : id, "ann", 1s);
      op.kind = kind;
      post(self, store_request{{op}}).send(store);
    }
  }

  /// Sends operations, and returns the batches that the store gets without
  /// waiting for a timer. Each batch is in brackets, with a letter per
  /// operation.
  std::string after(op_kind kind, int count, const std::string& id = {}) {
    send(kind, count, id);
    run();
    return std::exchange(batches, {});
  }

  std::string after(duration time) {
    advance(time);
    return std::exchange(batches, {});
  }

  backend_actor store;
  duration takes = 1ms;
  std::function<void()> during;
  std::string batches;
  int ids = 0;
};

BOOST_FIXTURE_TEST_SUITE(batches_suite, fixture)

BOOST_AUTO_TEST_CASE(a_lone_call_never_waits) {
  BOOST_TEST(after(op_kind::acquire, 3) == "[aaa]");
  BOOST_TEST(after(op_kind::acquire, 1) == "[a]");
  BOOST_TEST(after(op_kind::acquire, 4) == "[aaaa]");
  advance(1ms);
  BOOST_TEST(after(op_kind::acquire, 1) == "[a]");
}

BOOST_AUTO_TEST_CASE(callers_that_return_join_those_that_came_meanwhile) {
  during = [this] { send(op_kind::checkpoint, 2); };
  BOOST_TEST(after(op_kind::checkpoint, 4) == "[cccc]");
  BOOST_TEST(after(op_kind::checkpoint, 3) == "");
  BOOST_TEST(after(op_kind::checkpoint, 1) == "[cccccc]");
}

BOOST_AUTO_TEST_CASE(a_wait_lasts_as_long_as_the_batch_and_5_ms_at_most) {
  for (auto took : {1ms, 50ms}) {
    takes = took;
    after(op_kind::acquire, 4);
    send(op_kind::acquire, 1);
    BOOST_TEST(after(std::min(took, 5ms) - 1us) == "");
    BOOST_TEST(after(1us) == "[a]");
  }
}

BOOST_AUTO_TEST_CASE(renewals_and_full_batches_neither_wait_nor_cause_a_wait) {
  after(op_kind::acquire, 8);
  BOOST_TEST(after(op_kind::renew, 4) == "[nnnn]");
  BOOST_TEST(after(op_kind::acquire, 1) == "[a]");
  after(op_kind::acquire, 256);
  BOOST_TEST(after(op_kind::acquire, 1) == "[a]");
}

BOOST_AUTO_TEST_CASE(a_request_without_a_sender_does_not_wait) {
  after(op_kind::acquire, 8);
  post_anon(store, store_request{{backend::operation::forget({})}});
  BOOST_TEST(after(0s) == "[f]");
}

BOOST_AUTO_TEST_CASE(waits_in_vain_become_rare) {
  auto waits = 0;
  for (auto i = 0; i < 200; ++i) {
    after(op_kind::acquire, 4);
    waits += after(op_kind::acquire, 1).empty() ? 1 : 0;
    after(1s);
  }
  BOOST_TEST(waits == 9);
}

BOOST_AUTO_TEST_CASE(acquires_stand_back_once_for_releases) {
  after(op_kind::acquire, 6);
  send(op_kind::acquire, 2);
  BOOST_TEST(after(op_kind::release, 4) == "[rrrr]");
  BOOST_TEST(after(op_kind::release, 4) == "[aarrrr]");
}

BOOST_AUTO_TEST_CASE(operations_on_one_work_id_keep_their_order) {
  after(op_kind::acquire, 4);
  send(op_kind::acquire, 1, "w");
  send(op_kind::release, 2);
  BOOST_TEST(after(op_kind::release, 1, "w") == "[arrr]");
}

BOOST_AUTO_TEST_CASE(callers_of_a_lease_fall_into_step) {
  backend_actor sessions
    = spawn<internal::router>(std::vector{store, store, store});
  auto lease = *spawn_lease(sys, sessions, {.holder_id = "ann"});
  std::vector<token> held;
  auto caller = spawn_fn([&](caf::event_based_actor* me) {
    return caf::behavior{
      [&](const grant& got) { held.push_back(got.tok); },
      [](const confirmation&) {},
      [&, me](int acquires) {
        for (auto i = 0; i < acquires; ++i)
          post(me, acquire_request{std::to_string(++ids)}).send(lease);
        for (auto& tok : std::exchange(held, {}))
          post(me, release_request{tok, exit_mode::finished}).send(lease);
      }};
  });
  for (auto acquires : {4, 2, 4}) {
    post_anon(caller, acquires);
    run();
  }
  BOOST_TEST(batches == "[aaaa][rrrr][aaaaaa]");
  caf::anon_send_exit(lease, caf::exit_reason::kill);
  end_all();
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace batches_test
