// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/shared_sessions.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <condition_variable>
#include <future>
#include <mutex>

using namespace leasehold;
using namespace std::chrono_literals;
using backend::operation;

namespace {

enum lane : std::uint8_t { first, second, bulk, renewals, lane_count };

/// Four sessions of one server, whose connections the test controls.
struct fixture {
  struct line {
    ec refusal = ec::none;
    bool hangs = false;
    int calls = 0;
    int operations = 0;
  };

  struct session : backend::store {
    session(fixture& all, line& own) : all_(all), own_(own) {
      // nop
    }

    std::vector<backend::outcome>
    execute(std::span<const operation> ops) override {
      backend::outcome refused;
      refused.code = reach(1);
      if (ops.front().work_id == "locked")
        refused.code = ec::unavailable;
      return refused.ok() ? real_->execute(ops)
                          : std::vector(ops.size(), refused);
    }

    backend::listing list(const backend::list_query&) override {
      backend::listing result;
      result.code = reach(0);
      return result;
    }

    backend::sweep_result sweep(const backend::sweep_query& x) override {
      return real_->sweep(x);
    }

  private:
    ec reach(int operations) {
      std::unique_lock guard{all_.mtx};
      ++own_.calls;
      own_.operations += operations;
      all_.changed.notify_all();
      all_.changed.wait(guard, [this] { return !own_.hangs; });
      return own_.refusal;
    }

    fixture& all_;
    line& own_;
    backend::store_ptr real_ = all_.data.share();
  };

  fixture() {
    for (auto& x : lines)
      lanes.push_back(std::make_unique<session>(*this, x));
    lanes = internal::share_sessions(std::move(lanes));
  }

  ~fixture() {
    for (auto x : {first, second, bulk, renewals})
      set(x, ec::none);
  }

  void set(lane x, ec refusal, bool hangs = false) {
    std::lock_guard guard{mtx};
    lines.at(x).refusal = refusal;
    lines.at(x).hangs = hangs;
    changed.notify_all();
  }

  line seen(lane x) {
    std::lock_guard guard{mtx};
    return lines.at(x);
  }

  backend::outcome run(lane x, const operation& op) {
    return lanes.at(x)->execute({&op, 1}).front();
  }

  token acquire(lane x, const std::string& id) {
    auto got = run(x, operation::acquire(id, "ann", 1h));
    BOOST_TEST_REQUIRE(got.code == ec::none);
    return internal::token_access::make(id, "ann", got.number, 0);
  }

  /// Begins a call that hangs in the first session, until `set` is called.
  auto block_first(const operation& op) {
    set(first, ec::none, true);
    auto before = seen(first).calls;
    auto call = std::async(std::launch::async, &fixture::run, this, first, op);
    std::unique_lock guard{mtx};
    changed.wait(guard, [&] { return lines[first].calls > before; });
    return call;
  }

  /// Acquires a lease, and makes the sessions `second` and `renewals` connect.
  token connect_all() {
    auto tok = acquire(first, "w");
    auto call = block_first(operation::checkpoint(tok, 1h, "x"));
    BOOST_TEST(run(renewals, operation::renew(tok, 1h)).code == ec::none);
    acquire(second, "other");
    set(first, ec::none);
    call.wait();
    return tok;
  }

  std::mutex mtx;
  std::condition_variable changed;
  std::array<line, lane_count> lines;
  backend::memory_store data;
  std::vector<backend::store_ptr> lanes;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(shared_sessions_suite, fixture)

// contract 457
BOOST_AUTO_TEST_CASE(no_call_needs_a_second_connection) {
  for (auto refusal : {ec::unavailable, ec::store_failed, ec::none}) {
    for (auto x : {second, bulk, renewals})
      set(x, refusal, refusal == ec::none);
    auto tok = acquire(second, to_string(refusal));
    for (int i = 0; i < 20; ++i) {
      BOOST_TEST(lanes[bulk]->list({}).code == ec::none);
      BOOST_TEST(run(renewals, operation::renew(tok, 1h)).code == ec::none);
      BOOST_TEST(run(second, operation::checkpoint(tok, 1h, "x")).ok());
    }
  }
}

// contract 457
BOOST_AUTO_TEST_CASE(a_renewal_keeps_to_its_own_connection_once_it_has_one) {
  auto tok = connect_all();
  run(renewals, operation::renew(tok, 1h));
  BOOST_TEST(seen(renewals).operations == 2);
  BOOST_TEST(seen(second).operations == 1);
}

BOOST_AUTO_TEST_CASE(calls_that_time_out_stay_off_the_renewals_connection) {
  auto tok = connect_all();
  for (int i = 0; i < 20; ++i) {
    auto before = seen(renewals).operations;
    BOOST_TEST(!run(first, operation::acquire("locked", "ann", 1h)).ok());
    BOOST_TEST(seen(renewals).operations == before);
    BOOST_TEST(run(renewals, operation::renew(tok, 1h)).code == ec::none);
  }
}

BOOST_AUTO_TEST_CASE(the_last_connection_serves_a_release_but_no_large_state) {
  auto tok = connect_all();
  for (auto x : {first, second, bulk})
    set(x, ec::store_failed);
  auto large = operation::checkpoint(tok, 1h, std::string(1'000'000, 'x'));
  BOOST_TEST(run(first, large).code == ec::store_failed);
  BOOST_TEST(run(renewals, operation::renew(tok, 1h)).code == ec::none);
  BOOST_TEST(run(first, large).code == ec::store_failed);
  BOOST_TEST(run(first, operation::release(tok, exit_mode::finished)).ok());
}

BOOST_AUTO_TEST_CASE(a_checkpoint_that_has_cost_a_connection_spares_the_last) {
  auto tok = connect_all();
  for (auto x : {first, second, bulk})
    set(x, ec::unknown_outcome);
  for (int i = 0; i < 20; ++i) {
    BOOST_TEST(!run(first, operation::checkpoint(tok, 1h, "x")).ok());
    BOOST_TEST(run(renewals, operation::renew(tok, 1h)).code == ec::none);
  }
}

BOOST_AUTO_TEST_CASE(a_call_whose_new_login_is_refused_moves_at_once) {
  auto tok = connect_all();
  set(first, ec::store_failed);
  BOOST_TEST(run(first, operation::checkpoint(tok, 1h, "x")).ok());
}

BOOST_AUTO_TEST_CASE(a_retry_does_not_wait_for_a_login_that_hangs) {
  auto renewal = operation::renew(connect_all(), 1h);
  set(renewals, ec::unknown_outcome);
  BOOST_TEST(!run(renewals, renewal).ok());
  set(renewals, ec::unavailable, true);
  BOOST_TEST(run(renewals, renewal).ok());
}

BOOST_AUTO_TEST_CASE(a_connection_is_found_again_after_a_failed_probe) {
  auto renewal = operation::renew(connect_all(), 1h);
  for (auto x : {first, second, renewals})
    set(x, x == second ? ec::unavailable : ec::store_failed);
  for (auto before = seen(second).calls; seen(second).calls == before;)
    BOOST_TEST_REQUIRE(!run(renewals, renewal).ok());
  set(second, ec::none);
  auto end = std::chrono::steady_clock::now() + 1min;
  while (!run(renewals, renewal).ok())
    BOOST_TEST_REQUIRE((std::chrono::steady_clock::now() < end));
}

BOOST_AUTO_TEST_CASE(no_retry_waits_on_connections_to_a_former_primary) {
  auto renewal = operation::renew(connect_all(), 1h);
  for (auto x : {first, second, renewals})
    set(x, ec::unknown_outcome, x != renewals);
  for (int i = 0; i < 3; ++i)
    BOOST_TEST(is_outage(run(renewals, renewal).code));
  set(renewals, ec::none);
  BOOST_TEST(run(renewals, renewal).code == ec::none);
}

// contract 458
BOOST_AUTO_TEST_CASE(a_process_that_only_waits_uses_one_connection) {
  auto rival = operation::acquire("w", "bob", 1h);
  data.execute({&rival, 1});
  acquire(second, "w#wait-0123456789abcdef");
  auto poll = [this](lane x) {
    for (int i = 0; i < 2000; ++i) {
      run(x, operation::acquire("w", "ann", 1h));
      lanes.at(x)->list({.prefix = "w#"});
    }
  };
  std::array threads{std::thread{poll, first}, std::thread{poll, second},
                     std::thread{poll, bulk}};
  for (auto& x : threads)
    x.join();
  BOOST_TEST(seen(first).operations == 6001);
  BOOST_TEST(seen(second).calls + seen(bulk).calls + seen(renewals).calls == 0);
}

BOOST_AUTO_TEST_SUITE_END()
