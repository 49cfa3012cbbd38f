// SPDX-License-Identifier: Apache-2.0
// Tests clock tokens, which keep fencing tokens growing
// after a restore. The cases use the database server that a script of
// tests/support has started for them, or else SQLite.
#include "support/server.hpp"
#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>

#include <future>
#include <set>
#include <thread>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

struct fixture {
  fixture() {
    if (auto* postgres = std::getenv("LEASEHOLD_TEST_POSTGRES")) {
      user = postgres;
      owner = test::environment("LEASEHOLD_TEST_POSTGRES_ADMIN");
      auto psql = "psql -X -q -o /dev/null -v ON_ERROR_STOP=1 " + owner;
      shell(psql
            + " -c 'alter default privileges grant usage on sequences to "
              "lease; alter default privileges grant select, insert, update, "
              "delete on tables to lease'");
      back_up = "pg_dump -c -f backup " + owner;
      restore = psql + " -f backup";
    } else if (auto* mysql = std::getenv("LEASEHOLD_TEST_MYSQL")) {
      owner = mysql;
      user = test::environment("LEASEHOLD_TEST_MYSQL_POOL");
      copy_files("\"${LEASEHOLD_TEST_MYSQL_FOLDER:?}/data\"");
      back_up = while_stopped("MYSQL", back_up);
      restore = while_stopped("MYSQL", restore);
    } else if (auto* redis = std::getenv("LEASEHOLD_TEST_REDIS")) {
      owner = user = redis;
      copy_files("\"${LEASEHOLD_TEST_REDIS_FOLDER:?}/appendonlydir\"");
      back_up = while_stopped("REDIS", back_up);
      restore = while_stopped("REDIS", restore);
    } else {
      owner = user = "sqlite://" + folder.path() + "/leases.db";
      copy_files("leases.db");
    }
  }

  void copy_files(const std::string& path) {
    back_up = "cp -a " + path + " backup";
    restore = "rm -r " + path + " && mv backup " + path;
  }

  static std::string while_stopped(const std::string& kind,
                                   const std::string& command) {
    auto server = "\"$LEASEHOLD_TEST_" + kind + "_SERVER\"";
    return server + " stop && " + command + " && cd / && " + server + " start";
  }

  void shell(const std::string& command) const {
    auto line = "cd '" + folder.path() + "' && " + command;
    BOOST_TEST_REQUIRE(std::system(line.c_str()) == 0, command);
  }

  /// Opens a source that knows no earlier token, like a new process.
  static store_source source(const std::string& url) {
    store_options options;
    options.timeout = 60s;
    return store_source{url, options};
  }

  /// Returns the URL for a user with only the documented privileges.
  std::string create(const std::string& parameters) const {
    BOOST_TEST_REQUIRE(source(owner + parameters).apply_schema().detail == "");
    return user + parameters;
  }

  static outcome run(const std::string& url, const operation& op) {
    auto got = source(url).open()->execute({&op, 1}).front();
    BOOST_TEST_REQUIRE(got.ok(), to_string(got.code) << ": " << got.detail);
    return got;
  }

  /// Takes a lease that lapses at once.
  static token take(const std::string& url, const std::string& work_id) {
    auto got = run(url, operation::acquire(work_id, "ann", -1s));
    if (!url.ends_with("tokens=counter"))
      BOOST_TEST(got.number >= got.now_us);
    return internal::token_access::make(work_id, "ann", got.number, 0);
  }

  test::temporary_folder folder;
  std::string owner;
  std::string user;
  std::string back_up;
  std::string restore;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(restore_suite, fixture)

BOOST_AUTO_TEST_CASE(no_token_repeats_after_a_whole_backup_is_restored) {
  auto url = create("?table=restored");
  auto saved = take(url, "old").number();
  shell(back_up);
  take(url, "old");
  auto lost = take(url, "new").number();
  shell(restore);
  auto st = source(url).open();
  auto rows = st->list({}).rows;
  BOOST_TEST_REQUIRE(rows.size() == 1u);
  BOOST_TEST(rows[0].number == saved);
  // On PostgreSQL, the guarantee covers only backups that are at least a second
  // old.
  if (url.starts_with("postgres"))
    std::this_thread::sleep_for(1s);
  BOOST_TEST(source(url).check_schema().detail == "");
  BOOST_TEST(take(url, "old").number() > lost);
  BOOST_TEST(take(url, "new").number() > lost);
}

BOOST_AUTO_TEST_CASE(tokens_grow_beside_processes_with_a_counter) {
  auto plain = create("?table=mixed&tokens=counter");
  auto last = take(plain, "job");
  if (!plain.starts_with("redis"))
    BOOST_TEST(last.number() == 1);
  auto clocked = create("?table=mixed");
  auto now = run(clocked, operation::fence(last)).now_us;
  BOOST_TEST(source(plain).open()->list({}).rows.at(0).number >= now);
  auto take_next = [&](const std::string& url) {
    auto before = std::exchange(last, take(url, "job"));
    BOOST_TEST(last.number() > before.number());
  };
  for (auto& url : {plain, clocked}) {
    take_next(clocked);
    BOOST_TEST(source(url).check_schema().detail == "");
    run(url, operation::forget(last));
    take_next(plain);
    take_next(clocked);
    BOOST_TEST(source(url).open()->sweep({1us, true}).deleted == 1u);
    take_next(plain);
  }
}

BOOST_AUTO_TEST_CASE(concurrent_batches_share_no_token) {
  auto clocked = create("?table=busy");
  auto work = [](const std::string& url, int session) {
    std::vector<operation> ops(20, operation::acquire("", "ann", -1s));
    for (auto id = session * 100; auto& op : ops)
      op.work_id = std::to_string(++id);
    std::vector<outcome> all;
    for (auto st = source(url).open(); all.size() < 400;)
      for (auto& got : st->execute(ops))
        all.push_back(got);
    return all;
  };
  std::future<std::vector<outcome>> sessions[4];
  for (int i = 0; i < 4; ++i)
    sessions[i] = std::async(std::launch::async, work,
                             i == 0 ? user + "?table=busy" : clocked, i);
  std::set<std::int64_t> seen;
  for (auto& session : sessions)
    for (auto& got : session.get())
      BOOST_TEST((got.ok() && seen.insert(got.number).second), got.detail);
}

BOOST_AUTO_TEST_SUITE_END()
