// SPDX-License-Identifier: Apache-2.0
// What can go wrong with a server.
#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/digests.hpp"

#include "support/locked_row.hpp"
#include "support/postgres.hpp"
#include "support/times.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <fstream>
#include <future>
#include <limits>
#include <map>
#include <mutex>
#include <random>
#include <span>
#include <thread>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

using std::chrono::steady_clock;

/// How `schema check` ends for a URL with a password.
std::string advice(const std::string& table = "faulty") {
  return "run `leasehold schema apply` with the URL that ends with ?table="
         + table + " in LEASEHOLD_STORE";
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

struct fixture {
  fixture() {
    side.run("drop table if exists faulty; drop sequence if exists faulty_seq");
    auto applied = source().apply_schema();
    BOOST_TEST_REQUIRE(applied.detail == "");
  }

  store_source source(duration timeout = 20s, std::string url = {}) {
    store_options options;
    options.table = "faulty";
    options.timeout = timeout;
    return test::postgres_source(url.empty() ? test::postgres_url() : url,
                                 options);
  }

  store_source counting(duration timeout = 20s) {
    return source(timeout, test::postgres_url() + "?tokens=counter");
  }

  outcome run(store& st, const operation& op) {
    auto result = st.execute({&op, 1}).front();
    if (!result.detail.empty())
      BOOST_TEST_MESSAGE(result.detail);
    return result;
  }

  outcome acquire(store& st, const std::string& work_id,
                  const std::string& holder = "ann") {
    return run(st, operation::acquire(work_id, holder, 60s));
  }

  token take(store& st, const std::string& work_id) {
    auto granted = acquire(st, work_id);
    BOOST_TEST_REQUIRE((granted.code == ec::none));
    return internal::token_access::make(work_id, "ann", granted.number, 0);
  }

  void terminate_sessions() {
    side.run("select count(pg_terminate_backend(pid, 5000)) from "
             "pg_stat_activity where application_name = 'leasehold'");
  }

  /// Waits until the server has a session in this state.
  void await_session(const std::string& condition) {
    auto end = steady_clock::now() + 10s;
    while (side.run("select count(*) from pg_stat_activity where "
                    "application_name = 'leasehold' and "
                    + condition)
           == "0")
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
  }

  /// A session reports what it did to its tables when it ends; a pooler would
  /// keep it.
  void await_no_session() {
    terminate_sessions();
    auto end = steady_clock::now() + 10s;
    while (side.run("select count(*) from pg_stat_activity where "
                    "application_name = 'leasehold'")
           != "0")
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
    side.run("select pg_stat_clear_snapshot()");
  }

  /// How many rows of a table were looked at so far, once all sessions ended.
  long rows_read(const std::string& table) {
    await_no_session();
    return std::stol(side.run("select seq_tup_read + idx_tup_fetch from "
                              "pg_stat_user_tables where relname = '"
                              + table + "'"));
  }

  /// The URL with another user and password.
  static std::string url_as(const std::string& user_info) {
    auto url = test::postgres_url();
    auto begin = url.find("//") + 2;
    return url.replace(begin, url.find('@') - begin, user_info);
  }

  test::side_connection side;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(postgres_fault_suite, fixture)

BOOST_AUTO_TEST_CASE(a_session_that_is_cut_in_mid_call_leaves_it_unknown) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("begin");
  side.run("select 1 from faulty for update");
  outcome result;
  std::thread caller{[&] {
    result = st->execute(std::vector{operation::renew(tok, 60s)}).front();
  }};
  await_session("wait_event_type = 'Lock'");
  terminate_sessions();
  caller.join();
  side.run("rollback");
  BOOST_TEST((result.code == ec::unknown_outcome));
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
}

// contract 239
BOOST_AUTO_TEST_CASE(a_lock_that_stays_is_reported_within_the_limit) {
  constexpr auto limit = 10s;
  auto st = source(limit).open();
  auto tok = take(*st, "job");
  side.run("begin");
  side.run("select 1 from faulty for update");
  auto start = steady_clock::now();
  auto result = run(*st, operation::renew(tok, 60s));
  auto took = steady_clock::now() - start;
  // Nothing that reads waits for it.
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  side.run("rollback");
  BOOST_TEST((result.code == ec::unavailable));
  BOOST_TEST(has(result.detail, "55P03"));
  BOOST_TEST((took < limit + test::longest_stall));
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
}

// contract 240
BOOST_AUTO_TEST_CASE(a_missing_table_says_what_to_do) {
  side.run("drop table faulty");
  auto src = source();
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::schema_missing));
  BOOST_TEST(has(result.detail, "42P01"));
  // What is pasted must work, and no password is shown.
  BOOST_TEST(has(result.detail,
                 "run `leasehold schema apply` with the URL that "
                 "ends with ?table=faulty in LEASEHOLD_STORE"));
  BOOST_TEST(!has(result.detail, "***"));
  BOOST_TEST((st->list({}).also == ec::schema_missing));
  BOOST_TEST((st->sweep({}).also == ec::schema_missing));
  BOOST_TEST(src.check_schema().detail
             == "table faulty does not exist; " + advice());
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_table_of_another_kind_is_left_alone) {
  side.run("drop table faulty; create table faulty (a int);"
           "alter table faulty owner to lease");
  auto src = source();
  for (auto& found : {src.apply_schema(), src.check_schema()}) {
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST((found.also == ec::not_a_store));
    BOOST_TEST(has(found.detail, "is not leasehold's; rename it"));
  }
  auto st = src.open();
  for (auto& also : {st->list({}).also, acquire(*st, "job").also})
    BOOST_TEST((also == ec::not_a_store));
  BOOST_TEST(has(st->list({}).detail, "`table:`"));
  side.run("drop table faulty");
}

// contract 21
BOOST_AUTO_TEST_CASE(a_missing_permission_is_named) {
  side.run("alter table faulty owner to admin; revoke all on faulty from lease;"
           "grant select on faulty to lease");
  auto st = source().open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::none));
  BOOST_TEST(has(result.detail, "permission denied for table faulty"));
  BOOST_TEST(has(result.detail, "42501"));
  BOOST_TEST(has(source().check_schema().detail, "this user may not insert"));
  side.run("alter table faulty owner to lease");
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(all_missing_rights_are_named_with_what_grants_them) {
  side.run("drop schema if exists ops cascade; drop role if exists guest;"
           "create role guest login password 'guest';"
           "create schema ops authorization lease");
  auto url = "?table=ops.leases";
  auto guest = source(20s, url_as("guest:guest") + url);
  auto refused = guest.apply_schema();
  BOOST_TEST((refused.code == ec::store_failed));
  BOOST_TEST((refused.also == ec::none));
  auto run_advice = [&](const std::string& text) {
    auto begin = text.find('`') + 1;
    BOOST_TEST_REQUIRE(begin != 0u, text);
    side.run(text.substr(begin, text.find('`', begin) - begin));
  };
  BOOST_TEST(has(refused.detail, "create on schema ops"));
  BOOST_TEST(source(20s, test::postgres_url() + url).apply_schema().ok());
  auto found = guest.check_schema();
  BOOST_TEST((found.code == ec::store_failed));
  BOOST_TEST((found.also == ec::none));
  for (auto part : {"schema ops: this user may not use it",
                    "table ops.leases: this user may not select",
                    "table ops.leases: this user may not delete",
                    "sequence ops.leases_seq: this user may not use it"})
    BOOST_TEST(has(found.detail, part), found.detail);
  run_advice(found.detail);
  BOOST_TEST(guest.check_schema().detail == "");
  BOOST_TEST(acquire(*guest.open(), "job").ok());
  side.run("drop schema ops cascade; create schema ops");
  run_advice(guest.apply_schema().detail);
  BOOST_TEST(guest.apply_schema().detail == "");
  side.run("drop schema ops cascade; drop role guest");
}

BOOST_AUTO_TEST_CASE(a_user_who_is_not_let_in_is_refused_for_good) {
  side.run("drop role if exists locked_out; create role locked_out nologin");
  for (auto user : {"lease:wrong", "nobody:lease", "locked_out:x", "lease"}) {
    auto result = source(20s, url_as(user)).open()->list({});
    BOOST_TEST((result.code == ec::store_failed), user);
    BOOST_TEST((result.also == ec::none), user);
    BOOST_TEST(has(result.detail, "check the user and password"), user);
  }
  side.run("drop role locked_out; revoke connect on database lease from public;"
           "create role stranger login password 'x'");
  auto result = source(20s, url_as("stranger:x")).open()->list({});
  side.run("grant connect on database lease to public; drop role stranger");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST(has(result.detail, "grant the user connect"));
}

BOOST_AUTO_TEST_CASE(rows_that_a_policy_hides_are_no_empty_table) {
  take(*source().open(), "job");
  side.run("alter table faulty owner to admin;"
           "grant select, insert, update, delete on faulty to lease;"
           "alter table faulty enable row level security");
  auto src = source();
  for (auto& detail : {src.check_schema().detail, src.open()->list({}).detail,
                       acquire(*src.open(), "job").detail})
    BOOST_TEST(has(detail, "row level security hides the rows"));
  auto text = src.check_schema().detail;
  auto begin = text.find("create policy");
  side.run(text.substr(begin, text.find('`', begin) - begin));
  BOOST_TEST(src.check_schema().detail == "");
  BOOST_TEST(src.open()->list({}).rows.size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_record_that_lacks_something_harms_no_other) {
  side.run("alter table faulty alter column expires_at drop not null, "
           "alter column holder_id drop not null, "
           "alter column fencing_token drop not null");
  for (std::string column : {"expires_at", "holder_id"}) {
    auto st = source().open();
    for (auto id : {"a", "it's", "z"})
      take(*st, id);
    side.run("update faulty set " + column
             + " = null where work_id = 'it''s';"
               "update faulty set expires_at = '2000-01-01' where work_id <> "
               "'it''s'");
    auto found = st->execute(std::vector{operation::acquire("a", "bob", 60s),
                                         operation::acquire("it's", "bob", 60s),
                                         operation::acquire("z", "bob", 60s)});
    BOOST_TEST(found[0].ok());
    BOOST_TEST(found[2].ok());
    BOOST_TEST((found[1].code == ec::store_failed));
    auto alone = acquire(*st, "it's", "bob");
    BOOST_TEST(alone.detail == found[1].detail);
    BOOST_TEST(has(alone.detail, "\"it's\" in table faulty has no " + column));
    BOOST_TEST(st->list({}).rows.size() == 3u);
    auto begin = alone.detail.find('`') + 1;
    side.run(alone.detail.substr(begin, alone.detail.find('`', begin) - begin));
    BOOST_TEST(acquire(*st, "it's", "bob").ok());
    side.run("delete from faulty");
  }
  auto st = source().open();
  take(*st, "job");
  for (auto number : {"null", "0", "-7"}) {
    side.run(std::string{"update faulty set fencing_token = "} + number
             + ", expires_at = '-infinity'");
    BOOST_TEST(acquire(*st, "job").number > 0);
  }
}

BOOST_AUTO_TEST_CASE(a_silent_server_does_not_keep_us_from_the_next) {
  // The kernel accepts, and nobody ever answers.
  auto fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(place);
  auto* address = reinterpret_cast<sockaddr*>(&place);
  BOOST_TEST_REQUIRE(::bind(fd, address, size) == 0);
  BOOST_TEST_REQUIRE(::listen(fd, 64) == 0);
  BOOST_TEST_REQUIRE(::getsockname(fd, address, &size) == 0);
  auto url = test::postgres_url();
  url.insert(url.find('@') + 1,
             "127.0.0.1:" + std::to_string(::ntohs(place.sin_port)) + ",");
  auto st = source(20s, url).open();
  BOOST_TEST(acquire(*st, "job").ok());
  terminate_sessions();
  BOOST_TEST(st->list({.work_id = "job"}).rows.size() == 1u);
  ::close(fd);
}

BOOST_AUTO_TEST_CASE(a_table_is_the_same_with_its_schema_or_without) {
  auto full = source(20s, test::postgres_url() + "?table=public.faulty");
  auto plain = source();
  for (auto [waits, frees] : {std::pair{&full, &plain}, {&plain, &full}}) {
    std::mutex mtx;
    std::vector<std::string> told;
    auto is_listening = false;
    auto ear = waits->open()->listen([&](std::span<const std::string> ids) {
      std::lock_guard guard{mtx};
      is_listening = true;
      told.insert(told.end(), ids.begin(), ids.end());
    });
    auto await = [&](auto condition) {
      for (auto end = steady_clock::now() + 20s;; std::this_thread::yield()) {
        std::lock_guard guard{mtx};
        if (condition())
          return;
        BOOST_TEST_REQUIRE((steady_clock::now() < end));
      }
    };
    await([&] { return is_listening; });
    auto st = frees->open();
    BOOST_TEST(
      run(*st, operation::release(take(*st, "job"), exit_mode::finished)).ok());
    await([&] { return !told.empty() && told.front() == "job"; });
  }
}

BOOST_AUTO_TEST_CASE(a_function_gives_the_credentials_in_each_layout) {
  for (std::string layout : {"leases", "locks"}) {
    auto calls = std::make_shared<int>(0);
    store_options options{.table = "login_" + layout, .timeout = 20s};
    options.get_credentials = [calls] {
      return credentials{"lease", ++*calls == 1 ? "expired" : "lease"};
    };
    store_source src{url_as("nobody:wrong") + "?layout=" + layout, options};
    BOOST_TEST(src.apply_schema().detail == "");
    BOOST_TEST(*calls == 2);
    src.reload_credentials();
    BOOST_TEST(acquire(*src.open(), "job").ok());
    BOOST_TEST(*calls == 3);
  }
}

BOOST_AUTO_TEST_CASE(ssl_may_be_written_as_for_jdbc) {
  auto src = source(20s, test::postgres_url() + "?ssl=true");
  BOOST_TEST(has(src.display(), "sslmode=require"));
  BOOST_TEST(has(src.check_schema().detail, "SSL"));
}

// A backup is restored, with its sequence, while the process lives on.
BOOST_AUTO_TEST_CASE(numbers_grow_after_an_old_backup_was_restored) {
  auto src = source();
  auto st = src.open();
  auto other = src.open();
  take(*other, "first");
  std::int64_t last = 0;
  for (auto id : {"a", "b", "c", "d", "e"})
    last = take(*st, id).number();
  for (auto session : {&st, &other}) {
    terminate_sessions();
    side.run("delete from faulty where work_id <> 'first';"
             "select setval('faulty_seq', 1)");
    auto next = acquire(**session, "new").number;
    BOOST_TEST(next > last);
    last = next;
  }
}

BOOST_AUTO_TEST_CASE(a_server_that_takes_no_writes_is_unavailable) {
  side.run("alter role lease set default_transaction_read_only = on");
  auto st = source().open();
  auto result = acquire(*st, "job");
  side.run("alter role lease reset default_transaction_read_only");
  BOOST_TEST((result.code == ec::unavailable));
  BOOST_TEST(has(result.detail, "25006"));
  BOOST_TEST(has(result.detail, "target_session_attrs=read-write"));
  // As after a failover, another connection does better.
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_table_that_changed_its_shape_is_prepared_anew) {
  auto st = source().open();
  auto tok = take(*st, "job");
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
  side.run("alter table faulty add column more text; "
           "alter table faulty alter column holder_id type varchar(600)");
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  BOOST_TEST(st->list({}).rows.size() == 1u);
}

BOOST_AUTO_TEST_CASE(the_same_work_id_in_another_table_is_nobodys_business) {
  auto busy = source();
  std::atomic<bool> done{false};
  std::vector<std::jthread> others;
  for (auto name : {"bob", "eve"})
    others.emplace_back([&, name] {
      auto st = busy.open();
      while (!done)
        if (auto got = acquire(*st, "job", name); got.ok())
          run(*st,
              operation::release(internal::token_access::make(
                                   "job", name, got.number, got.expires_us),
                                 exit_mode::finished));
    });
  store_options options;
  options.table = "quiet";
  side.run("drop table if exists quiet; drop sequence if exists quiet_seq");
  auto mine = test::postgres_source(test::postgres_url(), options);
  BOOST_TEST_REQUIRE(mine.apply_schema().detail == "");
  auto st = mine.open();
  int refused = 0;
  for (int i = 0; i < 400; ++i) {
    auto got = acquire(*st, "job", "ann");
    refused += got.ok() ? 0 : 1;
    run(*st, operation::release(internal::token_access::make(
                                  "job", "ann", got.number, got.expires_us),
                                exit_mode::finished));
  }
  done = true;
  others.clear();
  BOOST_TEST(refused == 0);
}

BOOST_AUTO_TEST_CASE(columns_that_others_lack_may_go_at_any_time) {
  auto st = source().open();
  auto tok = take(*st, "job");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "x")).ok());
  side.run("alter table faulty drop column request_id, "
           "drop column checkpoint_seq, drop column free_since");
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "y")).ok());
}

BOOST_AUTO_TEST_CASE(one_bad_row_does_not_spoil_its_batch) {
  side.run("alter table faulty add check (work_id <> 'poison')");
  auto st = source().open();
  std::vector<operation> ops;
  for (auto id : {"a", "poison", "z"})
    ops.push_back(operation::acquire(id, "ann", 60s));
  auto results = st->execute(ops);
  BOOST_TEST((results[0].code == ec::none));
  BOOST_TEST((results[1].code == ec::store_failed));
  BOOST_TEST(!has(results[1].detail, "poison"));
  BOOST_TEST((results[2].code == ec::none));
}

BOOST_AUTO_TEST_CASE(one_id_that_cannot_be_stored_does_not_spoil_a_look) {
  side.run("drop database if exists latin");
  auto url = test::postgres_url();
  auto user = url.substr(url.find("//") + 2);
  user = user.substr(0, user.find_first_of(":@"));
  side.run("create database latin owner \"" + user
           + "\" encoding 'LATIN1' lc_collate 'C' lc_ctype 'C' "
             "template template0");
  auto begin = url.find('/', url.find("//") + 2) + 1;
  auto end = std::min(url.find('?', begin), url.size());
  auto latin = source(20s, url.replace(begin, end - begin, "latin"));
  BOOST_TEST_REQUIRE(latin.apply_schema().detail == "");
  std::vector<operation> ops;
  for (int i = 0; i < 300; ++i)
    ops.push_back(operation::acquire("job-" + std::to_string(i), "ann", 60s));
  ops[7].work_id = "job-\xe2\x82\xac"; // A Euro sign.
  auto st = latin.open();
  auto results = st->execute(ops);
  for (std::size_t i = 0; i < ops.size(); ++i)
    BOOST_TEST((results[i].code == (i == 7 ? ec::invalid_argument : ec::none)));
  st.reset();
  await_no_session();
  side.run("drop database latin with (force)");
}

// contract 234
BOOST_AUTO_TEST_CASE(the_exit_columns_refuse_unknown_words) {
  take(*source().open(), "job");
  BOOST_CHECK_THROW(side.run("update faulty set exit_mode = 'none'"),
                    std::runtime_error);
  BOOST_CHECK_THROW(side.run("update faulty set prev_exit_mode = 'x'"),
                    std::runtime_error);
}

// contract 220
BOOST_AUTO_TEST_CASE(an_exit_that_nobody_knows_reads_as_expired) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("alter table faulty drop constraint faulty_prev_exit_mode_check; "
           "update faulty set prev_exit_mode = 'vanished'");
  BOOST_TEST(
    (run(*st, operation::read(tok)).previous.exit == exit_mode::expired));
}

// contract 78
BOOST_AUTO_TEST_CASE(a_refused_acquire_takes_no_transaction_id) {
  auto st = source().open();
  take(*st, "job");
  auto before = side.run("select pg_snapshot_xmax(pg_current_snapshot())");
  for (int i = 0; i < 50; ++i)
    BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  BOOST_TEST(side.run("select pg_snapshot_xmax(pg_current_snapshot())")
             == before);
}

BOOST_AUTO_TEST_CASE(thousands_that_wait_in_vain_cost_one_look) {
  auto st = source().open();
  std::vector<operation> ops;
  for (int i = 0; i < 5000; ++i)
    ops.push_back(operation::acquire("job-" + std::to_string(i), "ann", 60s));
  for (auto& got : st->execute(ops))
    BOOST_TEST_REQUIRE((got.code == ec::none));
  for (auto& op : ops)
    op.holder_id = "bob";
  auto waiting = source().open();
  waiting->execute(ops); // Its statements are prepared now.
  auto counter = [&] {
    side.run("select pg_stat_clear_snapshot()");
    return side.run("select pg_snapshot_xmax(pg_current_snapshot())");
  };
  auto before = counter();
  for (auto& got : waiting->execute(ops)) {
    BOOST_TEST_REQUIRE((got.code == ec::lease_held));
    BOOST_TEST_REQUIRE(got.holder_id == "ann");
  }
  BOOST_TEST(counter() == before);
  // One statement for all of them: its text is the last that this session ran,
  // and it is not the one that claims.
  BOOST_TEST(!has(side.run("select query from pg_stat_activity where "
                           "application_name = 'leasehold' "
                           "order by query_start desc limit 1"),
                  "insert"));
}

BOOST_AUTO_TEST_CASE(who_loses_a_race_leaves_the_row_alone) {
  auto st = source().open();
  run(*st, operation::release(take(*st, "job"), exit_mode::finished));
  // Somebody else claims the lease, and is not done yet.
  side.run("begin");
  side.run("select pg_advisory_xact_lock(hashtextextended('job', x + "
           "hashtext('faulty'))) from generate_series(0, 1) x");
  outcome late;
  std::thread caller{[&] {
    late
      = st->execute(std::vector{operation::acquire("job", "bob", 60s)}).front();
  }};
  await_session("wait_event = 'advisory'");
  side.run("update faulty set holder_id = 'zoe', exit_mode = null, "
           "expires_at = 'infinity'");
  side.run("commit");
  caller.join();
  BOOST_TEST((late.code == ec::lease_held));
  BOOST_TEST(late.holder_id == "zoe");
  // It has not even locked it.
  BOOST_TEST(side.run("select xmax from faulty") == "0");
}

// contract 238
BOOST_AUTO_TEST_CASE(the_isolation_of_the_database_does_not_matter) {
  side.run("alter role lease set default_transaction_isolation = serializable");
  auto st = source().open();
  auto other = source().open();
  std::atomic<int> won = 0;
  std::atomic<int> bad = 0;
  auto race = [&](store& mine, const char* holder) {
    for (int i = 0; i < 200; ++i) {
      auto op = operation::acquire("job" + std::to_string(i), holder, 60s);
      auto code = mine.execute({&op, 1})[0].code;
      won += code == ec::none ? 1 : 0;
      bad += code == ec::none || code == ec::lease_held ? 0 : 1;
    }
  };
  std::thread thread{[&] { race(*other, "bob"); }};
  race(*st, "ann");
  thread.join();
  side.run("alter role lease reset default_transaction_isolation");
  BOOST_TEST(won == 200);
  BOOST_TEST(bad == 0);
}

BOOST_AUTO_TEST_CASE(batches_in_any_order_do_not_deadlock) {
  constexpr int sessions = 3;
  auto before = side.run("select deadlocks from pg_stat_database where "
                         "datname = 'lease'");
  std::vector<token> tokens;
  {
    auto st = source().open();
    for (int i = 0; i < 100; ++i)
      tokens.push_back(take(*st, "job" + std::to_string(i)));
  }
  std::atomic<int> bad = 0;
  std::vector<std::thread> threads;
  for (unsigned s = 0; s < sessions; ++s)
    threads.emplace_back([&, s] {
      auto st = source().open();
      for (unsigned round = 0; round < 40; ++round) {
        std::vector<operation> ops;
        for (unsigned i = 0; i < 100; ++i) {
          auto& tok = tokens[(i * (s == 0 ? 1 : 33) + round) % 100];
          ops.push_back(i % 2 == 0 ? operation::renew(tok, 60s)
                                   : operation::checkpoint(tok, 60s, "x"));
        }
        for (auto& result : st->execute(ops))
          bad += result.ok() ? 0 : 1;
      }
    });
  for (auto& thread : threads)
    thread.join();
  BOOST_TEST(bad == 0);
  side.run("select pg_stat_clear_snapshot()");
  BOOST_TEST(side.run("select deadlocks from pg_stat_database where "
                      "datname = 'lease'")
             == before);
}

BOOST_AUTO_TEST_CASE(the_start_of_a_process_reads_a_sample_of_a_large_table) {
  side.run(
    "insert into faulty (work_id, holder_id, expires_at) select "
    "'job' || i, repeat('a', 500), now() from generate_series(1, 30000) i");
  auto before = rows_read("faulty");
  BOOST_TEST(source().prepare_schema(schema_policy::check).ok());
  BOOST_TEST(rows_read("faulty") - before < 15'000);
}

BOOST_AUTO_TEST_CASE(misleading_statistics_do_not_spoil_the_plan) {
  constexpr std::size_t count = 5000;
  auto st = source().open();
  side.run("insert into faulty (work_id, holder_id, expires_at) select "
           "'job' || i, 'ann', now() - interval '1 h' from "
           "generate_series(1, "
           + std::to_string(count)
           + ") i; analyze faulty; "
             "update faulty set expires_at = now() + interval '1 h'");
  std::vector<operation> ops;
  auto rows = st->list({}).rows;
  BOOST_TEST_REQUIRE(rows.size() == count);
  for (std::size_t i = 0; i < 1024; ++i)
    ops.push_back(operation::renew(
      internal::token_access::make(rows[i].work_id, "ann", rows[i].number, 0),
      7200s));
  st.reset();
  auto before = rows_read("faulty");
  st = source().open();
  auto results = st->execute(ops);
  BOOST_TEST(std::all_of(results.begin(), results.end(),
                         [](auto& x) { return x.ok(); }));
  st.reset();
  BOOST_TEST(rows_read("faulty") - before < 10'000);
}

BOOST_AUTO_TEST_CASE(a_plan_made_on_an_empty_table_is_good_on_a_full_one) {
  constexpr auto scans
    = "select seq_scan from pg_stat_user_tables where relname = 'faulty'";
  await_no_session();
  auto before = side.run(scans);
  auto st = source().open();
  auto use = [&](const std::string& work_id) {
    auto tok = take(*st, work_id);
    BOOST_TEST(run(*st, operation::renew(tok, 60s)).ok());
    BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "x")).ok());
    BOOST_TEST(
      run(*st, operation::checkpoint(tok, 60s, std::string(5000, 'x'))).ok());
    BOOST_TEST(run(*st, operation::read(tok)).ok());
    BOOST_TEST((acquire(*st, work_id, "bob").code == ec::lease_held));
    BOOST_TEST(run(*st, operation::release(tok, exit_mode::finished)).ok());
    BOOST_TEST(run(*st, operation::forget(tok)).ok());
  };
  use("first");
  side.run("insert into faulty (work_id, holder_id, expires_at) select "
           "'job' || i, 'ann', now() from generate_series(1, 5000) i");
  use("second");
  list_query query;
  query.prefix = "job4";
  query.limit = 10;
  BOOST_TEST(st->list(query).rows.size() == 10u);
  st.reset();
  await_no_session();
  BOOST_TEST(side.run(scans) == before);
}

BOOST_AUTO_TEST_CASE(a_plan_made_for_one_row_is_good_for_many) {
  constexpr auto looks
    = "select idx_tup_fetch from pg_stat_user_tables where relname = 'faulty'";
  auto st = source().open();
  std::vector<operation> ops{operation::renew(take(*st, "first"), 60s)};
  for (int i = 0; i < 100; ++i)
    ops.push_back(operation::renew(
      internal::token_access::make("gone" + std::to_string(i), "ann", 1, 0),
      60s));
  side.run("vacuum analyze faulty");
  BOOST_TEST(st->execute(ops).front().ok());
  side.run("insert into faulty (work_id, holder_id, expires_at) select "
           "'job' || i, 'ann', 'infinity' from generate_series(1, 20000) i");
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(st->execute(ops).front().ok());
  st.reset();
  await_no_session();
  BOOST_TEST(std::stol(side.run(looks)) < 1000);
}

BOOST_AUTO_TEST_CASE(batches_find_their_rows_by_the_key) {
  side.run("drop table if exists faulty_locks");
  auto locks
    = source(20s, test::postgres_url() + "?layout=locks&table=faulty_locks");
  BOOST_TEST_REQUIRE(locks.apply_schema().detail == "");
  side.run("insert into faulty (work_id, holder_id, expires_at) values "
           "('first', 'ann', 'infinity')");
  side.run("insert into faulty_locks values ('first', 'ann', "
           "4102444800000000)");
  // Whoever plans now takes it that there will never be more than a row.
  side.run("vacuum analyze faulty");
  side.run("vacuum analyze faulty_locks");
  auto before = rows_read("faulty");
  auto locks_before = rows_read("faulty_locks");
  auto use = [&](store& st, const std::string& prefix, int count,
                 bool is_lock) {
    std::vector<operation> ops;
    std::vector<token> tokens;
    for (int i = 0; i < count; ++i)
      ops.push_back(
        operation::acquire(prefix + std::to_string(i), "ann", 60s, i + 1));
    auto run_all = [&] {
      auto results = st.execute(ops);
      for (auto& result : results)
        BOOST_TEST_REQUIRE((result.code == ec::none), result.detail);
      return results;
    };
    auto granted = run_all();
    for (std::size_t i = 0; i < ops.size(); ++i)
      tokens.push_back(internal::token_access::make(ops[i].work_id, "ann",
                                                    granted[i].number, 0));
    auto change = [&](auto make) {
      ops.clear();
      for (auto& tok : tokens)
        ops.push_back(make(tok));
      run_all();
    };
    change([](auto& x) { return operation::renew(x, 70s); });
    if (!is_lock)
      change([](auto& x) { return operation::checkpoint(x, 80s, "x"); });
    change([](auto& x) { return operation::release(x, exit_mode::retired); });
    if (is_lock)
      side.run("insert into faulty_locks select '" + prefix
               + " lapsed' || i, 'ann', 1 from generate_series(1, "
               + std::to_string(count) + ") i");
    BOOST_TEST(st.sweep({1us, is_lock}).deleted
               == static_cast<std::uint64_t>(count));
  };
  auto st = source().open();
  auto lock_st = locks.open();
  use(*st, "early", 1, false);
  use(*lock_st, "early", 1, true);
  side.run("insert into faulty (work_id, holder_id, expires_at) select "
           "'job' || i, 'ann', now() from generate_series(1, 20000) i");
  side.run(
    "insert into faulty_locks select 'job' || i, 'ann', 4102444800000000 "
    "from generate_series(1, 20000) i");
  use(*st, "late", 256, false);
  use(*lock_st, "late", 256, true);
  st.reset();
  lock_st.reset();
  // Sweeps have to read all of them once.
  BOOST_TEST(rows_read("faulty") - before < 30'000);
  BOOST_TEST(rows_read("faulty_locks") - locks_before < 30'000);
}

BOOST_AUTO_TEST_CASE(renewals_stay_out_of_the_index) {
  auto st = source().open();
  std::vector<token> tokens;
  for (int i = 0; i < 100; ++i)
    tokens.push_back(take(*st, "job" + std::to_string(i)));
  std::vector<operation> ops;
  for (auto& tok : tokens)
    ops.push_back(operation::renew(tok, 60s));
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(st->execute(ops).back().ok());
  st.reset();
  await_no_session();
  BOOST_TEST(side.run("select n_tup_hot_upd >= 0.9 * n_tup_upd from "
                      "pg_stat_user_tables where relname = 'faulty'")
             == "t");
}

// contract 233
BOOST_AUTO_TEST_CASE(many_may_apply_the_schema_at_once) {
  side.run("drop table faulty; drop sequence faulty_seq");
  std::vector<failure> results(20);
  std::vector<std::thread> threads;
  for (auto& result : results)
    threads.emplace_back([&, this] { result = source().apply_schema(); });
  for (auto& thread : threads)
    thread.join();
  for (auto& result : results)
    BOOST_TEST(result.detail == "");
}

BOOST_AUTO_TEST_CASE(a_check_names_each_difference) {
  side.run("alter table faulty drop column request_id, "
           "alter column holder_id type varchar(20), "
           "alter column fencing_token drop default");
  auto found = source().check_schema();
  BOOST_TEST((found.also == ec::schema_missing));
  BOOST_TEST(found.detail
             == "table faulty: column holder_id is character varying instead "
                "of text\n"
                "table faulty: column fencing_token does not default to a "
                "sequence\n"
                "table faulty: column request_id is missing\n"
                  + advice());
}

// contract 76
BOOST_AUTO_TEST_CASE(a_sequence_behind_the_rows_is_found_and_repaired) {
  auto src = counting();
  auto st = src.open();
  auto highest = acquire(*st, "a").number;
  for (auto id : {"b", "c"})
    highest = acquire(*st, id).number;
  for (auto last : {"1, false", "1", "3, false"}) {
    side.run(std::string{"select setval('faulty_seq', "} + last + ")");
    auto found = src.check_schema();
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST((found.also == ec::schema_missing));
    BOOST_TEST(src.check_schema().detail == found.detail);
    BOOST_TEST(src.prepare_schema(schema_policy::check).ok());
    BOOST_TEST(
      has(found.detail,
          "sequence faulty_seq is behind the tokens in table faulty, where "
            + std::to_string(highest) + " is taken"));
    BOOST_TEST(has(found.detail, "run `leasehold schema apply`"));
    BOOST_TEST(src.apply_schema().detail == "");
    BOOST_TEST(src.check_schema().detail == "");
    auto next = acquire(*st, std::string{"next "} + last).number;
    BOOST_TEST(next > highest + 1'000'000);
    // The copy keeps the first three rows, so that each round starts alike.
    side.run("delete from faulty where work_id like 'next%'");
  }
  side.run("select setval('faulty_seq', 3)");
  BOOST_TEST(src.check_schema().detail == "");
}

// contract 76, 81
BOOST_AUTO_TEST_CASE(numbers_grow_while_the_sequence_is_behind_the_rows) {
  auto st = source().open();
  const std::vector<std::string> ids{"a", "b", "c", "d", "e"};
  std::map<std::string, std::int64_t> last;
  auto next = [&](std::span<const std::string> wanted) {
    std::vector<operation> ops;
    for (auto& id : wanted)
      ops.push_back(operation::acquire(id, "ann", 60s));
    auto granted = st->execute(ops);
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      BOOST_TEST((granted[i].code == ec::none), granted[i].detail);
      BOOST_TEST(granted[i].number > last[wanted[i]]);
      last[wanted[i]] = granted[i].number;
    }
  };
  auto ask = [&](const std::string& id, auto make) {
    return run(*st, make(internal::token_access::make(id, "ann", last[id], 0)));
  };
  auto retire
    = [](const token& x) { return operation::release(x, exit_mode::retired); };
  next(ids);
  for (auto ahead : {1000, 5'000'000})
    for (auto is_new : {false, true})
      BOOST_TEST_CONTEXT(ahead << (is_new ? ", new session" : "")) {
        // As after a dump that was restored while processes run.
        side.run("update faulty set fencing_token = fencing_token + "
                 + std::to_string(ahead));
        side.run("alter sequence faulty_seq restart");
        for (auto& [id, number] : last)
          number += ahead;
        if (is_new)
          st = source().open();
        BOOST_TEST(ask("a", retire).ok());
        next({&ids[0], 1});
        BOOST_TEST(
          ask("b", [](const token& x) { return operation::forget(x); }).ok());
        next({&ids[1], 1});
        BOOST_TEST(
          ask("c", [](const token& x) { return operation::fence(x); }).ok());
        side.run("alter sequence faulty_seq restart");
        for (auto id : {"d", "e"})
          BOOST_TEST(ask(id, retire).ok());
        next({&ids[2], 3});
        for (auto id : {"d", "e"})
          BOOST_TEST(ask(id, retire).ok());
        side.run("alter sequence faulty_seq restart");
        side.run("update faulty set updated_at = '2000-01-01'");
        BOOST_TEST(st->sweep({1h}).deleted == 2u);
        next({&ids[3], 2});
      }
}

BOOST_AUTO_TEST_CASE(a_single_row_ahead_of_the_sequence_is_noticed) {
  side.run("insert into faulty (work_id, holder_id, expires_at) select "
           "'job' || i, 'ann', now() from generate_series(1, 5000) i;"
           "update faulty set fencing_token = 9000 where work_id = 'job999'");
  BOOST_TEST(take(*source().open(), "new").number() > 9000);
  // As if a sample had missed it: by the fast path, and by the general one.
  for (std::string contact : {"", "host"}) {
    auto st = source().open();
    auto ahead = take(*st, "before " + contact).number() + 20'000;
    side.run("update faulty set expires_at = '2000-01-01', fencing_token = "
             + std::to_string(ahead) + " where work_id = 'job999'");
    auto op = operation::acquire("job999", "ann", 60s);
    op.contact = contact;
    auto granted = run(*st, op).number;
    BOOST_TEST(granted > ahead + 1'000'000);
    BOOST_TEST(take(*st, "after " + contact).number() > granted);
  }
}

// contract 447
BOOST_AUTO_TEST_CASE(who_may_only_use_the_sequence_draws_past_a_narrow_gap) {
  take(*counting().open(), "job");
  side.run("alter table faulty owner to admin;"
           "alter sequence faulty_seq owner to admin;"
           "grant select, insert, update, delete on faulty to lease;"
           "grant usage on sequence faulty_seq to lease;"
           "alter sequence faulty_seq restart");
  auto st = counting(5min).open();
  BOOST_TEST(take(*st, "other").number() > 1'000'000);
  side.run("update faulty set fencing_token = 5000000000");
  auto tok = internal::token_access::make("job", "ann", 5'000'000'000, 0);
  st = counting().open();
  for (auto& op :
       {operation::acquire("new", "ann", 60s), operation::forget(tok)}) {
    auto refused = run(*st, op);
    BOOST_TEST((refused.code == ec::store_failed));
    BOOST_TEST(has(refused.detail, "run `leasehold after-restore`"));
  }
  BOOST_TEST(run(*st, operation::renew(tok, 60s)).ok());
  side.run("select setval('faulty_seq', 5000000000)");
  BOOST_TEST(run(*st, operation::forget(tok)).ok());
  BOOST_TEST(acquire(*st, "job").number > tok.number());
}

BOOST_AUTO_TEST_CASE(clock_tokens_need_a_function_but_no_other_table) {
  test::make_worklease_table(side);
  auto src = source(20s, test::postgres_url()
                           + "?table=worklease_leases&tokens=clock");
  auto st = src.open();
  auto refused = acquire(*st, "job");
  BOOST_TEST((refused.also == ec::schema_missing));
  BOOST_TEST(has(refused.detail, "leasehold schema apply"));
  BOOST_TEST(has(src.prepare_schema(schema_policy::check).detail,
                 "tokens=counter, does not exist; run"));
  BOOST_TEST(src.apply_schema().detail == "");
  BOOST_CHECK_THROW(side.run("select request_id from worklease_leases"),
                    std::runtime_error);
  auto granted = acquire(*st, "job");
  BOOST_TEST((granted.ok() && granted.number >= granted.now_us));
  // Other programs, and the first release, use the column's default.
  auto next = side.run("update worklease_leases set fencing_token = default "
                       "returning fencing_token");
  BOOST_TEST(std::stoll(next) > granted.number);
  // A sequence that is ahead of the clock stays there.
  side.run("alter sequence worklease_fencing_seq restart 8000000000000000");
  BOOST_TEST(acquire(*st, "next").number >= 8'000'000'000'000'000);
  side.run("drop function worklease_leases_seq");
}

BOOST_AUTO_TEST_CASE(applying_a_schema_never_sets_the_sequence_back) {
  auto src = counting();
  auto st = src.open();
  for (auto id : {"a", "b", "c"})
    take(*st, id);
  std::int64_t next = 1'000'000;
  for (auto is_set : {false, true}) {
    next += 1000;
    auto number = std::to_string(next);
    side.run(is_set ? "select setval('faulty_seq', " + number + ", false)"
                    : "alter sequence faulty_seq restart " + number);
    BOOST_TEST(src.check_schema().detail == "");
    side.run("alter table faulty drop column free_since");
    BOOST_TEST(src.apply_schema().detail == "");
    BOOST_TEST(acquire(*st, std::to_string(next)).number >= next);
  }
}

BOOST_AUTO_TEST_CASE(the_last_number_is_given_out_once) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  auto src = counting();
  auto st = src.open();
  auto other
    = run(*st, operation::release(take(*st, "b"), exit_mode::finished));
  BOOST_TEST(other.ok());
  run(*st, operation::release(take(*st, "a"), exit_mode::finished));
  side.run("update faulty set fencing_token = " + std::to_string(most)
           + " where work_id = 'a'");
  auto exhausted = [](const outcome& x) {
    BOOST_TEST((x.code == ec::store_failed));
    BOOST_TEST(has(x.detail, "token space exhausted"), x.detail);
  };
  exhausted(acquire(*st, "a"));
  // Nobody else's numbers are used up by that.
  auto results = st->execute(std::vector{operation::acquire("a", "ann", 60s),
                                         operation::acquire("b", "ann", 60s),
                                         operation::acquire("c", "ann", 60s)});
  exhausted(results[0]);
  BOOST_TEST((results[1].ok() && results[1].number < 100));
  BOOST_TEST((results[2].ok() && results[2].number < 100));
  BOOST_TEST(has(src.check_schema().detail, std::to_string(most)));
  BOOST_TEST(!src.apply_schema().ok());
  BOOST_TEST(acquire(*st, "d").number < 100);
  side.run("update faulty set exit_mode = null, expires_at = 'infinity'");
  exhausted(run(
    *st, operation::fence(internal::token_access::make("a", "ann", most, 0))));
  auto forget
    = operation::forget(internal::token_access::make("a", "ann", most, 0));
  BOOST_TEST(run(*st, forget).ok());
  BOOST_TEST(src.check_schema().detail == "");
  side.run("select setval('faulty_seq', " + std::to_string(most) + ")");
  for (int i = 0; i < 2; ++i)
    exhausted(acquire(*st, "new"));
}

BOOST_AUTO_TEST_CASE(a_server_that_forgets_commits_is_refused_or_accepted) {
  // The test server has `fsync = off`, and accepts that for all others.
  side.run("alter role lease set leasehold.durability = ''");
  auto src = source();
  auto st = src.open();
  for (auto& why : {src.check_schema(), src.apply_schema()}) {
    BOOST_TEST((why.code == ec::store_failed));
    BOOST_TEST((why.also == ec::config_invalid));
    BOOST_TEST(has(why.detail, "fsync = on"));
    BOOST_TEST(has(why.detail, "?durability=none"));
  }
  for (int i = 0; i < 2; ++i)
    BOOST_TEST((acquire(*st, "job").also == ec::config_invalid));
  auto accepted = source(20s, test::postgres_url() + "?durability=none");
  BOOST_TEST(has(accepted.display(), "?table=faulty&durability=none"));
  BOOST_TEST(accepted.check_schema().detail == "");
  side.run("alter role lease reset leasehold.durability");
  // Not at once: who was refused does not ask again for a moment.
  auto end = steady_clock::now() + 10s;
  while (!acquire(*st, "job").ok())
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
}

BOOST_AUTO_TEST_CASE(a_sequence_that_cannot_be_trusted_is_refused_with_advice) {
  auto src = source();
  auto has_problem = [&](const std::string& damage, const std::string& cure,
                         std::string_view text) {
    side.run(damage);
    auto found = src.check_schema();
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST(has(found.detail, text), found.detail);
    BOOST_TEST((src.apply_schema().code == ec::store_failed));
    side.run(cure);
    BOOST_TEST(src.check_schema().detail == "");
  };
  has_problem("alter sequence faulty_seq cache 20",
              "alter sequence faulty_seq cache 1",
              "run `alter sequence faulty_seq cache 1`");
  has_problem("alter sequence faulty_seq cycle",
              "alter sequence faulty_seq increment by 1 no cycle",
              "run `alter sequence faulty_seq increment by 1 no cycle`");
  has_problem("alter table faulty set unlogged",
              "alter table faulty set logged",
              "run `alter table faulty set logged`");
  has_problem("alter sequence faulty_seq owner to admin",
              "alter sequence faulty_seq owner to lease",
              "this user may not use it");
}

BOOST_AUTO_TEST_CASE(the_clock_of_the_server_can_be_compared_with_ours) {
  auto st = source().open();
  auto exact = system_store_clock();
  auto found = internal::compare_clocks(*st, exact);
  BOOST_TEST((found.code == ec::none));
  BOOST_TEST((std::chrono::abs(found.ahead) <= found.tolerance));
  auto slow
    = internal::compare_clocks(*st, [&] { return exact() - 3'600'000'000; });
  BOOST_TEST((std::chrono::abs(slow.ahead - 1h) <= slow.tolerance));
  side.run("drop table faulty");
  BOOST_TEST((internal::compare_clocks(*st, exact).code == ec::store_failed));
}

// contract 232: the conformance suite runs on such a table, too.
BOOST_AUTO_TEST_CASE(a_table_of_another_program_is_used_as_it_is) {
  test::make_worklease_table(side);
  side.run("insert into worklease_leases (work_id, holder_id, expires_at, "
           "checkpoint) values ('job', 'gopher', now() - interval '1 s', '')");
  auto columns = "select string_agg(attname, ' ') from pg_attribute "
                 "where attrelid = 'worklease_leases'::regclass";
  auto before = side.run(columns);
  auto src = source(20s, test::postgres_url() + "?table=worklease_leases");
  BOOST_TEST(src.check_schema().ok());
  BOOST_TEST((src.check_schema().also == ec::schema_outdated));
  BOOST_TEST(src.apply_schema().detail == "");
  auto st = src.open();
  auto granted = acquire(*st, "job");
  BOOST_TEST((granted.code == ec::none));
  BOOST_TEST(
    (granted.previous == prior{std::nullopt, exit_mode::expired, "gopher"}));
  // Both draw their numbers from one sequence.
  BOOST_TEST(std::stol(side.run("select nextval('worklease_fencing_seq')"))
             == granted.number + 1);
  BOOST_TEST(side.run(columns) == before);
}

BOOST_AUTO_TEST_CASE(an_outdated_table_of_another_program_is_not_altered) {
  test::make_worklease_table(side);
  side.run("alter table worklease_leases drop exit_mode, drop prev_exit_mode, "
           "add clean_handoff boolean");
  auto src = source(20s, test::postgres_url() + "?table=worklease_leases");
  BOOST_TEST(has(src.apply_schema().detail, "upgrade worklease"));
  BOOST_CHECK_THROW(side.run("select request_id from worklease_leases"),
                    std::runtime_error);
}

BOOST_AUTO_TEST_CASE(a_list_reads_no_row_beyond_its_prefix) {
  side.run("insert into faulty (work_id, holder_id, expires_at) select 'unit' "
           "|| i, 'ann', now() from generate_series(1, 1000) i");
  take(*source().open(), "leasehold:member/a");
  auto before = rows_read("faulty");
  list_query query;
  query.prefix = internal::reserved_prefix;
  query.with_state = true;
  BOOST_TEST(source().open()->list(query).rows.size() == 1u);
  BOOST_TEST(rows_read("faulty") - before < 5);
}

BOOST_AUTO_TEST_CASE(a_table_of_another_schema_can_be_used) {
  side.run("drop schema if exists \"Ops\" cascade;"
           "create schema \"Ops\" authorization lease");
  auto src = source(20s, test::postgres_url() + "?table=Ops.Leases");
  BOOST_TEST(src.check_schema().detail
             == "table Ops.Leases does not exist; " + advice("Ops.Leases"));
  BOOST_TEST(src.apply_schema().detail == "");
  BOOST_TEST(src.check_schema().detail == "");
  auto st = src.open();
  BOOST_TEST(run(*st, operation::renew(take(*st, "job"), 60s)).ok());
  BOOST_TEST(side.run("select count(*) from \"Ops\".\"Leases\"") == "1");
  side.run("drop schema \"Ops\" cascade");
}

BOOST_AUTO_TEST_CASE(passwords_of_any_kind_work_and_are_never_shown) {
  auto encode = [](std::string_view text) {
    std::string result;
    for (auto x : text) {
      auto c = static_cast<unsigned char>(x);
      constexpr auto hex = "0123456789ABCDEF";
      result += '%';
      result += hex[c >> 4];
      result += hex[c & 15];
    }
    return result;
  };
  side.run("drop user if exists \"o d'd@:/user\"");
  side.run("create user \"o d'd@:/user\" in role lease");
  for (std::string_view password :
       {"two words", " lead", "it's", "say \"so\"", "a@b:c/d#e?f%g&h=i",
        "back\\slash", "pässwörd\xF0\x9F\x94\x91", "$1 {} ;--", "="}) {
    auto conn = std::string{};
    for (auto c : password)
      conn += c == '\'' ? std::string{"''"} : std::string{c};
    side.run("set standard_conforming_strings = on; alter user "
             "\"o d'd@:/user\" password '"
             + conn + "'");
    auto url = url_as(encode("o d'd@:/user") + ":" + encode(password));
    auto src = source(20s, url);
    BOOST_TEST(src.check_schema().detail == "", password);
    BOOST_TEST(!has(src.display(), encode(password)));
    BOOST_TEST(has(src.display(), ":***@"));
  }
  auto wrong = source(20s, url_as("lease:wrong%20one")).open();
  auto result = acquire(*wrong, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::none));
  BOOST_TEST(has(result.detail, "password authentication failed"));
  BOOST_TEST(!has(result.detail, "wrong one"));
}

BOOST_AUTO_TEST_CASE(a_unix_socket_works) {
  auto folder = side.run("show unix_socket_directories");
  auto port = side.run("show port");
  auto src = source(20s, "postgresql://lease:lease@/lease?host=" + folder
                           + "&port=" + port);
  BOOST_TEST(src.check_schema().detail == "");
}

BOOST_AUTO_TEST_CASE(neither_ids_nor_states_reach_a_message) {
  side.run("alter table faulty add check (octet_length(checkpoint) < 10), "
           "add unique (holder_id)");
  auto st = source().open();
  auto tok = take(*st, "confidential");
  auto twice = acquire(*st, "confidential/2");
  BOOST_TEST((twice.code == ec::store_failed));
  BOOST_TEST(has(twice.detail, "23505"));
  for (auto part : {"confidential", "ann"})
    BOOST_TEST(!has(twice.detail, part));
  for (auto size : {100u, 10'000u}) {
    auto result
      = run(*st, operation::checkpoint(tok, 60s, std::string(size, 's')));
    BOOST_TEST((result.code == ec::store_failed));
    BOOST_TEST(!has(result.detail, "confidential"));
    BOOST_TEST(!has(result.detail, "sss"));
    BOOST_TEST(!has(result.detail, "737373"));
  }
}

BOOST_AUTO_TEST_CASE(a_state_over_the_limit_is_refused) {
  auto st = source().open();
  auto tok = take(*st, "job");
  auto result = run(
    *st, operation::checkpoint(tok, 60s, std::string(17u * 1024 * 1024, 'x')));
  BOOST_TEST((result.code == ec::state_too_large));
}

BOOST_AUTO_TEST_CASE(a_bad_record_of_a_lock_harms_no_other) {
  side.run("drop table if exists faulty_locks; "
           + test::short_locks("faulty_locks")
           + "; alter table faulty_locks owner to lease");
  auto locks
    = source(10s, test::postgres_url() + "?layout=locks&table=faulty_locks");
  test::check_bad_lock(*locks.open(), "faulty_locks",
                       [this](const std::string& text) { side.run(text); });
}

// Whoever waits for a table keeps others from it.
BOOST_AUTO_TEST_CASE(a_schema_that_cannot_be_changed_yet_keeps_nobody_waiting) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("alter table faulty drop column free_since");
  side.run("begin");
  side.run("select 1 from faulty");
  auto change = std::async(std::launch::async,
                           [this] { return source().apply_schema(); });
  // Once it has begun to wait for us.
  test::side_connection watch;
  auto end = steady_clock::now() + 20s;
  while (watch.run("select count(*) from pg_locks where not granted and mode ="
                   " 'AccessExclusiveLock'")
         == "0")
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
  for (int i = 0; i < 3; ++i)
    BOOST_TEST(run(*source(5s).open(), operation::renew(tok, 60s)).ok());
  side.run("commit");
  BOOST_TEST(change.get().detail == "");
  BOOST_TEST(source().check_schema().ok());
}

BOOST_AUTO_TEST_CASE(locks_are_looked_for_where_they_are) {
  side.run("drop table if exists faulty_locks; create table faulty_locks ("
           "lock_key text primary key, owner_token text not null,"
           " expires_at bigint not null);"
           "grant select, insert, update, delete on faulty_locks to lease;"
           "create schema lease authorization lease");
  auto locks
    = source(20s, test::postgres_url() + "?layout=locks&table=faulty_locks");
  BOOST_TEST(locks.apply_schema().detail == "");
  BOOST_TEST(side.run("select count(*) from pg_tables where tablename ="
                      " 'faulty_locks'")
             == "1");
  side.run("drop schema lease cascade; drop table faulty_locks");
}

BOOST_AUTO_TEST_CASE(states_are_compressed_in_new_and_in_old_tables) {
  auto st = source().open();
  auto stored_size = [&](const std::string& work_id, const std::string& state) {
    auto tok = take(*st, work_id);
    BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, state)).ok());
    BOOST_TEST((run(*st, operation::read(tok)).previous.state == state));
    BOOST_TEST(*st->list({.work_id = work_id}).rows.at(0).state_bytes
               == state.size());
    return std::stoul(
      side.run("select pg_column_size(checkpoint) from faulty where work_id = '"
               + work_id + "'"));
  };
  std::string text;
  std::string noise;
  for (std::minstd_rand random{1}; noise.size() < 100'000;) {
    text += "{\"done\": 7}"[text.size() % 11];
    noise += static_cast<char>(random() >> 8);
  }
  auto has_lz4
    = side.run("select 1 from pg_settings where name = "
               "'default_toast_compression' and 'lz4' = any (enumvals)")
      == "1";
  BOOST_TEST((stored_size("new", text) < text.size() / 10) == has_lz4);
  BOOST_TEST(stored_size("noise", noise) == noise.size());
  if (!has_lz4)
    return;
  side.run("alter table faulty alter checkpoint set storage external, alter "
           "checkpoint set compression default");
  BOOST_TEST(stored_size("old", text) == text.size());
  // A long reader postpones it, and nothing fails.
  side.run("begin; select 1 from faulty");
  auto postponed = source().apply_schema();
  BOOST_TEST((postponed.ok() && has(postponed.detail, "does not compress")));
  side.run("commit");
  BOOST_TEST(source().apply_schema().detail == "");
  BOOST_TEST(stored_size("upgraded", text) < text.size() / 10);
  side.run("alter table faulty alter checkpoint set storage external");
  BOOST_TEST(source().apply_schema().detail == "");
  BOOST_TEST(stored_size("opted out", text) == text.size());
}

BOOST_AUTO_TEST_CASE(the_server_computes_the_same_digests) {
  side.run("insert into faulty (work_id, holder_id, fencing_token, expires_at, "
           "exit_mode) "
           "select 'w' || i, 'ann', i * 99999999999989, now() + (i % 3 - 0.5) "
           "* interval '1 h', "
           "('{finished,abandoned,retired}'::text[])[i % 7] from "
           "generate_series(100, 299) i");
  auto st = source().open();
  std::vector<std::string> bounds{"w100", "w150", "w150x", "w298"};
  std::vector<internal::digest> wanted(3);
  auto all = st->list({});
  for (auto& x : all.rows)
    if (auto at = std::ranges::lower_bound(bounds, x.work_id) - bounds.begin();
        at > 0 && at < 4)
      wanted[static_cast<std::size_t>(at - 1)].add(x, all.now_us);
  BOOST_TEST(wanted[2].rows == 148);
  BOOST_TEST(
    (dynamic_cast<internal::digest_source&>(*st).digests(bounds) == wanted));
}

// Last, because the statistics stay.
BOOST_AUTO_TEST_CASE(a_database_with_many_sequences_is_no_obstacle) {
  side.run("create schema crowd");
  for (int i = 0; i < 300; ++i)
    side.run("create sequence crowd.s" + std::to_string(i));
  side.run("analyze");
  BOOST_TEST(source().check_schema().detail == "");
  take(*source().open(), "job");
  side.run("drop table faulty");
  BOOST_TEST(source().apply_schema().detail == "");
  side.run("drop schema crowd cascade");
}

BOOST_AUTO_TEST_SUITE_END()
