// SPDX-License-Identifier: Apache-2.0
// What a store tells, and what it did, when the network or the server fails:
// on each server that has a wrapper in tests/support, which runs this.
#include "leasehold/backend/open.hpp"

#include "support/any_server.hpp"
#include "support/printing.hpp"
#include "support/soci_table.hpp"
#include "support/tcp_proxy.hpp"
#include "support/times.hpp"
#include "support/write_samples.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

using std::chrono::steady_clock;
using test::flow;
using test::longest_stall;

struct fixture {
  fixture() {
    BOOST_TEST_REQUIRE(source_on(db.port()).apply_schema().detail == "");
  }

  /// Through the proxy.
  store_source source(duration timeout = 20s) {
    return source_on(proxy.port(), timeout);
  }

  store_source source_on(std::uint16_t port, duration timeout = 20s) {
    store_options options;
    options.table = "outages";
    options.timeout = timeout;
    return std::get<store_source>(
      store_source::parse(db.url_on(port), options));
  }

  /// Runs something and checks that it ended within the limit of the store.
  template <class Call>
  auto timed(duration limit, Call call) {
    auto start = steady_clock::now();
    auto result = call();
    auto took = steady_clock::now() - start;
    BOOST_TEST((took < limit + longest_stall),
               "took " << took.count() << " ns");
    if (!result.detail.empty())
      BOOST_TEST_MESSAGE(result.detail);
    return result;
  }

  outcome run(store& st, const operation& op, duration limit = 20s) {
    return timed(limit, [&] { return st.execute({&op, 1}).front(); });
  }

  /// A work ID of this case alone.
  std::string id(const std::string& name) const {
    return std::to_string(number) + "/" + name;
  }

  token take(const std::string& name) {
    return test::take_lease(*direct, id(name));
  }

  std::string state(const token& tok) {
    return test::find_row(*direct, tok.work_id())->state.value_or("");
  }

  std::vector<test::write_sample> samples() {
    return test::write_samples(*direct, id(""));
  }

  /// Repeats a renewal until the store answers, which must be soon.
  void heals(store& st, const token& tok) {
    auto start = steady_clock::now();
    steady_clock::duration took{0};
    auto code = ec::unavailable;
    while (code != ec::none && took < longest_stall) {
      code = st.execute(std::vector{operation::renew(tok, 60s)})[0].code;
      took = steady_clock::now() - start;
    }
    BOOST_TEST_REQUIRE(code == ec::none);
  }

  /// Runs the same kind in vain, so that the session has all it needs for it;
  /// until a call is so quick that the server need not be told a new limit.
  void warm(store& st, operation op, duration limit) {
    if (op.kind == op_kind::acquire)
      op.work_id += "/warm";
    else
      op.number += 1'000'000;
    duration took = limit;
    for (int i = 0; i < 10 && took > limit / 20; ++i) {
      auto start = steady_clock::now();
      run(st, op, limit);
      took = std::chrono::duration_cast<duration>(steady_clock::now() - start);
    }
  }

  static inline int count = 0;
  const int number = ++count;
  const test::any_server db;
  test::tcp_proxy proxy{db.port()};
  store_ptr direct = source_on(db.port()).open();
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(outage_suite, fixture)

BOOST_AUTO_TEST_CASE(a_reply_that_never_comes_is_unknown_at_the_limit) {
  constexpr auto limit = 300ms;
  auto unknown = 0;
  for (auto& x : samples()) {
    BOOST_TEST_CONTEXT(x.name) {
      auto st = source(limit).open();
      warm(*st, x.op, limit);
      // A lease that was there before is acquired by the first request.
      auto applied = x.applied;
      if (x.op.kind == op_kind::acquire) {
        auto before = test::take_lease(*direct, x.op.work_id);
        run(*direct, operation::release(before, exit_mode::finished));
        applied = [&] {
          return test::find_row(*direct, x.op.work_id)->exit == exit_mode::none;
        };
      }
      proxy.swallow(flow::to_client);
      auto result = run(*st, x.op, limit);
      proxy.heal();
      // Where the request that counts comes after another one.
      if (result.code == ec::unavailable) {
        BOOST_TEST(!applied());
        continue;
      }
      ++unknown;
      BOOST_TEST(result.code == ec::unknown_outcome);
      // A server that was too slow has ended it.
      auto again = run(*direct, backend::operation::repeat_of(x.op)).code;
      BOOST_TEST((again == x.repeated || again == ec::none));
      BOOST_TEST(applied());
    }
  }
  // The first request of the SOCI store only begins a transaction.
  BOOST_TEST((unknown > 0 || source().kind() == "soci"));
}

// Each byte of a conversation, counted from a live session on: of a checkpoint,
// and of an acquisition, which may take several requests.
BOOST_AUTO_TEST_CASE(a_cut_at_any_byte_leaves_an_honest_outcome) {
  auto surely_not = 0;
  auto unknown = 0;
  auto cuts = 0;
  for (auto kind : {op_kind::checkpoint, op_kind::acquire})
    for (auto direction : {flow::to_server, flow::to_client})
      // After the first success it closes in on the last byte that fails.
      for (std::size_t failed = 0, passed = SIZE_MAX; failed + 1 < passed;) {
        auto bytes = failed
                     + std::min<std::size_t>(failed < 8 ? 1 : 257,
                                             (passed - failed) / 2);
        auto name = "cut" + std::to_string(++cuts);
        auto op = kind == op_kind::acquire
                    ? operation::acquire(id(name), "ann", 60s, cuts)
                    : operation::checkpoint(take(name), 60s, "new", 1);
        auto applied = [&] {
          auto row = test::find_row(*direct, op.work_id);
          return row && (kind == op_kind::acquire || row->state);
        };
        auto st = source().open();
        BOOST_TEST_REQUIRE(st->list({}).code == ec::none);
        proxy.cut_after(direction, bytes);
        auto result = run(*st, op);
        proxy.heal();
        if (result.code == ec::none) {
          BOOST_TEST(applied());
          passed = bytes;
          continue;
        }
        failed = bytes;
        if (result.code == ec::unavailable) {
          ++surely_not;
          BOOST_TEST(!applied(), name << " at byte " << bytes);
        } else {
          ++unknown;
          BOOST_TEST(result.code == ec::unknown_outcome);
        }
        auto again = run(*st, op);
        BOOST_TEST(again.code == ec::none);
        BOOST_TEST(applied());
        BOOST_TEST(again.number == test::find_row(*direct, op.work_id)->number);
      }
  BOOST_TEST(surely_not > 0);
  BOOST_TEST(unknown > 0);
}

BOOST_AUTO_TEST_CASE(a_black_hole_costs_no_call_more_than_its_limit) {
  constexpr auto limit = 300ms;
  auto tok = take("job");
  for (auto& swallow : std::vector<std::function<void()>>{
         [&] { proxy.swallow(); }, [&] { proxy.swallow(flow::to_client); }}) {
    auto st = source(limit).open();
    warm(*st, operation::renew(tok, 60s), limit);
    auto fresh = source(limit).open();
    swallow();
    // On a busy machine another request may have to go first.
    auto lost = run(*st, operation::renew(tok, 60s), limit).code;
    BOOST_TEST((lost == ec::unknown_outcome || lost == ec::unavailable));
    // There is no session any more, so nothing is sent.
    BOOST_TEST(run(*st, operation::renew(tok, 60s), limit).code
               == ec::unavailable);
    auto next = operation::acquire(id("next"), "ann", 60s);
    BOOST_TEST(run(*fresh, next, limit).code == ec::unavailable);
    BOOST_TEST(timed(limit, [&] { return fresh->list({}); }).code
               == ec::unavailable);
    BOOST_TEST(timed(limit,
                     [&] {
                       return fresh->sweep({1h, true});
                     })
                 .code
               == ec::unavailable);
    (void)timed(limit, [&] {
      fresh.reset();
      return failure{};
    });
    BOOST_TEST(!test::find_row(*direct, next.work_id));
    proxy.heal();
    heals(*st, tok);
  }
}

// Connecting may take as long as a call, but not longer than the hole lasts.
BOOST_AUTO_TEST_CASE(an_attempt_that_fell_into_a_hole_holds_nothing_up) {
  auto tok = take("job");
  auto st = source(60s).open();
  proxy.swallow();
  auto before = proxy.accepted();
  auto call = std::async(std::launch::async, [&] {
    return run(*st, operation::renew(tok, 60s), 60s);
  });
  while (proxy.accepted() == before)
    ;
  proxy.heal();
  auto start = steady_clock::now();
  BOOST_TEST(call.get().code == ec::none);
  BOOST_TEST((steady_clock::now() - start < longest_stall));
}

// contract 460
BOOST_AUTO_TEST_CASE(a_login_that_the_server_has_answered_outlasts_its_call) {
  auto from = source(2s);
  auto st = from.open();
  auto tok = take("job");
  proxy.swallow_after_answer();
  BOOST_TEST(from.check_schema().code == ec::unavailable);
  BOOST_TEST(st->list({}).code == ec::unavailable);
  // SOCI hides its socket, and all sessions on etcd share one login.
  if (from.kind() != "soci" && from.kind() != "etcd") {
    std::this_thread::sleep_for(3s);
    BOOST_TEST(proxy.open() >= 2u);
  }
  proxy.heal();
  heals(*st, tok);
}

BOOST_AUTO_TEST_CASE(refused_connections_end_at_once_and_heal_after_a_pause) {
  auto st = source().open();
  auto tok = take("job");
  BOOST_TEST(run(*st, operation::renew(tok, 60s)).code == ec::none);
  proxy.refuse();
  proxy.cut();
  auto start = steady_clock::now();
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(run(*st, operation::renew(tok, 60s)).code == ec::unavailable);
  // All of them together took less than the timeout of one.
  BOOST_TEST((steady_clock::now() - start < 20s));
  proxy.heal();
  heals(*st, tok);
}

BOOST_AUTO_TEST_CASE(a_slow_network_is_no_fault) {
  auto st = source().open();
  auto tok = take("job");
  proxy.delay(flow::to_server, 50ms);
  proxy.delay(flow::to_client, 50ms);
  BOOST_TEST(run(*st, operation::renew(tok, 60s)).code == ec::none);
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "x")).code == ec::none);
}

BOOST_AUTO_TEST_CASE(a_frozen_server_costs_no_call_more_than_its_limit) {
  constexpr auto limit = 300ms;
  auto st = source(limit).open();
  auto other = source(limit).open();
  auto fresh = source(limit).open();
  auto tok = take("job");
  for (auto each : {&st, &other})
    warm(**each, operation::renew(tok, 60s), limit);
  std::string large(16u * 1024 * 1024, 'x');
  std::vector<std::function<ec()>> calls{
    [&] { return run(*st, operation::renew(tok, 60s), limit).code; },
    [&] { return run(*st, operation::renew(tok, 60s), limit).code; },
    // Too large to have reached the server as a whole.
    [&] {
      return run(*other, operation::checkpoint(tok, 60s, large), limit).code;
    },
    [&] {
      return run(*fresh, operation::acquire(id("next"), "ann", 60s), limit)
        .code;
    },
    [&] { return timed(limit, [&] { return fresh->list({}); }).code; },
    [&] {
      return timed(limit, [&] { return fresh->sweep({1h, true}); }).code;
    },
    [&] {
      return timed(limit,
                   [&] {
                     fresh.reset();
                     return failure{ec::unavailable, ec::none, ""};
                   })
        .code;
    }};
  std::vector<ec> codes;
  db("freeze");
  for (auto& call : calls)
    codes.push_back(call());
  db("thaw");
  BOOST_TEST((codes[0] == ec::unknown_outcome || codes[0] == ec::unavailable));
  for (std::size_t i = 1; i < codes.size(); ++i)
    BOOST_TEST(codes[i] == ec::unavailable, i << ": " << codes[i]);
  heals(*st, tok);
  BOOST_TEST(state(tok) == "");
}

BOOST_AUTO_TEST_CASE(a_server_that_crashed_keeps_what_it_confirmed) {
  auto st = source().open();
  auto tok = take("job");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "half")).code
             == ec::none);
  db("stop immediate");
  auto start = steady_clock::now();
  // The proxy may not have told yet. Until the pause after a failed attempt is
  // over, calls end at once.
  auto code = run(*st, operation::renew(tok, 60s)).code;
  BOOST_TEST((code == ec::unavailable || code == ec::unknown_outcome));
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(run(*st, operation::renew(tok, 60s)).code == ec::unavailable);
  // All of them together took less than the timeout of one.
  BOOST_TEST((steady_clock::now() - start < 20s));
  db("start");
  heals(*st, tok);
  BOOST_TEST(run(*st, operation::read(tok)).previous.state.value_or("")
             == "half");
  auto next = run(*st, operation::acquire(id("next"), "ann", 60s));
  BOOST_TEST(next.number > tok.number());
}

BOOST_AUTO_TEST_SUITE_END()
