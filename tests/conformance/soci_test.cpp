// SPDX-License-Identifier: Apache-2.0
#include "conformance/backend_fixture.hpp"
#include "support/soci_table.hpp"
#include "support/times.hpp"

#include <csignal>
#include <filesystem>
#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

/// The dialect of this store adds an offset from a table to the server's clock,
/// so that tests can move time.
struct soci_subject {
  static constexpr bool exact_time = false;

  soci_subject() {
    auto shifted = side->dialect;
    shifted.now.insert(shifted.now.find(' '),
                       " (select x from " + clock + ") +");
    shifted.may_be_local = false;
    // Split records into small pieces, so that those with a history span
    // several rows too.
    if (test::soci_test_table::is_file())
      shifted.piece = 400;
    run("create table " + clock + " (x bigint)");
    run("insert into " + clock + " values (0)");
    add_soci_dialect(shifted);
  }

  ~soci_subject() {
    add_soci_dialect(side->dialect);
  }

  store_ptr open() const {
    return table.source.open();
  }

  void pass(duration x) const {
    run("update " + clock + " set x = x + " + std::to_string(x.count()));
  }

  void run(const std::string& statement) const {
    side->begin(true);
    side->run(statement);
    side->sql->commit();
  }

  test::soci_test_table table;
  std::string clock = table.name + "_clock";
  std::unique_ptr<internal::soci_table> side = table.open_side();
};

BOOST_FIXTURE_TEST_SUITE(soci_conformance_suite, backend_fixture<soci_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_CASE(a_function_opens_the_same_store_as_the_url) {
  auto own = backend::soci_source(
    [at = world.table.address](soci::session& sql) { sql.open(at); },
    {.timeout = 60s}, "table=" + world.table.name);
  BOOST_TEST(run(*own.open(), operation::acquire("job", "ann", 1h)).ok());
  BOOST_TEST(run(*st, operation::acquire("job", "bob", 1h)).holder_id == "ann");
}

BOOST_AUTO_TEST_CASE(a_call_that_waits_for_a_lock_ends_in_time_and_for_good) {
  auto hasty = world.table.with_timeout(500ms).open();
  world.side->begin(true);
  world.side->put_counter(world.side->counter(true));
  auto start = std::chrono::steady_clock::now();
  BOOST_TEST(run(*hasty, operation::acquire("job", "ann", 1h)).code
             == ec::unavailable);
  hasty.reset();
  BOOST_TEST(
    (std::chrono::steady_clock::now() - start < 500ms + test::longest_stall));
  world.side->sql->rollback();
  BOOST_TEST(run(*st, operation::acquire("job", "bob", 1h)).ok());
}

// contract 471
BOOST_AUTO_TEST_CASE(no_write_replaces_what_has_changed_since_its_read) {
  if (test::soci_test_table::is_file())
    return;
  auto& side = world.side;
  using write
    = std::function<void(backend::record, const internal::sealable_counter&)>;
  auto renew = [&](auto rec, auto&) {
    ++rec.expires_us;
    side->put("job", rec, false);
  };
  for (const auto* id : {"job", "other"})
    BOOST_TEST(run(*st, operation::acquire(id, "ann", -1s)).ok());
  auto renew_two = [&](const auto& rec, auto& counter) {
    auto other = side->get({"other"}, true).at("other");
    ++other.expires_us;
    side->put("other", other, false);
    renew(rec, counter);
    side->flush();
  };
  for (auto& each : std::vector<write>{
         renew, renew_two,
         [&](const auto&rec, auto&) { side->put("job", rec, false); },
         [&](const auto&, auto&) { side->put("job", {}, false); },
         [&](const auto&, auto&) { side->touch("job"); },
         [&](const auto&, auto&x) { side->put_counter(x); },
         [&](const auto&, auto&x) {
           side->put_counter({"", x.number + 1});
         }})
    for (auto is_overtaken : {true, false}) {
      side = world.table.open_side();
      side->dialect.lock.clear();
      side->begin(true);
      auto rec = side->get({"job"}, true).at("job");
      auto counter = side->counter(true);
      if (is_overtaken) {
        BOOST_TEST(run(*st, operation::acquire("job", "bob", -1s)).ok());
        BOOST_CHECK_THROW(each(rec, counter), soci::soci_error);
      } else {
        BOOST_CHECK_NO_THROW(each(rec, counter));
      }
      side->roll_back();
      BOOST_TEST(!side->relies_on_locks);
    }
}

// contract 471
BOOST_AUTO_TEST_CASE(a_slow_session_loses_the_race_for_the_counter_only_once) {
  // Firebird refuses a write after another's by itself.
  if (test::soci_test_table::is_file() || world.side->no_wait.works())
    return;
  auto& side = world.side;
  side->dialect.lock.clear();
  side->begin(true);
  auto counter = side->counter(true);
  BOOST_TEST(run(*st, operation::acquire("a", "bob", 1h)).ok());
  BOOST_CHECK_THROW(side->put_counter(counter), soci::soci_error);
  side->roll_back();
  side->begin(true);
  counter = side->counter(true);
  auto hasty = world.table.with_timeout(500ms).open();
  BOOST_TEST(!run(*hasty, operation::acquire("b", "bob", 1h)).ok());
  BOOST_CHECK_NO_THROW(side->put_counter(counter));
  side->roll_back();
}

// contract 471
BOOST_AUTO_TEST_CASE(a_driver_that_counts_no_rows_relies_on_locks) {
  if (!world.table.address.starts_with("odbc"))
    return;
  // This trigger makes each update itself, so the statement reports no row.
  auto& name = world.table.name;
  world.run(
    "create function " + name
    + "_f() returns trigger language plpgsql as 'begin update " + name
    + " set lease_size = new.lease_size, lease_record = new.lease_record, "
      "lease_state = new.lease_state where lease_key = old.lease_key and "
      "lease_part = old.lease_part; return null; end'");
  world.run("create trigger silent before update on " + name
            + " for each row when (pg_trigger_depth() = 0) execute function "
            + name + "_f()");
  auto first = run(*st, operation::acquire("job", "ann", -1s));
  BOOST_TEST(first.ok());
  BOOST_TEST(run(*st, operation::acquire("job", "bob", 1h)).number
             > first.number);
  BOOST_TEST(run(*st, operation::acquire("job", "ann", 1h)).holder_id == "bob");
}

BOOST_AUTO_TEST_CASE(a_record_with_a_quote_is_damaged) {
  BOOST_TEST(run(*st, operation::acquire("job", "www", -1s)).ok());
  // A quote would be decoded as the digit 7.
  world.run("update " + world.side->name
            + " set lease_record = replace(lease_record, '777777', '77777''')");
  BOOST_TEST(run(*st, operation::acquire("job", "bob", 1h)).also
             == ec::not_a_store);
}

BOOST_AUTO_TEST_CASE(a_key_with_a_quote_is_damaged) {
  BOOST_TEST(run(*st, operation::acquire("www", "ann", 1h)).ok());
  world.run("update " + world.side->name
            + " set lease_key = '77777''' where lease_key = '777777'");
  BOOST_TEST(st->list({}).also == ec::not_a_store);
}

BOOST_AUTO_TEST_CASE(a_counter_with_a_quote_is_no_counter) {
  BOOST_TEST(run(*st, operation::acquire("job", "ann", -1s)).ok());
  world.run("update " + world.side->name
            + " set lease_record = 'sealed '' 1' where lease_key = '0'");
  BOOST_TEST(run(*st, operation::acquire("job", "bob", 1h)).also
             == ec::schema_missing);
}

BOOST_AUTO_TEST_CASE(a_session_opens_although_the_file_is_locked_for_a_moment) {
  if (!test::soci_test_table::is_file())
    return;
  world.side->run("pragma locking_mode = exclusive");
  world.pass(1s);
  auto opened
    = std::async(std::launch::async, [this] { world.table.open_side(); });
  BOOST_TEST((opened.wait_for(300ms) == std::future_status::timeout));
  world.side->run("pragma locking_mode = normal");
  world.pass(1s);
  BOOST_CHECK_NO_THROW(opened.get());
}

BOOST_AUTO_TEST_CASE(it_and_a_tuned_store_refuse_the_table_of_the_other) {
  auto& table = world.table;
  if (table.address.starts_with("firebird"))
    return;
  auto url = table.is_file() ? "sqlite:" + table.folder.path() + "/leases.db"
                             : test::any_server{}.url;
  backend::store_source{url, {.table = "tuned"}}.apply_schema().or_throw();
  for (auto& wrong :
       {backend::store_source{url, {.table = table.name}},
        backend::store_source{"soci:" + table.address + " table=tuned"}}) {
    BOOST_TEST(wrong.apply_schema().also == ec::not_a_store);
    BOOST_TEST(run(*wrong.open(), operation::acquire("job", "ann", 1h)).code
               == ec::store_failed);
  }
}

BOOST_AUTO_TEST_CASE(no_client_library_takes_the_signal_to_stop) {
  BOOST_TEST((std::signal(SIGTERM, SIG_DFL) == SIG_DFL));
}

BOOST_AUTO_TEST_CASE(a_password_may_come_from_elsewhere_and_a_typo_is_refused) {
  auto url = "soci:" + world.table.address + " table=" + world.table.name;
  const backend::store_source own{
    internal::substitute(url, {{"password=lease", ""}, {";Pwd=lease", ""}}),
    {.timeout = 60s, .get_credentials = [] {
       return backend::credentials{.password = "lease"};
     }}};
  BOOST_TEST(own.check_schema().detail == "");
  // ODBC ignores the keys that it does not know.
  if (world.table.address.starts_with("odbc"))
    return;
  BOOST_CHECK_THROW(
    backend::store_source{url + " tabel=x"}.check_schema().or_throw(),
    std::runtime_error);
}

BOOST_AUTO_TEST_CASE(only_applying_the_schema_makes_a_file_and_a_private_one) {
  add_soci_dialect(world.side->dialect);
  auto file = world.table.folder.path() + "/a new.db";
  const backend::store_source own{"soci:sqlite3://db=\"" + file + '"',
                                  {.timeout = 60s}};
  BOOST_TEST(own.open()->list({}).also == ec::schema_missing);
  BOOST_TEST(own.check_schema().also == ec::schema_missing);
  BOOST_TEST(!std::filesystem::exists(file));
  BOOST_TEST(own.apply_schema().detail == "");
  BOOST_TEST(static_cast<int>(std::filesystem::status(file).permissions())
             == 0600);
}

// contract 451
BOOST_AUTO_TEST_CASE(an_inspection_finds_columns_that_are_too_narrow) {
  BOOST_TEST(world.table.source.inspect().ok());
  if (!world.table.address.starts_with("odbc"))
    return;
  BOOST_TEST(world.table.source.inspect().detail.find("no `risk` query")
             != std::string::npos);
  world.run("alter table " + world.table.name
            + " alter lease_state type varchar(255)");
  BOOST_TEST(world.table.source.inspect().also == ec::config_invalid);
}

BOOST_AUTO_TEST_CASE(a_malformed_url_gets_the_advice_for_its_backend) {
  for (auto [rest, quotes] : {std::pair{"mysql://db=a b", "single quotes"},
                              {"firebird://service=a b", "double quotes"},
                              {"odbc://Driver=a b", "braces"},
                              {"sqlite3://db=/a.db?table=b", "a blank"}}) {
    auto got = backend::store_source::parse(std::string{"soci:"} + rest);
    BOOST_TEST(std::get<1>(got).detail.find(quotes) != std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(no_message_shows_a_password) {
  for (const auto* rest :
       {"mysql://password='s3cret s3cret' db=x", "mysql://pass=s3cret",
        "postgresql://ann:s3cret@db/x?a=b", "firebird://password=a s3cret",
        "odbc://DSN=x;PWD=s3cret", "ann:s3cret@db://"}) {
    auto got = backend::store_source::parse(std::string{"soci:"} + rest);
    auto text
      = got.index() == 0 ? std::get<0>(got).display() : std::get<1>(got).detail;
    BOOST_TEST(text.find("s3cret") == text.npos, text);
  }
}

BOOST_AUTO_TEST_SUITE_END()
