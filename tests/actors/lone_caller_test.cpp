// SPDX-License-Identifier: Apache-2.0
//
// A blocking call that is alone, on each server that has a wrapper in
// tests/support. Only some stores run such a call on its caller's thread.
#include "leasehold/blocking.hpp"
#include "leasehold/lock.hpp"
#include "leasehold/support/lent_call.hpp"

#include "support/any_server.hpp"
#include "support/printing.hpp"
#include "support/tcp_proxy.hpp"
#include "support/write_samples.hpp"

#include <boost/test/unit_test.hpp>
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <future>
#include <thread>

namespace lone_caller_test {

using namespace leasehold;
using namespace std::chrono_literals;

using backend::operation;
using internal::lent_call;
using test::flow;

// Only reached when something is broken.
constexpr auto patience = 60s;

/// Counts the calls that the thread of the test makes itself.
class watched_store : public backend::store, public internal::lendable_store {
public:
  watched_store(backend::store_ptr real, std::atomic<int>& lent_calls)
    : real_(std::move(real)), lent_calls_(lent_calls) {
    // nop
  }

  bool is_lendable() const noexcept override {
    return dynamic_cast<const lendable_store*>(real_.get()) != nullptr;
  }

  std::vector<backend::outcome>
  execute(std::span<const operation> ops) override {
    auto result = real_->execute(ops);
    if (std::this_thread::get_id() != tester_ || lent_call::was_left())
      return result;
    ++lent_calls_;
    // A handler that calls `exit` would wait for this very call.
    sigset_t blocked;
    ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    BOOST_TEST(::sigismember(&blocked, SIGTERM) == 1);
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    return real_->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real_->sweep(query);
  }

private:
  backend::store_ptr real_;
  std::atomic<int>& lent_calls_;
  const std::thread::id tester_ = std::this_thread::get_id();
};

struct fixture {
  fixture() {
    BOOST_TEST_REQUIRE(source_on(db.port()).apply_schema().detail == "");
  }

  backend::store_source source_on(std::uint16_t port) const {
    backend::store_options options;
    options.table = "lone";
    options.timeout = 10 * patience;
    return std::get<backend::store_source>(
      backend::store_source::parse(db.url_on(port), options));
  }

  blocking::client connect(blocking::client_options options = {}) const {
    options.holder_id = "ann";
    options.ttl = 1h;
    options.store_timeout = 10 * patience;
    options.sessions = 2;
    return blocking::client{open, options};
  }

  /// Whether `step` makes a store call on this thread. A call goes elsewhere
  /// while the actors are still at work, or if the machine is slow.
  template <class F>
  bool is_ever_lent(F step) {
    step();
    auto before = lent_calls.load();
    for (int i = 0; i < (is_lendable ? 10'000 : 20) && lent_calls == before;
         ++i)
      step();
    return lent_calls > before;
  }

  /// Runs `op` as a lent call whose reply is late, and then completes it.
  backend::outcome leave_and_complete(backend::store& st, const operation& op) {
    proxy.hold(flow::to_client);
    {
      const lent_call scope{5ms};
      st.execute({&op, 1});
      BOOST_TEST(lent_call::was_left());
    }
    proxy.heal();
    return st.execute({&op, 1}).front();
  }

  static inline int count = 0;
  const std::string name = "case-" + std::to_string(++count);
  const test::any_server db;
  const bool is_lendable
    = db.url.starts_with("postgres") || db.url.starts_with("redis");
  test::tcp_proxy proxy{db.port()};
  const backend::store_source source = source_on(proxy.port());
  backend::store_ptr direct = source_on(db.port()).open();
  std::atomic<int> lent_calls{0};
  const blocking::store_factory open = [this] {
    return std::make_unique<watched_store>(source.open(), lent_calls);
  };
};

BOOST_FIXTURE_TEST_SUITE(lone_caller_suite, fixture)

// contract 544
BOOST_AUTO_TEST_CASE(a_lone_call_runs_on_the_thread_of_its_caller) {
  auto leases = connect();
  auto cycle = [&] {
    leases.acquire(name).value().release(exit_mode::finished).value();
  };
  BOOST_TEST(is_ever_lent(cycle) == is_lendable);
  auto held = std::move(leases.acquire(name).value());
  BOOST_TEST(is_ever_lent([&] { held.checkpoint("x").value(); })
             == is_lendable);
  lock_manager locks{open};
  named_lock lock{locks, name + "/lock"};
  BOOST_TEST(is_ever_lent([&] { const std::scoped_lock guard{lock}; })
             == is_lendable);
}

BOOST_AUTO_TEST_CASE(a_grant_that_needs_two_requests_brings_its_state) {
  auto leases = connect();
  const std::string state(100'000, 's');
  for (int i = 0; i < 10; ++i) {
    auto held = std::move(leases.acquire(name).value());
    BOOST_TEST((held.found().state.value_or("") == (i == 0 ? "" : state)));
    held.checkpoint(state).value();
    held.release(exit_mode::abandoned).value();
  }
}

BOOST_AUTO_TEST_CASE(a_thread_with_a_small_stack_can_lock) {
  lock_manager locks{source};
  named_lock lock{locks, name};
  auto turns = [](void* own) -> void* {
    for (int i = 0; i < 50; ++i)
      const std::scoped_lock guard{*static_cast<named_lock*>(own)};
    return own;
  };
  pthread_attr_t small;
  ::pthread_attr_init(&small);
  ::pthread_attr_setstacksize(
    &small, std::max<std::size_t>(std::size_t{64} * 1024, PTHREAD_STACK_MIN));
  pthread_t thread{};
  BOOST_TEST_REQUIRE(::pthread_create(&thread, &small, turns, &lock) == 0);
  void* result = nullptr;
  ::pthread_join(thread, &result);
  ::pthread_attr_destroy(&small);
  BOOST_TEST(result == &lock);
}

// contract 545
BOOST_AUTO_TEST_CASE(no_observer_or_callback_runs_on_the_thread_of_a_caller) {
  const auto caller = std::this_thread::get_id();
  std::atomic<int> on_caller{0};
  auto note = [&] { on_caller += std::this_thread::get_id() == caller; };
  for (const auto& observer :
       {event_stream_ptr{}, stream_events_to({[&](auto&) { note(); }})}) {
    auto leases = connect({.holder_id = {}, .observer = observer});
    for (int i = 0; i < 20; ++i) {
      std::promise<void> told;
      auto on_lost = [&](auto&) {
        note();
        told.set_value();
      };
      auto held = std::move(leases.acquire(name, {.on_lost = on_lost}).value());
      const std::stop_callback on_stop{held.stop_token(), note};
      direct->execute(std::vector{operation::fence(held.token())});
      BOOST_TEST(held.checkpoint("x").matches(ec::fenced));
      BOOST_TEST_REQUIRE(
        (told.get_future().wait_for(patience) == std::future_status::ready));
    }
  }
  BOOST_TEST(on_caller == 0);
}

// contract 546
BOOST_AUTO_TEST_CASE(a_frozen_server_holds_no_caller_beyond_its_wish) {
  auto leases = connect();
  for (auto is_stopped : {false, true}) {
    for (int i = 0; i < 5; ++i)
      leases.acquire(name).value().release(exit_mode::finished).value();
    proxy.hold(flow::to_server);
    std::stop_source stop;
    auto call = std::async(std::launch::async, [&] {
      return leases
        .acquire(name, {.wait = true,
                        .timeout = is_stopped ? 0ms : 100ms,
                        .stop = stop.get_token()})
        .why();
    });
    if (is_stopped && call.wait_for(100ms) != std::future_status::ready)
      stop.request_stop();
    BOOST_TEST((call.wait_for(patience) == std::future_status::ready));
    proxy.heal();
    BOOST_TEST(call.get().code
               == (is_stopped ? ec::cancelled : ec::deadline_exceeded));
    // The late grant is given back, long before it would lapse.
    leases.acquire(name, {.wait = true, .timeout = patience})
      .value()
      .release(exit_mode::finished)
      .value();
  }
}

// contract 546
BOOST_AUTO_TEST_CASE(a_slow_server_changes_no_result) {
  lock_manager locks{open};
  named_lock lock{locks, name};
  lock.lock();
  lock.unlock();
  auto connections = proxy.accepted();
  proxy.delay(flow::to_client, 30ms);
  for (int i = 0; i < 3; ++i) {
    BOOST_TEST(lock.acquire().ok());
    BOOST_TEST(lock.release().ok());
  }
  BOOST_TEST(lock.acquire().ok());
  auto row = *test::find_row(*direct, name);
  direct->execute(std::vector{operation::fence(
    internal::token_access::make(name, row.holder_id, row.number, 0))});
  BOOST_TEST(lock.release().matches(ec::lost));
  BOOST_TEST((proxy.accepted() == connections || !is_lendable));
}

// contract 546
BOOST_AUTO_TEST_CASE(a_call_that_was_left_is_sent_once) {
  if (!is_lendable)
    return;
  auto st = source.open();
  test::take_lease(*st, name);
  for (auto& x : test::write_samples(*direct, name + '/'))
    if (x.name != "large_checkpoint")
      BOOST_TEST_CONTEXT(x.name) {
        auto got = leave_and_complete(*st, x.op);
        BOOST_TEST(got.ok(), got.detail);
        BOOST_TEST(x.applied());
      }
  BOOST_TEST(proxy.accepted() == 1u);
}

BOOST_AUTO_TEST_CASE(a_late_grant_keeps_its_token_beside_later_ones) {
  if (!is_lendable)
    return;
  auto st = source.open();
  auto other = source.open();
  test::take_lease(*st, name + "/first");
  test::take_lease(*other, name + "/second");
  auto op = operation::acquire(name, "ann", 60s, 1);
  proxy.hold(flow::to_client);
  {
    const lent_call scope{5ms};
    st->execute({&op, 1});
  }
  while (!test::find_row(*direct, name))
    ; // Each look takes a round trip.
  auto granted = test::find_row(*direct, name)->number;
  proxy.heal();
  test::take_lease(*other, name + "/third");
  BOOST_TEST(st->execute({&op, 1}).front().number == granted);
}

// contract 547
BOOST_AUTO_TEST_CASE(each_call_of_a_lock_is_one_request_to_postgresql) {
  if (!db.url.starts_with("postgres"))
    return;
  auto st = source.open();
  auto call = [&](const operation& op) {
    auto before = proxy.requests();
    auto got = st->execute({&op, 1}).front();
    BOOST_TEST(got.ok(), got.detail);
    BOOST_TEST(proxy.requests() - before == 1u);
    return internal::token_access::make(op.work_id, "ann", got.number, 0);
  };
  test::take_lease(*st, name + "/login");
  for (int i = 1; i <= 2; ++i)
    call(operation::forget(
      call(operation::acquire(name, "ann", 60s, i, {.is_run = false}))));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lone_caller_test
