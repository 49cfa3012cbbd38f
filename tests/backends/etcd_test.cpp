// SPDX-License-Identifier: Apache-2.0
//
// What is special to etcd: expiry without a clock, races, limits and logins.
#include "leasehold/backend/calls.hpp"

#include "conformance/backend_fixture.hpp"
#include "support/any_server.hpp"
#include "support/etcd.hpp"
#include "support/tcp_proxy.hpp"
#include "support/write_samples.hpp"

#include <array>
#include <atomic>
#include <cstdio>
#include <future>

using namespace leasehold;
using namespace leasehold::conformance;
using backend::credentials;
using std::chrono::steady_clock;
using test::etcd_server;
using test::flow;

namespace etcd = test::etcd;

namespace {

struct subject : test::etcd_table {
  [[maybe_unused]] static constexpr bool exact_time = false;

  store_ptr open() const {
    return source().open();
  }
};

template <class Condition>
void await(Condition is_met) {
  auto end = steady_clock::now() + 60s;
  while (!is_met()) {
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
    std::this_thread::sleep_for(10ms);
  }
}

void check_says(const std::string& text, std::string_view part) {
  BOOST_TEST(text.find(part) != text.npos, text << " lacks " << part);
}

struct fixture : backend_fixture<subject> {
  /// Acquires from a process that has not seen the lease before, as `lock -n`
  /// does.
  ec newcomer_claims(const std::string& work_id) {
    return run(*world.open(), operation::acquire(work_id, "bob", 1h)).code;
  }

  /// Changes a record as if its writer's clock had been `behind` by so much.
  void misdate(const std::string& work_id, duration behind) {
    world.rewrite({work_id},
                  [&](auto& x) { subject::backdate(x.rec, behind); });
  }

  std::int64_t revision_of(const std::string& key) {
    world.side.begin_call();
    return world.side.get({&key, 1}).front().revision;
  }

  void compact() {
    world.side.begin_call();
    auto got = world.side.read(etcd::transaction{}.get({"any"}));
    etcd_server("ctl compact --physical " + std::to_string(got.revision));
  }

  std::string url_as(const std::string& login) const {
    return "etcd://" + login + "127.0.0.1:" + std::to_string(db.port());
  }

  store_ptr through_proxy() const {
    return world.source(db.url_on(proxy.port())).open();
  }

  const etcd::key_names& keys = world.side.shared.keys;
  const test::any_server db;
  test::tcp_proxy proxy{db.port()};
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(etcd_expiry_suite, fixture)

BOOST_AUTO_TEST_CASE(a_lease_that_is_dated_days_ago_is_still_held) {
  auto tok = take("job", "ann", 1h);
  misdate("job", 72h);
  BOOST_TEST(newcomer_claims("job") == ec::lease_held);
  BOOST_TEST(sweep(1s, true) == 0u);
  BOOST_TEST(endings_of("job") == "running");
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(newcomers_take_over_by_the_timer_whatever_the_date) {
  for (auto behind : {72h, -72h}) {
    auto id = std::to_string(behind.count());
    auto began = steady_clock::now();
    take(id, "ann", 1400ms);
    misdate(id, behind);
    await([&] { return newcomer_claims(id) == ec::none; });
    BOOST_TEST((steady_clock::now() - began > 1400ms));
  }
}

// Each leader election of etcd restarts all its timers, so the timer of a lease
// may never end. The test imitates that with a timer of an hour.
BOOST_AUTO_TEST_CASE(a_waiter_takes_over_although_the_timer_never_ends) {
  take("long", "ann", 1h);
  take("job", "ann", 500ms);
  std::int64_t timer = 0;
  auto began = steady_clock::now();
  world.rewrite({"long", "job"}, [&](auto& x) {
    x.timer = timer = timer != 0 ? timer : x.timer;
    subject::backdate(x.rec, 72h);
  });
  await([&] { return acquire("job", "bob").ok(); });
  BOOST_TEST((steady_clock::now() - began > 500ms));
}

BOOST_AUTO_TEST_CASE(a_short_renewal_or_a_note_takes_no_time_from_a_lease) {
  auto tok = take("job", "ann", 1h);
  misdate("job", 72h);
  BOOST_TEST(annotate(tok, {.detail = "busy"}) == ec::none);
  misdate("job", 72h);
  BOOST_TEST(renew(tok, 1ms) == ec::none);
  take("later", "ann", 1s);
  await([&] { return newcomer_claims("later") == ec::none; });
  BOOST_TEST(newcomer_claims("job") == ec::lease_held);
  BOOST_TEST(acquire("job", "bob").code == ec::lease_held);
}

BOOST_AUTO_TEST_CASE(a_timer_that_was_revoked_is_replaced) {
  auto tok = take("job", "ann", 1h);
  world.rewrite({"job"}, [](auto& x) {
    etcd_server("ctl lease revoke "
                + internal::hex_digits(static_cast<std::uint64_t>(x.timer)));
  });
  BOOST_TEST(newcomer_claims("job") == ec::lease_held);
  BOOST_TEST(renew(tok, 1h) == ec::none);
  misdate("job", 72h);
  BOOST_TEST(newcomer_claims("job") == ec::lease_held);
}

BOOST_AUTO_TEST_CASE(a_client_with_a_wrong_clock_takes_the_time_of_etcd) {
  take("job");
  test::wall_clock_ahead = 72h / 1s;
  auto running = internal::compare_clocks(*st, system_store_clock());
  auto fresh = internal::compare_clocks(*world.open(), system_store_clock());
  test::wall_clock_ahead = 0;
  for (auto& x : {running, fresh})
    BOOST_TEST((abs(x.ahead + 72h) < 1min), x.ahead.count());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_FIXTURE_TEST_SUITE(etcd_fault_suite, fixture)

BOOST_AUTO_TEST_CASE(a_host_of_another_cluster_is_named_and_not_used) {
  // The other cluster runs until its output is closed.
  auto line = "'" + db.script + "' run sh -c 'yes ${LEASEHOLD_TEST_ETCD#*@}'";
  const std::shared_ptr<FILE> other{::popen(line.c_str(), "r"), ::pclose};
  std::array<char, 64> address{};
  BOOST_TEST_REQUIRE(std::fscanf(other.get(), "%63s", address.data()) == 1);
  // Write first, because etcd does not answer a request whose auth token is
  // newer than its own last write.
  for (int i = 0; i < 20; ++i)
    take("earlier/" + std::to_string(i));
  auto url = db.url_on(proxy.port());
  url.back() = ',';
  auto both = world.source(url + address.data());
  check_says(both.inspect().detail, "not in one cluster");
  st = both.open();
  BOOST_TEST(!acquire("job", "bob").ok());
}

BOOST_AUTO_TEST_CASE(a_lost_reply_is_unknown_and_the_repeat_tells_the_truth) {
  for (auto& x : test::write_samples(*st, "job/")) {
    BOOST_TEST_CONTEXT(x.name) {
      // Cut the connection later each time: during the read, at the timer, and
      // during the write.
      auto got = ec::unavailable;
      for (std::size_t bytes = 1; got == ec::unavailable; bytes += 12) {
        BOOST_TEST_REQUIRE(!x.applied());
        auto far = through_proxy();
        BOOST_TEST_REQUIRE(!test::find_row(*far, "nothing"));
        proxy.cut_after(flow::to_client, bytes);
        got = run(*far, x.op).code;
        proxy.heal();
      }
      BOOST_TEST(got == ec::unknown_outcome);
      auto again = code(backend::operation::repeat_of(x.op));
      BOOST_TEST((again == x.repeated || again == ec::none));
      BOOST_TEST(x.applied());
    }
  }
}

BOOST_AUTO_TEST_CASE(a_fence_gets_past_a_holder_that_writes_without_a_pause) {
  auto tok = take("job", "ann", 1h);
  std::atomic<bool> is_over = false;
  auto holder = std::async(std::launch::async, [&] {
    auto op = operation::checkpoint(tok, 1h, "x");
    while (!is_over)
      st->execute({&op, 1});
  });
  proxy.delay(flow::to_server, 20ms);
  BOOST_TEST(run(*through_proxy(), operation::fence(tok)).code == ec::none);
  is_over = true;
  holder.get();
  BOOST_TEST(renew(tok) == ec::fenced);
}

BOOST_AUTO_TEST_CASE(a_renewal_rewrites_neither_state_nor_history) {
  release(take("job"));
  auto tok = take("job", "ann", 1h);
  BOOST_TEST(checkpoint(tok, "x") == ec::none);
  auto before = revision_of(keys.lease("job"));
  BOOST_TEST(renew(tok, 1h) == ec::none);
  BOOST_TEST(revision_of(keys.state("job")) == before);
  BOOST_TEST(revision_of(keys.runs("job")) < before);
  BOOST_TEST(forget(tok) == ec::none);
  BOOST_TEST(revision_of(keys.state("job")) + revision_of(keys.runs("job"))
             == 0);
}

BOOST_AUTO_TEST_CASE(a_batch_may_have_more_ttls_than_a_transaction_has_timers) {
  std::vector<operation> ops;
  for (duration ttl = 1min; ops.size() < 100; ttl += ttl / 10)
    ops.push_back(operation::acquire(std::to_string(ops.size()), "ann", ttl));
  for (auto& x : st->execute(ops))
    BOOST_TEST(x.ok(), x.detail);
}

BOOST_AUTO_TEST_CASE(the_url_sets_the_folder_and_the_length_of_the_history) {
  st = world.source(db.url + "team/a?history=2").open();
  for (int i = 0; i < 4; ++i)
    release(take("job"));
  BOOST_TEST(endings_of("job") == "succeeded succeeded");
  BOOST_TEST(revision_of("/team/a/" + keys.lease("job")) != 0);
}

BOOST_AUTO_TEST_CASE(a_foreign_key_or_a_large_state_fails_alone) {
  etcd_server("ctl put " + keys.lease("foreign") + " hello");
  auto got = st->execute(std::vector{
    operation::acquire("foreign", "ann", 1h),
    operation::checkpoint(take("large"), 1h, std::string(1'600'000, 'x')),
    operation::checkpoint(take("larger"), 1h, std::string(5'000'000, 'x')),
    operation::acquire("first", "ann", 1h),
    operation::checkpoint(take("small"), 1h, std::string(1'500'000, 'x'))});
  BOOST_TEST(got[0].also == ec::not_a_store);
  for (auto& x : {got[1], got[2]}) {
    BOOST_TEST(x.code == ec::state_too_large);
    check_says(x.detail, "--max-request-bytes");
  }
  BOOST_TEST((got[3].ok() && got[4].ok()), got[3].detail << got[4].detail);
}

BOOST_AUTO_TEST_CASE(a_watch_tells_of_releases_and_outlives_a_compaction) {
  std::atomic<int> gaps = 0;
  std::atomic<int> releases = 0;
  auto hears = through_proxy()->listen([&](auto freed) {
    gaps += freed.empty() ? 1 : 0;
    releases += static_cast<int>(std::ranges::count(freed, "job"));
  });
  await([&] { return gaps > 0; });
  release(take("job"));
  await([&] { return releases == 1; });
  auto old = revision_of(keys.freed());
  proxy.refuse();
  proxy.cut();
  release(take("job"));
  compact();
  gaps = 0;
  proxy.heal();
  await([&] { return gaps > 0; });
  forget(take("job"));
  await([&] { return releases == 2; });
  BOOST_CHECK_EXCEPTION(world.side.get(std::vector{keys.freed()}, old),
                        etcd::call_failed, [](auto& x) {
                          check_says(x.what(), "--auto-compaction-retention");
                          return x.code == ec::unavailable;
                        });
}

BOOST_AUTO_TEST_CASE(a_silent_or_closed_first_host_is_passed_over) {
  auto url
    = url_as("lease:lease@127.0.0.1:" + std::to_string(proxy.port()) + ",");
  proxy.swallow();
  auto began = steady_clock::now();
  BOOST_TEST(world.source(url).check_schema().detail == "");
  BOOST_TEST((steady_clock::now() - began < world.options.timeout.value() / 2));
  proxy.heal();
  proxy.refuse();
  BOOST_TEST(world.source(url).check_schema().detail == "");
  check_says(world.source(url).inspect().detail,
             std::to_string(proxy.port()) + " does not work");
}

BOOST_AUTO_TEST_CASE(
  a_store_that_is_connected_stops_waiting_for_a_silent_host) {
  proxy.swallow();
  world.options.timeout = 5min;
  auto silent = "127.0.0.1:" + std::to_string(proxy.port());
  st = world.source(url_as("lease:lease@" + silent + ",")).open();
  take("job");
  await([&] { return proxy.swallowed() > 0; });
  await([&] { return proxy.open() == 0; });
}

BOOST_AUTO_TEST_CASE(refused_logins_and_permissions_name_the_next_step) {
  etcd_server("ctl user add guest:hunter2");
  for (auto [login, advice] : {std::pair{"", "etcd://USER:PASSWORD@HOST"},
                               {"lease:hunter2@", "check the user"},
                               {"lease@", "both a user and"},
                               {":hunter2@", "both a user and"},
                               {"guest:hunter2@", "role grant-permission"}}) {
    auto why = world.source(url_as(login)).check_schema();
    BOOST_TEST(why.code == ec::store_failed);
    check_says(why.detail, advice);
    BOOST_TEST(why.detail.find("hunter2") == std::string::npos);
  }
  etcd_server("ctl role add guest");
  etcd_server("ctl user grant-role guest guest");
  etcd_server("ctl role grant-permission guest --prefix read " + keys.prefix);
  BOOST_TEST(release(take("old"), exit_mode::retired) == ec::none);
  st = world.source(url_as("guest:hunter2@")).open();
  check_says(acquire("job").detail, "--prefix readwrite " + keys.prefix);
  BOOST_TEST(st->sweep({0s}).code == ec::store_failed);
  BOOST_TEST(ids({}).size() == 1u);
  etcd_server("ctl role grant-permission guest --prefix readwrite "
              + keys.prefix);
  BOOST_TEST(release(take("job")) == ec::none);
}

BOOST_AUTO_TEST_CASE(sessions_share_a_login_and_do_not_repeat_a_refused_one) {
  credentials given{"ann", "old"};
  internal::login_source source{{}, [&] { return given; }};
  etcd::login_token shared;
  std::atomic<int> logins = 0;
  auto log_in = [&](const credentials& as, duration) {
    ++logins;
    if (as.password == "old")
      throw etcd::classify("authentication failed", "", as.user, false);
    return std::to_string(logins);
  };
  auto began = steady_clock::now();
  for (int i = 0; i < 100; ++i)
    BOOST_CHECK_THROW(shared.get(source, log_in, 1min), etcd::call_failed);
  BOOST_TEST(logins.exchange(0) <= 1 + (steady_clock::now() - began) / 500ms);
  given.password = "new";
  source.forget();
  BOOST_TEST(shared.get(source, log_in, 1min) == "1");
  std::vector<std::future<std::string>> sessions(8);
  for (auto& x : sessions)
    x = std::async(std::launch::async, [&] {
      shared.forget("1");
      return shared.get(source, log_in, 1min);
    });
  for (auto& x : sessions)
    BOOST_TEST(x.get() == "2");
}

BOOST_AUTO_TEST_CASE(a_user_is_no_error_before_logins_are_enabled) {
  etcd_server("ctl auth disable");
  auto tok = take("job", "ann", 1h);
  etcd_server("ctl auth enable");
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(an_offset_keeps_tokens_growing_after_a_restore) {
  etcd_server("ctl put " + keys.token_offset() + " 1e15");
  check_says(world.source().check_schema().detail, "in digits");
  etcd_server("ctl put " + keys.token_offset() + " 1800000000000000");
  auto tok = take("job");
  BOOST_TEST(tok.number() > 1'800'000'000'000'000);
  BOOST_TEST(row_of("job")->number == tok.number());
}

BOOST_AUTO_TEST_CASE(a_cluster_that_is_behind_what_we_have_seen_is_refused) {
  auto known = etcd::table_of(db.url, world.options);
  st = make_store(known);
  auto tok = take("job", "ann", 1h);
  known->seen_revision.note(known->seen_revision.get() * 1000);
  // The open session keeps working, because to it the low revision looks like a
  // reply that was overtaken by a reply to another session. Only a new session
  // refuses the cluster.
  BOOST_TEST(renew(tok) == ec::none);
  check_says(make_store(known)->list({}).detail, "restored");
}

BOOST_AUTO_TEST_CASE(mistakes_in_a_url_name_the_right_form) {
  for (auto [url, advice] : {std::pair{"etcd://", "etcd://host1,"},
                             {"etcd://a,,b", "etcd://host1,"},
                             {"etcd://a/,b/", "etcd://host1,"},
                             {"etcd://https://a:2379", "etcds://"},
                             {"etcd://a?ssl-cert=c.pem", "ssl-key"},
                             {"etcd://a?cacert=c.pem", "ssl-ca"},
                             {"etcd://a?layout=locks", "locks work without"},
                             {"etcd://a?tokens=clock", "after-restore"}})
    check_says(
      std::get<backend::failure>(backend::store_source::parse(url)).detail,
      advice);
}

BOOST_AUTO_TEST_CASE(a_full_quota_names_the_commands_that_mend_it) {
  auto op = operation::checkpoint(take("job"), 1h, std::string(1'000'000, 'x'));
  outcome got;
  await([&] { return !(got = run(op)).ok(); });
  check_says(got.detail, "etcdctl alarm disarm");
  check_says(world.source().inspect().detail, "etcdctl alarm disarm");
  check_says(acquire("other").detail, "etcdctl alarm disarm");
  BOOST_TEST(ids({}).size() == 1u);
  compact();
  etcd_server("ctl defrag --cluster");
  etcd_server("ctl alarm disarm");
  BOOST_TEST(code(op) == ec::none);
}

BOOST_AUTO_TEST_SUITE_END()
