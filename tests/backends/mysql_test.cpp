// SPDX-License-Identifier: Apache-2.0
// What can go wrong with a server.
#include "support/any_server.hpp"
#include "support/locked_row.hpp"
#include "support/mysql.hpp"
#include "support/tcp_proxy.hpp"
#include "support/times.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <limits>
#include <mutex>
#include <set>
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
    side.run("drop table if exists faulty, faulty_seq");
    auto applied = source().apply_schema();
    BOOST_TEST_REQUIRE(applied.detail == "");
  }

  store_source source(duration timeout = 20s, std::string url = {}) {
    store_options options;
    options.table = "faulty";
    options.timeout = timeout;
    return test::mysql_source(url.empty() ? test::mysql_url() : url, options);
  }

  store_source counting(duration timeout = 20s) {
    return source(timeout, test::mysql_url() + "?tokens=counter");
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

  static token token_of(const std::string& work_id, const outcome& granted) {
    return internal::token_access::make(work_id, "ann", granted.number, 0);
  }

  token take(store& st, const std::string& work_id) {
    auto granted = acquire(st, work_id);
    BOOST_TEST_REQUIRE((granted.code == ec::none));
    return token_of(work_id, granted);
  }

  /// Waits until a query's answer is this one.
  void await(const std::string& sql, const std::string& wanted) {
    auto end = steady_clock::now() + 10s;
    for (auto got = side.run(sql); got != wanted; got = side.run(sql))
      BOOST_TEST_REQUIRE((steady_clock::now() < end), sql << ": " << got);
  }

  void await_lock_wait() {
    auto end = steady_clock::now() + 10s;
    while (side.status("Innodb_row_lock_current_waits") != "1")
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
  }

  /// The server renews its list of transactions only when nobody has asked for
  /// it in the last 100 ms.
  bool has_open_transaction() {
    std::this_thread::sleep_for(150ms);
    // The server has some of its own.
    return side.run("select count(*) from information_schema.innodb_trx where "
                    "trx_mysql_thread_id <> 0")
           != "0";
  }

  void kill_sessions() {
    while (kill_session(side, ""))
      ;
    await("select count(*) from information_schema.processlist where "
          "user = 'lease'",
          "0");
  }

  /// Returns false if there is none.
  static bool kill_session(test::side_connection& by,
                           const std::string& which) {
    auto id = by.run("select min(id) from information_schema.processlist "
                     "where user = 'lease' and command <> 'Killed'"
                     + which);
    if (id.empty())
      return false;
    try {
      by.run("kill " + id);
    } catch (const std::runtime_error&) {
      // It has gone by itself.
    }
    return true;
  }

  std::string deadlocks() {
    return is_mariadb ? side.status("Innodb_deadlocks")
                      : side.run("select count from information_schema"
                                 ".innodb_metrics where name = "
                                 "'lock_deadlocks'");
  }

  std::string last_number() {
    return side.run("select last_number from faulty_seq");
  }

  /// The URL with another user and password.
  static std::string url_as(const std::string& user_info) {
    auto url = test::mysql_url();
    auto begin = url.find("//") + 2;
    return url.replace(begin, url.find('@') - begin, user_info);
  }

  test::side_connection side;
  const bool is_mariadb = side.is_mariadb();
};

/// Sets a default of the server for as long as this lives.
class server_default {
public:
  server_default(test::side_connection& side, const std::string& name,
                 const std::string& value)
    : side_(side), name_(name) {
    before_ = side_.run("select concat(\"'\", @@global." + name + ", \"'\")");
    // Numbers and switches are taken as words.
    if (before_.find_first_not_of("'0123456789") == std::string::npos)
      before_ = before_.substr(1, before_.size() - 2);
    if (before_.empty())
      before_ = "''";
    side_.run("set global " + name + " = " + value);
  }

  ~server_default() {
    side_.run("set global " + name_ + " = " + before_);
  }

private:
  test::side_connection& side_;
  std::string name_;
  std::string before_;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(mysql_fault_suite, fixture)

BOOST_AUTO_TEST_CASE(a_session_that_is_killed_in_mid_call_heals) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("start transaction; select 1 from faulty for update");
  outcome result;
  std::thread caller{[&] {
    result = st->execute(std::vector{operation::renew(tok, 60s)}).front();
  }};
  test::side_connection watch;
  std::swap(side, watch);
  await_lock_wait();
  kill_sessions();
  std::swap(side, watch);
  caller.join();
  side.run("rollback");
  // Whether the server says so before it hangs up is up to the server.
  BOOST_TEST(
    (result.code == ec::unknown_outcome || result.code == ec::unavailable));
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
}

// contract 76
BOOST_AUTO_TEST_CASE(what_was_cut_can_be_repeated_until_it_is_answered) {
  constexpr int count = 100;
  std::atomic<bool> done = false;
  std::atomic<int> answers = 0;
  // After every second answer, one packet is cut wherever it happens to be.
  std::thread killer{[&] {
    test::side_connection cutter;
    for (int next = 1; !done;) {
      if (answers < next)
        continue;
      if (kill_session(cutter, " and command = 'Query'"))
        next = answers + 2;
    }
  }};
  auto st = counting(2s).open();
  int unknown = 0;
  auto answered = [&](const operation& op) {
    auto end = steady_clock::now() + 20s;
    for (;;) {
      auto result = st->execute({&op, 1}).front();
      if (result.code != ec::unknown_outcome
          && result.code != ec::unavailable) {
        ++answers;
        return result;
      }
      unknown += result.code == ec::unknown_outcome ? 1 : 0;
      if (steady_clock::now() > end)
        return result;
    }
  };
  std::vector<ec> codes;
  std::set<std::int64_t> numbers;
  for (int i = 0; i < count; ++i) {
    auto work_id = "job" + std::to_string(i);
    auto granted = answered(operation::acquire(work_id, "ann", 60s, i + 1));
    auto tok = token_of(work_id, granted);
    numbers.insert(granted.number);
    codes.push_back(granted.code);
    codes.push_back(answered(operation::checkpoint(tok, 60s, "x", 1)).code);
    codes.push_back(answered(operation::renew(tok, 60s)).code);
    codes.push_back(answered(operation::repeat_of(
                               operation::release(tok, exit_mode::finished)))
                      .code);
  }
  done = true;
  killer.join();
  BOOST_TEST_MESSAGE("replies lost: " << unknown);
  BOOST_TEST(unknown > 0);
  BOOST_TEST(std::all_of(codes.begin(), codes.end(),
                         [](auto x) { return x == ec::none; }));
  // No grant was made twice.
  BOOST_TEST(numbers.size() == count);
  BOOST_TEST(last_number() == std::to_string(count));
  BOOST_TEST(side.run("select count(*) from faulty where exit_mode = "
                      "'finished' and checkpoint = 'x'")
             == std::to_string(count));
}

// contract 239
BOOST_AUTO_TEST_CASE(a_lock_that_stays_is_reported_within_the_limit) {
  for (auto limit : {duration{1200ms}, duration{10s}}) {
    auto st = source(limit).open();
    auto patient = source().open();
    auto tok = take(*patient, "job" + std::to_string(limit.count()));
    side.run("start transaction; select 1 from faulty for update");
    auto start = steady_clock::now();
    auto result = run(*st, operation::renew(tok, 60s));
    auto took = steady_clock::now() - start;
    // Nothing that reads waits for it.
    BOOST_TEST(
      (acquire(*patient, tok.work_id(), "bob").code == ec::lease_held));
    BOOST_TEST((patient->list({}).code == ec::none));
    side.run("rollback");
    // Who has less than three seconds may have none left to hear the answer.
    if (limit > 2s || result.code != ec::unknown_outcome) {
      BOOST_TEST((result.code == ec::unavailable));
      BOOST_TEST((has(result.detail, "1969") || has(result.detail, "1205")),
                 result.detail);
    }
    BOOST_TEST((took < limit + test::longest_stall));
    BOOST_TEST((run(*patient, operation::renew(tok, 60s)).code == ec::none));
  }
}

BOOST_AUTO_TEST_CASE(a_lock_that_goes_in_time_is_not_reported) {
  auto st = source(20s).open();
  auto tok = take(*st, "job");
  side.run("start transaction; select 1 from faulty for update");
  auto lock_waits
    = [this] { return std::stol(side.status("Innodb_row_lock_waits")); };
  auto before = lock_waits();
  outcome result;
  std::thread caller{[&] {
    result = st->execute(std::vector{operation::renew(tok, 60s)}).front();
  }};
  test::side_connection watch;
  std::swap(side, watch);
  // The first wait ends with 1205 after eight seconds.
  auto end = steady_clock::now() + 60s;
  while (lock_waits() < before + 2 && steady_clock::now() < end)
    ; // each look takes a round trip
  std::swap(side, watch);
  side.run("rollback");
  caller.join();
  BOOST_TEST((result.code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_process_that_is_stopped_keeps_nobody_waiting) {
  auto st = source().open();
  auto busy = ::fork();
  if (busy == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    auto mine = source().open();
    for (;;) {
      std::vector<operation> ops;
      for (int i = 0; i < 20; ++i)
        ops.push_back(
          operation::acquire("busy" + std::to_string(i), "ann", -1s));
      mine->execute(ops);
    }
  }
  auto takeovers = [this] {
    return side.run("select coalesce(max(fencing_token), 0) from faulty where "
                    "work_id like 'busy%'");
  };
  auto bad = 0;
  for (int round = 0; round < 40; ++round) {
    // Stopped at any time while it takes leases over.
    auto before = takeovers();
    while (takeovers() == before)
      ;
    std::this_thread::sleep_for(std::chrono::microseconds{round * 97});
    ::kill(busy, SIGSTOP);
    bad += acquire(*st, "fresh" + std::to_string(round)).ok() ? 0 : 1;
    bad += acquire(*st, "busy7", "bob").code == ec::unavailable ? 1 : 0;
    side.run("update faulty set expires_at = 0 where holder_id = 'bob'");
    ::kill(busy, SIGCONT);
  }
  ::kill(busy, SIGKILL);
  ::waitpid(busy, nullptr, 0);
  BOOST_TEST(bad == 0);
}

BOOST_AUTO_TEST_CASE(a_deadlock_is_retried_within_the_call) {
  auto st = source().open();
  std::vector<operation> ops{operation::renew(take(*st, "a"), 60s),
                             operation::renew(take(*st, "b"), 60s)};
  auto before = deadlocks();
  // Of two transactions the server ends the one that has changed less.
  side.run("create table if not exists ballast (x int) engine = InnoDB;"
           "start transaction;"
           "insert into ballast select seq from "
           + test::sequence(1000)
           + ";"
             "update faulty set holder_id = holder_id where work_id = 'b';"
             "select 1 from faulty where work_id = 'b' for update");
  std::vector<outcome> results;
  std::thread caller{[&] { results = st->execute(ops); }};
  test::side_connection watch;
  std::swap(side, watch);
  await_lock_wait();
  std::swap(side, watch);
  side.run("select 1 from faulty where work_id = 'a' for update;"
           "rollback");
  caller.join();
  BOOST_TEST(deadlocks() != before);
  BOOST_TEST(std::all_of(results.begin(), results.end(),
                         [](auto& x) { return x.ok(); }));
}

// contract 240
BOOST_AUTO_TEST_CASE(a_missing_table_says_what_to_do) {
  side.run("drop table faulty, faulty_seq");
  auto src = source();
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::schema_missing));
  BOOST_TEST(has(result.detail, "1146"));
  BOOST_TEST(has(result.detail, "run `leasehold schema apply` with the URL"));
  BOOST_TEST(!has(result.detail, "***"));
  BOOST_TEST((st->list({}).also == ec::schema_missing));
  BOOST_TEST((st->sweep({}).also == ec::schema_missing));
  BOOST_TEST(src.check_schema().detail
             == "table faulty does not exist\n"
                "table faulty_seq does not exist\n"
                  + advice());
  BOOST_TEST(src.apply_schema().detail == "");
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

// contract 21
BOOST_AUTO_TEST_CASE(a_missing_permission_is_named) {
  side.run(
    "drop user if exists reader; create user reader identified by 'secret';"
    "grant select on lease.* to reader;"
    "grant update on lease.faulty to reader");
  auto src = source(20s, url_as("reader:secret"));
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::none));
  BOOST_TEST(has(result.detail, "INSERT command denied to user"));
  BOOST_TEST(has(result.detail, "1142"));
  BOOST_TEST(has(result.detail, "grant the user"));
  BOOST_TEST(src.check_schema().detail
             == "table faulty: this user may not insert\n"
                "table faulty: this user may not delete\n"
                "table faulty_seq: this user may not update");
  side.run("grant insert, update, delete on lease.* to reader");
  BOOST_TEST(src.check_schema().detail == "");
  st = src.open();
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_server_that_takes_no_writes_is_unavailable) {
  auto st = source().open();
  auto tok = take(*st, "job");
  {
    server_default read_only{side, "read_only", "1"};
    auto result = run(*st, operation::renew(tok, 60s));
    BOOST_TEST((result.code == ec::unavailable));
    BOOST_TEST(has(result.detail, "1290"));
    BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  }
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_proxy_that_greets_as_another_server_is_no_trouble) {
  test::any_server server;
  test::tcp_proxy proxy{server.port()};
  proxy.replace("-MariaDB", "-Proxied");
  proxy.replace("5.5.5-", "8.0.11");
  auto src = source(20s, server.url_on(proxy.port()));
  BOOST_TEST(src.check_schema().detail == "");
  auto st = src.open();
  BOOST_TEST(run(*st, operation::renew(take(*st, "job"), 60s)).ok());
}

BOOST_AUTO_TEST_CASE(a_server_that_is_too_old_is_named) {
  test::any_server server;
  test::tcp_proxy proxy{server.port()};
  auto version = side.run("select version()");
  auto old = "5.7" + std::string(version.size() - 4, '.') + "9";
  old.replace(3, 2, ".4");
  proxy.replace(version, old);
  auto src = source(20s, server.url_on(proxy.port()) + "?ssl-mode=disabled");
  // One that counts in its own way, and knows all that is needed.
  BOOST_TEST(acquire(*src.open(), "job").ok());
  proxy.replace("unhex(j.o)", "unhax(j.o)");
  for (auto& why : {src.check_schema().detail, src.apply_schema().detail,
                    acquire(*src.open(), "next").detail}) {
    BOOST_TEST(has(why, "the server is version 5.7.4"), why);
    BOOST_TEST(has(why, "MySQL 8.0.21"), why);
  }
}

// The servers differ in where they say that a transaction lost against that of
// another one: here a trigger does.
BOOST_AUTO_TEST_CASE(a_transaction_that_a_group_refused_is_run_again) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("create table refusals (x int) engine = MyISAM;"
           "create trigger certify before update on faulty for each row"
           " if (select count(*) from refusals) < 2 then"
           "  insert into refusals values (1);"
           "  signal sqlstate 'HY000' set mysql_errno = 3101,"
           "  message_text = 'Plugin instructed the server to rollback';"
           " end if");
  BOOST_TEST(run(*st, operation::renew(tok, 60s)).ok());
  BOOST_TEST(side.run("select count(*) from refusals") == "2");
  side.run("drop table refusals");
}

BOOST_AUTO_TEST_CASE(a_table_that_changed_its_shape_is_no_trouble) {
  auto st = source().open();
  auto tok = take(*st, "job");
  side.run("alter table faulty add column more text, "
           "modify column holder_id varbinary(600) not null");
  BOOST_TEST((run(*st, operation::renew(tok, 60s)).code == ec::none));
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  BOOST_TEST(st->list({}).rows.size() == 1u);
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

BOOST_AUTO_TEST_CASE(no_error_leaves_a_transaction_open) {
  side.run("alter table faulty add check (work_id <> 'poison')");
  auto st = source().open();
  auto tok = take(*st, "job");
  BOOST_TEST(!acquire(*st, "poison").ok());
  BOOST_TEST(!has_open_transaction());
  side.run("alter table faulty add check (octet_length(checkpoint) < 10)");
  BOOST_TEST(
    !run(*st, operation::checkpoint(tok, 60s, "longer than it may")).ok());
  BOOST_TEST(!has_open_transaction());
  side.run("drop table faulty_seq");
  BOOST_TEST(!acquire(*st, "next").ok());
  BOOST_TEST(!has_open_transaction());
  // What was put there to be locked is gone with it.
  BOOST_TEST(side.run("select group_concat(work_id) from faulty") == "job");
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
  side.run(is_mariadb
             ? "set check_constraint_checks = 0"
             : "alter table faulty alter check faulty_chk_2 not enforced");
  side.run("update faulty set prev_exit_mode = 'vanished'");
  BOOST_TEST(
    (run(*st, operation::read(tok)).previous.exit == exit_mode::expired));
}

// contract 19
BOOST_AUTO_TEST_CASE(a_refused_acquire_takes_no_lock_and_no_number) {
  auto st = source().open();
  take(*st, "job");
  auto before = last_number();
  side.run("start transaction; select 1 from faulty for update;"
           "select 1 from faulty_seq for update");
  for (int i = 0; i < 50; ++i)
    BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  side.run("rollback");
  BOOST_TEST(last_number() == before);
}

// contract 76, 81
BOOST_AUTO_TEST_CASE(a_claim_that_lost_its_race_draws_no_number) {
  constexpr int sessions = 6;
  constexpr int rounds = 20;
  std::vector<store_ptr> stores;
  for (int i = 0; i < sessions; ++i)
    stores.push_back(counting().open());
  std::atomic<int> won = 0;
  std::vector<std::thread> threads;
  for (int s = 0; s < sessions; ++s)
    threads.emplace_back([&, s] {
      for (int i = 0; i < rounds; ++i) {
        auto op = operation::acquire("job" + std::to_string(i),
                                     "h" + std::to_string(s), 60s);
        won += stores[static_cast<std::size_t>(s)]->execute({&op, 1})[0].ok();
      }
    });
  for (auto& thread : threads)
    thread.join();
  BOOST_TEST(won == rounds);
  BOOST_TEST(last_number() == std::to_string(rounds));
}

// contract 76, 81
BOOST_AUTO_TEST_CASE(numbers_grow_in_the_order_in_which_they_are_granted) {
  constexpr int sessions = 4;
  std::vector<std::vector<std::int64_t>> numbers(sessions);
  std::vector<std::thread> threads;
  for (std::size_t s = 0; s < sessions; ++s)
    threads.emplace_back([&, s] {
      auto st = source().open();
      for (int i = 0; i < 50; ++i) {
        // Expired at once, so that each of them is a takeover.
        std::vector<operation> ops;
        for (int k = 0; k < 5; ++k)
          ops.push_back(operation::acquire("job" + std::to_string((i + k) % 7),
                                           "ann", -1s));
        std::set<std::int64_t> batch;
        for (auto& x : st->execute(ops))
          if (x.ok())
            batch.insert(x.number);
        numbers[s].insert(numbers[s].end(), batch.begin(), batch.end());
      }
    });
  for (auto& thread : threads)
    thread.join();
  std::set<std::int64_t> all;
  for (auto& mine : numbers) {
    BOOST_TEST(mine.size() > 100u);
    BOOST_TEST(std::is_sorted(mine.begin(), mine.end()));
    for (auto x : mine)
      BOOST_TEST(all.insert(x).second);
  }
}

// contract 76
BOOST_AUTO_TEST_CASE(a_counter_behind_the_rows_is_named_and_repaired) {
  auto src = counting();
  auto st = src.open();
  for (auto id : {"a", "b", "c"})
    take(*st, id);
  // As after a backup of which one table was restored.
  side.run("update faulty_seq set last_number = 1");
  auto found = src.check_schema();
  BOOST_TEST((found.also == ec::schema_missing));
  BOOST_TEST(found.detail
             == "table faulty_seq is behind the tokens in table faulty, where "
                "3 is taken; "
                  + advice("faulty&tokens=counter"));
  // Even without the repair no row goes backwards.
  side.run("update faulty set expires_at = 0");
  BOOST_TEST(acquire(*st, "c", "bob").number > 3);
  side.run("update faulty_seq set last_number = 1");
  BOOST_TEST(src.apply_schema().detail == "");
  auto jumped = std::stoll(last_number());
  BOOST_TEST(jumped > 1'000'000);
  BOOST_TEST(acquire(*st, "d").number == jumped + 1);
}

// contract 76, 81
BOOST_AUTO_TEST_CASE(numbers_grow_while_the_counter_is_behind_the_rows) {
  auto st = source().open();
  auto back = [&] { side.run("update faulty_seq set last_number = 1"); };
  auto next = [&](const std::string& id, std::int64_t last) {
    auto granted = acquire(*st, id);
    BOOST_TEST((granted.code == ec::none));
    BOOST_TEST(granted.number > last);
    return token_of(id, granted);
  };
  for (auto id : {"a", "b", "c"})
    take(*st, id);
  auto tok = next("job", 3);
  back();
  BOOST_TEST(run(*st, operation::release(tok, exit_mode::retired)).ok());
  tok = next("job", tok.number());
  back();
  BOOST_TEST(run(*st, operation::forget(tok)).ok());
  tok = next("job", tok.number());
  back();
  BOOST_TEST(run(*st, operation::fence(tok)).ok());
  tok = next("job", tok.number() + 1);
  run(*st, operation::release(tok, exit_mode::retired));
  back();
  side.run("update faulty set updated_at = 1");
  BOOST_TEST(st->sweep({1h}).deleted == 1u);
  next("job", tok.number());
}

// contract 76
BOOST_AUTO_TEST_CASE(an_old_backup_takes_back_no_number_that_was_given) {
  auto src = source();
  auto st = src.open();
  take(*st, "job");
  side.run("create table backup as select * from faulty");
  std::int64_t last = 0;
  for (int i = 0; i < 5; ++i)
    last = take(*st, "job" + std::to_string(i)).number();
  auto restore = [this] {
    side.run("delete from faulty; insert into faulty select * from backup;"
             "update faulty set expires_at = 0;"
             "update faulty_seq set last_number = 1");
  };
  // Whether the sessions live through it or not.
  for (auto is_cut : {true, false}) {
    restore();
    if (is_cut) {
      kill_sessions();
      // Others have the good of it from the first call on.
      BOOST_TEST(st->list({}).detail == "");
      BOOST_TEST(std::stoll(last_number()) > last);
    }
    auto next = take(*st, "job").number();
    BOOST_TEST(next > last);
    last = next;
  }
  restore();
  BOOST_TEST(take(*src.open(), "other").number() > last);
  side.run("drop table backup");
}

BOOST_AUTO_TEST_CASE(the_last_number_is_given_out_once) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  auto src = counting();
  auto st = src.open();
  for (auto id : {"a", "b"})
    run(*st, operation::release(take(*st, id), exit_mode::finished));
  auto exhausted = [](const outcome& x) {
    BOOST_TEST((x.code == ec::store_failed));
    BOOST_TEST(has(x.detail, "token space exhausted"), x.detail);
  };
  // Also one short of it.
  for (auto number : {most - 1, most}) {
    side.run("update faulty set fencing_token = " + std::to_string(number)
             + " where work_id = 'a'");
    exhausted(acquire(*st, "a"));
    auto results = st->execute(std::vector{
      operation::acquire("a", "ann", 60s), operation::acquire("b", "ann", 60s),
      operation::acquire("c", "ann", 60s)});
    exhausted(results[0]);
    BOOST_TEST((results[1].ok() && results[1].number < 100));
    BOOST_TEST((results[2].ok() && results[2].number < 100));
    for (std::size_t i : {1u, 2u})
      run(*st, operation::release(token_of(i == 1 ? "b" : "c", results[i]),
                                  exit_mode::finished));
  }
  BOOST_TEST(has(src.check_schema().detail, std::to_string(most)));
  BOOST_TEST(!src.apply_schema().ok());
  BOOST_TEST(acquire(*st, "d").number < 100);
  auto tok = internal::token_access::make("a", "ann", most, 0);
  BOOST_TEST(run(*st, operation::forget(tok)).ok());
  BOOST_TEST(src.check_schema().detail == "");
  side.run("update faulty_seq set last_number = " + std::to_string(most));
  for (int i = 0; i < 2; ++i)
    exhausted(acquire(*st, "new"));
}

BOOST_AUTO_TEST_CASE(a_server_that_forgets_commits_is_refused_or_accepted) {
  auto src = source();
  for (std::string value : {"0", "2"}) {
    server_default set{side, "innodb_flush_log_at_trx_commit", value};
    auto st = src.open();
    BOOST_TEST((acquire(*st, "job").also == ec::config_invalid));
    for (auto& why : {src.check_schema(), src.apply_schema()}) {
      BOOST_TEST((why.code == ec::store_failed));
      BOOST_TEST((why.also == ec::config_invalid));
      BOOST_TEST(has(why.detail, "innodb_flush_log_at_trx_commit = " + value));
      BOOST_TEST(has(why.detail, "innodb_flush_log_at_trx_commit = 1"));
      BOOST_TEST(has(why.detail, "?durability=none"));
    }
    auto accepted = source(20s, test::mysql_url() + "?durability=none");
    BOOST_TEST(has(accepted.display(), "?table=faulty&durability=none"));
    BOOST_TEST(accepted.check_schema().detail == "");
  }
  BOOST_TEST(src.check_schema().detail == "");
}

BOOST_AUTO_TEST_CASE(a_counter_without_its_row_is_refused) {
  auto src = source();
  auto st = src.open();
  take(*st, "a");
  side.run("delete from faulty_seq");
  auto result = acquire(*st, "b");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::schema_missing));
  BOOST_TEST(src.check_schema().detail
             == "table faulty_seq has no row; " + advice());
  BOOST_TEST(src.apply_schema().detail == "");
  BOOST_TEST(acquire(*st, "b").number > 1'000'000);
}

// contract 18, 238
BOOST_AUTO_TEST_CASE(the_defaults_of_the_server_do_not_matter) {
  const std::string transaction = is_mariadb ? "tx" : "transaction";
  std::vector<std::pair<std::string, std::string>> defaults{
    {transaction + "_isolation", "'REPEATABLE-READ'"},
    {transaction + "_isolation", "'SERIALIZABLE'"},
    {transaction + "_isolation", "'READ-UNCOMMITTED'"},
    {transaction + "_read_only", "1"},
    {"autocommit", "0"},
    {"completion_type", "2"},
    {"sql_mode", "''"},
    {"sql_mode", "'ANSI,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH'"},
    {"sql_mode", is_mariadb ? "'ORACLE'" : "'TRADITIONAL'"},
    {"sql_safe_updates", "1"},
    {"sql_select_limit", "3"},
    {"group_concat_max_len", "10"},
    {"time_zone", "'+05:30'"},
    {"character_set_server", "'utf16'"},
  };
  int round = 0;
  for (auto& [name, value] : defaults) {
    server_default set{side, name, value};
    auto prefix = std::to_string(round++) + "/";
    auto st = source().open();
    auto other = source().open();
    std::atomic<int> won = 0;
    std::atomic<int> bad = 0;
    auto race = [&](store& mine, const char* holder) {
      for (int i = 0; i < 5; ++i) {
        std::vector<operation> ops;
        for (int k = 0; k < 10; ++k)
          ops.push_back(operation::acquire(prefix + std::to_string(10 * i + k),
                                           holder, 60s));
        for (auto& x : mine.execute(ops)) {
          won += x.ok() ? 1 : 0;
          bad += x.ok() || x.code == ec::lease_held ? 0 : 1;
        }
      }
    };
    std::thread thread{[&] { race(*other, "bob"); }};
    race(*st, "ann");
    thread.join();
    BOOST_TEST(won == 50, name << " " << value << ": " << won);
    BOOST_TEST(bad == 0, name << " " << value);
    auto tok = take(*st, prefix + "it's \"quoted\" `so` \\' ");
    BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "'\\\"")).ok());
    BOOST_TEST(
      (run(*other, operation::read(tok)).previous.state.value() == "'\\\""));
    BOOST_TEST(run(*st, operation::release(tok, exit_mode::finished)).ok());
  }
}

BOOST_AUTO_TEST_CASE(batches_in_any_order_do_not_deadlock) {
  constexpr int sessions = 3;
  auto before = deadlocks();
  std::vector<token> tokens;
  {
    auto st = source().open();
    for (int i = 0; i < 100; ++i)
      tokens.push_back(take(*st, "job" + std::to_string(i)));
  }
  std::mutex mtx;
  std::string bad;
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
          // Taken over again and again.
          ops.push_back(operation::acquire(
            "lapsed" + std::to_string(i * (s + 1) * 7 % 50), "ann", -1s));
        }
        auto results = st->execute(ops);
        std::lock_guard guard{mtx};
        for (auto& result : results)
          if (!result.ok() && result.code != ec::lease_held)
            bad = result.detail;
      }
    });
  for (auto& thread : threads)
    thread.join();
  BOOST_TEST(bad == "");
  BOOST_TEST(deadlocks() == before);
}

BOOST_AUTO_TEST_CASE(no_operation_reads_rows_that_are_not_its_own) {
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
  side.run("insert into faulty (work_id, holder_id, fencing_token, expires_at,"
           " acquired_at, updated_at) select concat('job', seq), 'ann', seq,"
           " 0, 0, 0 from "
           + test::sequence(5000));
  st = source().open();
  auto before = side.rows_read();
  use("second");
  list_query query;
  query.prefix = "job4";
  query.limit = 10;
  BOOST_TEST(st->list(query).rows.size() == 10u);
  auto rows = side.rows_read() - before;
  BOOST_TEST(rows < 200, rows);
}

// contract 233
BOOST_AUTO_TEST_CASE(many_may_apply_the_schema_at_once) {
  // A cluster may forbid get_lock.
  test::tcp_proxy cluster{test::any_server{}.port()};
  cluster.replace("get_lock", "got_lock");
  for (int round = 0; round < 4; ++round) {
    auto url = round < 2 ? test::mysql_url()
                         : test::any_server{}.url_on(cluster.port());
    side.run("drop table faulty, faulty_seq");
    std::vector<failure> results(8);
    std::vector<std::thread> threads;
    for (auto& result : results)
      threads.emplace_back(
        [&, this] { result = source(20s, url).apply_schema(); });
    for (auto& thread : threads)
      thread.join();
    for (auto& result : results)
      BOOST_TEST(result.detail == "");
    BOOST_TEST(last_number() == "0");
  }
}

BOOST_AUTO_TEST_CASE(a_check_names_each_difference) {
  side.run("alter table faulty drop column request_id, "
           "modify column holder_id varchar(20), "
           "drop primary key, add primary key (work_id, fencing_token);"
           "alter table faulty_seq engine = MyISAM");
  auto found = source().check_schema();
  BOOST_TEST((found.also == ec::schema_missing));
  BOOST_TEST(found.detail
             == "table faulty: column work_id is not the key\n"
                "table faulty: column holder_id is varchar(20) instead of "
                "varbinary(512)\n"
                "table faulty: column request_id is missing\n"
                "table faulty_seq uses MyISAM instead of InnoDB\n"
                  + advice());
  auto left = source().apply_schema();
  BOOST_TEST((left.also == ec::not_a_store));
  BOOST_TEST(has(left.detail, "does not change what exists"));
  side.run("alter table faulty drop column holder_id");
  BOOST_TEST(has(source().check_schema().detail, "is not leasehold's"));
}

BOOST_AUTO_TEST_CASE(a_table_of_another_database_can_be_used) {
  side.run("drop database if exists ops; create database ops;"
           "grant all on ops.* to lease");
  auto src = source(20s, test::mysql_url() + "?table=ops.leases");
  BOOST_TEST((src.check_schema().detail
              == "table ops.leases does not exist\n"
                 "table ops.leases_seq does not exist\n"
                   + advice("ops.leases")));
  BOOST_TEST(src.apply_schema().detail == "");
  auto st = src.open();
  BOOST_TEST(run(*st, operation::renew(take(*st, "job"), 60s)).ok());
  BOOST_TEST(side.run("select last_number from ops.leases_seq") != "0");
  side.run("drop database ops");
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
  side.run("drop user if exists `o d'd@:/user`");
  side.run("create user `o d'd@:/user`; "
           "grant all on lease.* to `o d'd@:/user`");
  for (std::string_view password :
       {"two words", " lead", "it's", "say \"so\"", "a@b:c/d#e?f%g&h=i",
        "back\\slash", "end\\", "pässwörd\xF0\x9F\x94\x91", "$1 {} ;--", "="}) {
    auto literal = std::string{};
    for (auto c : password)
      literal += c == '\'' || c == '\\' ? std::string{'\\', c} : std::string{c};
    side.run("set names utf8mb4; alter user `o d'd@:/user` identified by '"
             + literal + "'");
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
  BOOST_TEST(has(result.detail, "Access denied"));
  BOOST_TEST(has(result.detail, "check the user and password"));
  BOOST_TEST(!has(result.detail, "wrong one"));
}

BOOST_AUTO_TEST_CASE(a_unix_socket_works) {
  auto src = source(20s, "mariadb://lease:lease@/lease?socket="
                           + test::environment("LEASEHOLD_TEST_MYSQL_SOCKET"));
  BOOST_TEST(src.check_schema().detail == "");
  BOOST_TEST(acquire(*src.open(), "job").ok());
}

BOOST_AUTO_TEST_CASE(a_connection_that_must_be_encrypted_is_refused_without) {
  auto src = source(20s, test::mysql_url() + "?ssl-ca=/no/such/file");
  auto result = acquire(*src.open(), "job");
  BOOST_TEST((result.also == ec::config_invalid));
  auto parsed = store_source::parse(
    "mysql://db/leases?ssl-cert=/a.pem&ssl-key=/b.pem", store_options{});
  BOOST_TEST_REQUIRE(std::holds_alternative<failure>(parsed));
  BOOST_TEST(has(std::get<failure>(parsed).detail, "no ssl-ca"));
}

BOOST_AUTO_TEST_CASE(neither_ids_nor_states_reach_a_message) {
  side.run("alter table faulty add check (octet_length(checkpoint) < 10),"
           " add unique key (holder_id)");
  auto st = source().open();
  auto tok = take(*st, "confidential");
  auto twice = acquire(*st, "confidential/2");
  BOOST_TEST((twice.code == ec::store_failed));
  BOOST_TEST(has(twice.detail, "1062"));
  for (auto part : {"confidential", "ann", "636f6e66", "616E6E"})
    BOOST_TEST(!has(twice.detail, part));
  for (auto size : {100u, 10'000u}) {
    auto result
      = run(*st, operation::checkpoint(tok, 60s, std::string(size, 's')));
    BOOST_TEST((result.code == ec::store_failed));
    BOOST_TEST(!has(result.detail, "confidential"));
    BOOST_TEST(!has(result.detail, "sss"));
    BOOST_TEST(!has(result.detail, "7373"));
  }
}

BOOST_AUTO_TEST_CASE(a_state_over_the_limit_is_refused) {
  auto st = source().open();
  auto tok = take(*st, "job");
  auto result = run(
    *st, operation::checkpoint(tok, 60s, std::string(17u * 1024 * 1024, 'x')));
  BOOST_TEST((result.code == ec::state_too_large));
}

BOOST_AUTO_TEST_CASE(a_server_that_takes_small_packets_says_how_small) {
  server_default small{side, "max_allowed_packet", "1048576"};
  auto st = source(20s).open();
  auto tok = take(*st, "job");
  auto result = run(
    *st, operation::checkpoint(tok, 60s, std::string(2u * 1024 * 1024, 'x')));
  BOOST_TEST((result.code == ec::state_too_large));
  BOOST_TEST(has(result.detail, "max_allowed_packet"));
  BOOST_TEST(has(result.detail, "1048576"));
  BOOST_TEST(
    run(*st, operation::checkpoint(tok, 60s, std::string(1024 * 1024, 'x')))
      .ok());
  // Batches of the longest IDs and states fit all the same.
  std::vector<operation> ops;
  for (int i = 0; i < 600; ++i) {
    auto id = std::to_string(1000 + i);
    ops.push_back(operation::acquire(id + std::string(512 - id.size(), 'i'),
                                     std::string(512, 'h'), 60s));
  }
  auto granted = st->execute(ops);
  std::vector<operation> states;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    BOOST_TEST_REQUIRE(granted[i].ok(), granted[i].detail);
    states.push_back(operation::checkpoint(
      internal::token_access::make(ops[i].work_id, ops[i].holder_id,
                                   granted[i].number, 0),
      60s, std::string(4096, 's')));
  }
  for (auto& x : st->execute(states))
    BOOST_TEST_REQUIRE(x.ok(), x.detail);
}

BOOST_AUTO_TEST_CASE(a_bad_record_of_a_lock_harms_no_other) {
  side.run("drop table if exists faulty_locks; "
           + test::short_locks("faulty_locks"));
  auto locks
    = source(10s, test::mysql_url() + "?layout=locks&table=faulty_locks");
  test::check_bad_lock(*locks.open(), "faulty_locks",
                       [this](const std::string& text) { side.run(text); });
}

BOOST_AUTO_TEST_SUITE_END()
