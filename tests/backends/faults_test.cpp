// SPDX-License-Identifier: Apache-2.0
// What a store tells, and what it did, when the network or the server fails in
// the middle of a call.
#include "support/postgres.hpp"
#include "support/printing.hpp"
#include "support/tcp_proxy.hpp"
#include "support/times.hpp"
#include "support/write_samples.hpp"

#include <signal.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

using std::chrono::steady_clock;
using test::flow;
using test::longest_stall;

// Only reached when something is broken.
constexpr auto patience = 60s;

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

struct fixture {
  fixture() {
    side.run("drop table if exists faults; drop sequence if exists faults_seq");
    BOOST_TEST_REQUIRE(source().apply_schema().detail == "");
  }

  static std::uint16_t server_port() {
    auto url = test::postgres_url();
    return static_cast<std::uint16_t>(
      std::stoi(url.substr(url.rfind(':') + 1)));
  }

  /// Through the proxy.
  store_source source(duration timeout = 20s) {
    return source_on(proxy.port(), timeout);
  }

  /// `more` is for libpq.
  static store_source source_on(std::uint16_t port, duration timeout = 20s,
                                const std::string& more = {}) {
    store_options options;
    options.table = "faults";
    options.timeout = timeout;
    auto url = test::postgres_url();
    auto begin = url.rfind(':') + 1;
    url.replace(begin, url.rfind('/') - begin, std::to_string(port));
    return test::postgres_source(url + more, options);
  }

  /// Runs it and checks that it ended within the limit of the store.
  outcome run(store& st, const operation& op, duration limit = 20s) {
    auto start = steady_clock::now();
    auto result = st.execute({&op, 1}).front();
    auto took = steady_clock::now() - start;
    BOOST_TEST((took < limit + longest_stall),
               to_string(op.kind) << " took " << took.count() << " ns");
    if (!result.detail.empty())
      BOOST_TEST_MESSAGE(to_string(op.kind) << ": " << result.detail);
    return result;
  }

  /// For other threads than that of the test.
  static outcome ask(store& st, const operation& op) {
    return st.execute({&op, 1}).front();
  }

  static token token_of(const operation& op, const outcome& granted) {
    return internal::token_access::make(op.work_id, op.holder_id,
                                        granted.number, 0);
  }

  token take(const std::string& work_id) {
    auto op = operation::acquire(work_id, "ann", 60s, 1);
    auto granted = run(*direct, op);
    BOOST_TEST_REQUIRE(granted.code == ec::none);
    return token_of(op, granted);
  }

  std::string column(const std::string& name, const std::string& work_id) {
    return side.run("select coalesce(" + name + "::text, '-') from faults "
                    + "where work_id = '" + work_id + "'");
  }

  /// All that an operation could have changed.
  std::string row(const std::string& work_id) {
    return side.run("select l::text from faults l where work_id = '" + work_id
                    + "'");
  }

  static void await_that(const std::function<bool()>& condition) {
    auto end = steady_clock::now() + patience;
    while (!condition())
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
  }

  /// Returns when a session of a store is in this condition.
  void await(const std::string& condition) {
    // Not by `side`: what a transaction sees of other sessions stands still.
    await_that([&] {
      return watch.run("select count(*) > 0 from pg_stat_activity where "
                       "application_name = 'leasehold' and "
                       + condition)
             == "t";
    });
  }

  void await_waiting(int sessions) {
    await_that([&] {
      return watch.run("select count(distinct pid) from pg_locks where not "
                       "granted")
             == std::to_string(sessions);
    });
  }

  /// What the server calls the statement that does it.
  static std::string statement_of(const operation& op) {
    return "lh_" + std::string{to_string(op.kind)};
  }

  std::vector<test::write_sample> samples(const std::string& prefix) {
    return test::write_samples(*direct, prefix);
  }

  test::side_connection side;
  test::side_connection watch;
  test::tcp_proxy proxy{server_port()};
  store_ptr direct = source_on(server_port()).open();
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(postgres_lost_reply_suite, fixture)

BOOST_AUTO_TEST_CASE(a_lost_reply_is_unknown_and_the_repeat_tells_the_truth) {
  auto st = source().open();
  for (auto& x : samples("job/")) {
    BOOST_TEST_CONTEXT(x.name) {
      proxy.lose_reply(statement_of(x.op));
      BOOST_TEST(run(*st, x.op).code == ec::unknown_outcome);
      BOOST_TEST(x.applied());
      auto before = row(x.op.work_id);
      auto again = run(*st, backend::operation::repeat_of(x.op));
      BOOST_TEST(again.code == x.repeated);
      BOOST_TEST(x.applied());
      if (x.op.kind == op_kind::acquire) {
        BOOST_TEST(std::to_string(again.number)
                   == column("fencing_token", x.op.work_id));
        BOOST_TEST(row(x.op.work_id) == before);
      }
      if (x.op.kind == op_kind::release)
        BOOST_TEST(row(x.op.work_id) == before);
    }
  }
  BOOST_TEST(proxy.lost() == 7u);
}

BOOST_AUTO_TEST_CASE(a_lost_request_is_never_applied) {
  auto st = source().open();
  for (auto& x : samples("job/")) {
    BOOST_TEST_CONTEXT(x.name) {
      proxy.lose_request(statement_of(x.op));
      BOOST_TEST(run(*st, x.op).code == ec::unknown_outcome);
      BOOST_TEST(!x.applied());
      BOOST_TEST(run(*st, backend::operation::repeat_of(x.op)).code
                 == ec::none);
      BOOST_TEST(x.applied());
    }
  }
  BOOST_TEST(proxy.lost() == 7u);
}

BOOST_AUTO_TEST_CASE(a_statement_whose_first_use_fails_stays_prepared) {
  auto op = operation::acquire("job", "ann", 60s, 4711);
  auto st = source().open();
  side.run(
    "alter table faults add constraint no_ann check (holder_id <> 'ann')");
  BOOST_TEST(run(*st, op).code == ec::store_failed);
  auto connections = proxy.accepted();
  side.run("alter table faults drop constraint no_ann");
  BOOST_TEST(run(*st, op).code == ec::none);
  BOOST_TEST(proxy.accepted() == connections);
}

BOOST_AUTO_TEST_CASE(a_repeat_that_meets_its_own_first_call_gets_its_grant) {
  auto op = operation::acquire("job", "ann", 60s, 4711);
  auto st = source(20s).open();
  side.run("begin; insert into faults (work_id, holder_id, fencing_token, "
           "expires_at) values ('job', 'nobody', 0, now())");
  outcome first;
  std::thread caller{[&] { first = ask(*st, op); }};
  await("wait_event_type = 'Lock'");
  proxy.cut();
  caller.join();
  BOOST_TEST(first.code == ec::unknown_outcome);
  auto second
    = std::async(std::launch::async, [&] { return ask(*direct, op); });
  side.run("rollback");
  auto granted = second.get();
  BOOST_TEST(granted.code == ec::none);
  BOOST_TEST(side.run("select count(*) from faults") == "1");
  BOOST_TEST(std::to_string(granted.number) == column("fencing_token", "job"));
  BOOST_TEST(run(*direct, operation::renew(token_of(op, granted), 60s)).code
             == ec::none);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_FIXTURE_TEST_SUITE(postgres_outage_suite, fixture)

BOOST_AUTO_TEST_CASE(a_session_that_came_too_late_and_died_goes_unnoticed) {
  constexpr auto limit = 5s;
  // libpq would give an attempt up when the call does.
  auto st = source_on(proxy.port(), limit, "?connect_timeout=600").open();
  auto tok = take("job");
  direct.reset();
  proxy.hold(flow::to_client);
  BOOST_TEST(run(*st, operation::renew(tok, 60s), limit).code
             == ec::unavailable);
  // Nobody waits for a session any more, but now they come: one for each
  // attempt, of which the first is kept.
  proxy.heal();
  await("state = 'idle'");
  await_that([&] { return proxy.open() == 1; });
  watch.run("select pg_terminate_backend(pid, 5000) from pg_stat_activity "
            "where application_name = 'leasehold'");
  BOOST_TEST(run(*st, operation::renew(tok, 60s), limit).code == ec::none);
}

// A crash in the time that the default of a role or database leaves commits in
// memory.
BOOST_AUTO_TEST_CASE(commits_are_durable_whatever_the_role_says) {
  side.run("alter role lease set synchronous_commit = off");
  {
    auto st = source().open();
    BOOST_TEST(run(*st, operation::acquire("a", "ann", 60s)).code == ec::none);
    test::server("stop immediate");
  }
  test::server("start");
  side = test::side_connection{};
  watch = test::side_connection{};
  side.run("alter role lease reset synchronous_commit");
  BOOST_TEST(row("a") != "");
  direct = source_on(server_port()).open();
}

// A release whose lease is wanted in the same call waits for the disk only
// once.
BOOST_AUTO_TEST_CASE(a_release_for_another_is_durable_with_and_without_it) {
  {
    auto st = source().open();
    std::vector<operation> ops;
    for (std::string id : {"a", "b"})
      ops.push_back(operation::release(take(id), exit_mode::finished));
    auto claim = operation::acquire("a", "bob", 60s);
    BOOST_TEST(st->execute(std::vector{ops[0], claim}).back().ok());
    // Not to be granted to anybody.
    claim = operation::acquire("b", "", 60s);
    BOOST_TEST(st->execute(std::vector{ops[1], claim}).front().ok());
    test::server("stop immediate");
  }
  test::server("start");
  side = test::side_connection{};
  watch = test::side_connection{};
  BOOST_TEST(column("holder_id", "a") == "bob");
  BOOST_TEST(column("exit_mode", "b") == "finished");
  direct = source_on(server_port()).open();
}

// The server commits, and tells nobody until a standby that is away has it.
BOOST_AUTO_TEST_CASE(a_commit_that_waits_for_a_standby_is_unknown) {
  constexpr auto limit = 5s;
  auto standby = [&](const std::string& name) {
    watch.run("alter system set synchronous_standby_names = '" + name + "'");
    watch.run("select pg_reload_conf()");
  };
  watch.run("set synchronous_commit = local");
  auto st = source(limit).open();
  standby("nowhere");
  // Until the server has taken that in, calls end well.
  operation op;
  outcome first;
  for (int i = 0; first.code == ec::none; ++i) {
    BOOST_TEST_REQUIRE(i < 10'000);
    op = operation::acquire("job" + std::to_string(i), "ann", 60s, 4711);
    first = run(*st, op, limit);
  }
  auto second = run(*st, op, limit);
  // Who does not ask for it does not wait; only `off` is raised.
  watch.run("alter role lease set synchronous_commit = local");
  auto other = source(limit).open();
  auto settled = run(*other, operation::acquire("local", "bob", 60s), limit);
  watch.run("alter role lease reset synchronous_commit");
  standby("");
  BOOST_TEST(first.code == ec::unknown_outcome);
  BOOST_TEST(
    (second.code == ec::unavailable || second.code == ec::unknown_outcome));
  BOOST_TEST(settled.code == ec::none);
  await_that([&] { return row(op.work_id) != ""; });
  auto granted = run(*source().open(), op);
  BOOST_TEST(granted.code == ec::none);
  BOOST_TEST(std::to_string(granted.number)
             == column("fencing_token", op.work_id));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_FIXTURE_TEST_SUITE(postgres_conflict_suite, fixture)

BOOST_AUTO_TEST_CASE(a_lock_that_stays_is_surely_not_applied) {
  constexpr auto limit = 10s;
  auto all = samples("job/");
  auto lapsed = take("job/lapsed");
  side.run("update faults set expires_at = now() - interval '1 s' where "
           "work_id = 'job/lapsed'");
  all.front().op = operation::acquire("job/lapsed", "bob", 60s, 7);
  side.run("begin; select 1 from faults for update");
  std::vector<std::string> before;
  std::vector<std::future<outcome>> calls;
  for (auto& x : all) {
    before.push_back(row(x.op.work_id));
    calls.push_back(std::async(std::launch::async, [&] {
      return source(limit).open()->execute({&x.op, 1}).front();
    }));
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto result = calls[i].get();
    BOOST_TEST_CONTEXT(all[i].name) {
      BOOST_TEST(result.code == ec::unavailable);
      BOOST_TEST(has(result.detail, "55P03"), result.detail);
    }
  }
  side.run("rollback");
  for (std::size_t i = 0; i < all.size(); ++i)
    BOOST_TEST(row(all[i].op.work_id) == before[i]);
  auto st = source().open();
  for (auto& x : all)
    BOOST_TEST(run(*st, x.op).code == ec::none);
}

// contract 239: the limit is that of the call, however many statements it has.
BOOST_AUTO_TEST_CASE(a_lock_that_the_second_statement_meets_is_no_secret) {
  constexpr auto limit = 10s;
  auto st = source(limit).open();
  auto first = take("a");
  auto second = take("b");
  std::vector<operation> ops{operation::renew(first, 60s),
                             operation::checkpoint(second, 60s, "late")};
  BOOST_TEST(st->execute(ops)[1].code == ec::none);
  ops[1].state = "later";
  side.run("begin; select 1 from faults for update");
  auto start = steady_clock::now();
  auto results = st->execute(ops);
  BOOST_TEST((steady_clock::now() - start < limit + longest_stall));
  BOOST_TEST(results[0].code == ec::unavailable);
  BOOST_TEST(results[1].code == ec::unavailable);
  side.run("rollback");
  // Nobody is left who could still do it.
  BOOST_TEST(side.run("select count(*) from pg_stat_activity where "
                      "application_name = 'leasehold' and state = 'active'")
             == "0");
  BOOST_TEST(run(*st, operation::read(second), limit).previous.state.value()
             == "late");
  // The next call has its whole time again.
  side.run("begin; select 1 from faults for update");
  start = steady_clock::now();
  BOOST_TEST(run(*st, ops[0], limit).code == ec::unavailable);
  BOOST_TEST((steady_clock::now() - start > limit / 3));
  side.run("rollback");
}

BOOST_AUTO_TEST_CASE(who_listens_in_vain_stops_after_one_attempt) {
  constexpr auto limit = 500ms;
  auto st = source(limit).open();
  proxy.swallow();
  auto before = proxy.accepted();
  auto start = steady_clock::now();
  auto hears = st->listen([](auto) {});
  while (proxy.accepted() == before && steady_clock::now() - start < limit)
    std::this_thread::yield();
  hears.reset();
  // The attempt ends, and then the wait for its thread.
  BOOST_TEST((steady_clock::now() - start < 2 * limit + longest_stall));
  proxy.heal();
}

BOOST_AUTO_TEST_CASE(the_loser_of_a_deadlock_runs_again) {
  std::vector<operation> ops;
  for (auto id : {"a", "b", "c"})
    ops.push_back(operation::renew(take(id), 3600s));
  auto st = source_on(server_port(), 20s).open();
  auto deadlocks
    = "select deadlocks from pg_stat_database where datname = 'lease'";
  auto before = watch.run(deadlocks);
  auto lock = [](const std::string& id) {
    return "select 1 from faults where work_id = '" + id + "' for update";
  };
  test::side_connection gate;
  gate.run("begin; " + lock("b"));
  // Who waits last finds the deadlock, and that is to be the store.
  side.run("set deadlock_timeout = '10min'; begin; " + lock("c"));
  auto call = std::async(std::launch::async, [&] { return st->execute(ops); });
  await_waiting(1);
  auto other = std::async(std::launch::async, [&] { side.run(lock("a")); });
  await_waiting(2);
  gate.run("rollback");
  // The store waits for `c`, loses `a`, and begins again.
  other.get();
  side.run("commit; reset deadlock_timeout");
  for (auto& result : call.get())
    BOOST_TEST(result.code == ec::none);
  await_that([&] { return watch.run(deadlocks) != before; });
}

// contract 238: here a session that runs in the stricter level in spite of its
// own wish, as behind a pooler that shares sessions between statements.
BOOST_AUTO_TEST_CASE(a_serialization_failure_runs_again) {
  proxy.replace("isolation = 'read committed'", "isolation = 'serializable'  ");
  auto st = source().open();
  auto all = samples("job/");
  for (auto& x : all) {
    if (x.op.kind == op_kind::acquire)
      continue;
    BOOST_TEST_CONTEXT(x.name) {
      side.run("begin; update faults set updated_at = now() where work_id = '"
               + x.op.work_id + "'");
      auto call
        = std::async(std::launch::async, [&] { return ask(*st, x.op); });
      await("wait_event_type = 'Lock'");
      side.run("commit");
      BOOST_TEST(call.get().code == ec::none);
      BOOST_TEST(x.applied());
    }
  }
  // The holder renews while another one tries to take what has lapsed.
  auto tok = take("job/lapsed");
  side.run("update faults set expires_at = now() - interval '1 s' where "
           "work_id = 'job/lapsed'");
  side.run("begin; update faults set expires_at = now() + interval '1 h' "
           "where work_id = 'job/lapsed'");
  auto call = std::async(std::launch::async, [&] {
    return ask(*st, operation::acquire("job/lapsed", "bob", 60s));
  });
  await("wait_event_type = 'Lock'");
  side.run("commit");
  auto refused = call.get();
  BOOST_TEST(refused.code == ec::lease_held);
  BOOST_TEST(refused.holder_id == "ann");
  BOOST_TEST(run(*st, operation::renew(tok, 60s)).code == ec::none);
}

// A server that follows another one, until it takes its place.
BOOST_AUTO_TEST_CASE(a_standby_takes_no_writes_until_it_is_promoted) {
  auto all = samples("job/");
  auto st = source().open();
  test::server("stop");
  std::ofstream{test::environment("PGDATA") + "/standby.signal"}.flush();
  test::server("start");
  side = test::side_connection{};
  watch = test::side_connection{};
  std::vector<std::string> before;
  for (auto& x : all) {
    before.push_back(row(x.op.work_id));
    auto result = run(*st, x.op);
    BOOST_TEST_CONTEXT(x.name) {
      BOOST_TEST(result.code == ec::unavailable);
      BOOST_TEST(has(result.detail, "25006"));
    }
  }
  BOOST_TEST(st->list({}).code == ec::none);
  BOOST_TEST(st->sweep({1s, true}).code == ec::unavailable);
  BOOST_TEST(side.run("select pg_promote()") == "t");
  for (std::size_t i = 0; i < all.size(); ++i) {
    BOOST_TEST(row(all[i].op.work_id) == before[i]);
    BOOST_TEST(run(*st, all[i].op).code == ec::none);
  }
}

BOOST_AUTO_TEST_CASE(a_session_cut_in_mid_call_is_unknown_for_each_kind) {
  auto all = samples("job/");
  auto st = source().open();
  for (auto& x : all) {
    auto lock = x.op.kind == op_kind::acquire
                  ? "insert into faults (work_id, holder_id, fencing_token, "
                    "expires_at) values ('"
                      + x.op.work_id + "', 'nobody', 0, now())"
                  : "select 1 from faults where work_id = '" + x.op.work_id
                      + "' for update";
    side.run("begin; " + lock);
    auto call = std::async(std::launch::async, [&] { return ask(*st, x.op); });
    await("wait_event_type = 'Lock'");
    watch.run("select pg_terminate_backend(pid, 5000) from pg_stat_activity "
              "where application_name = 'leasehold' and wait_event_type = "
              "'Lock'");
    BOOST_TEST_CONTEXT(x.name) {
      BOOST_TEST(call.get().code == ec::unknown_outcome);
      side.run("rollback");
      BOOST_TEST(!x.applied());
      BOOST_TEST(run(*st, backend::operation::repeat_of(x.op)).code
                 == ec::none);
      BOOST_TEST(x.applied());
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
