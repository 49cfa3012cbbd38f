// SPDX-License-Identifier: Apache-2.0
// What can go wrong with a SQL server, for the tuned stores and the SOCI store
// alike.
#include "support/printing.hpp"
#include "support/sql_server.hpp"
#include "support/times.hpp"
#include "support/write_samples.hpp"

#include <future>
#include <random>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;
using test::take_lease;

namespace {

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

outcome ask(store& st, const operation& op) {
  return st.execute({&op, 1}).front();
}

outcome acquire(store& st, const std::string& work_id) {
  return ask(st, operation::acquire(work_id, "bob", 1h));
}

/// Acquires and releases a lease.
std::int64_t use(store& st, const std::string& work_id) {
  auto tok = take_lease(st, work_id);
  BOOST_TEST_REQUIRE(
    ask(st, operation::release(tok, exit_mode::finished)).ok());
  return tok.number();
}

struct fixture : test::sql_server {
  /// Checks the schema and opens the store, as a new process does at its start.
  store_ptr start() const {
    auto src = source();
    BOOST_TEST_REQUIRE(src.prepare_schema(schema_policy::check).detail == "");
    return src.open();
  }

  store_ptr st = source().open();
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(sql_fault_suite, fixture)

// contract 472
BOOST_AUTO_TEST_CASE(not_supported_is_tried_once_more_and_then_final) {
  if (side->get_backend_name() != "postgresql")
    return;
  run("create sequence TABLE_tries; grant all on TABLE_tries to public; create "
      "function TABLE_refuse() returns "
      "trigger language plpgsql as $$ begin if nextval('TABLE_tries') <= 3 "
      "then raise feature_not_supported using message = 'no frobs'; end if; "
      "return new; end $$; create trigger refuse before insert on TABLE for "
      "each row execute function TABLE_refuse()");
  auto got = acquire(*st, "job");
  BOOST_TEST(got.code == ec::store_failed);
  BOOST_TEST(got.also == ec::config_invalid);
  BOOST_TEST(has(got.detail, "no frobs"), got.detail);
  BOOST_TEST(acquire(*st, "job").detail == "");
}

// contract 448
BOOST_AUTO_TEST_CASE(a_row_that_stays_locked_harms_no_other) {
  std::vector<operation> renewals;
  std::vector<operation> claims;
  for (std::string id : {"a", "b", "c"}) {
    renewals.push_back(operation::renew(take_lease(*st, id), 1h));
    use(*st, "free " + id);
    claims.push_back(operation::acquire("free " + id, "bob", 1h));
  }
  lock_records({"b", "free b"});
  auto claimed = std::async(
    std::launch::async, [&] { return source(10s).open()->execute(claims); });
  auto renewed = source(10s).open()->execute(renewals);
  for (auto& results : {renewed, claimed.get()}) {
    BOOST_TEST(results[0].code == ec::none, results[0].detail);
    BOOST_TEST(results[1].code == ec::unavailable);
    BOOST_TEST(results[2].code == ec::none, results[2].detail);
  }
  // Operations that only read do not wait for the locked record.
  BOOST_TEST(acquire(*st, "b").code == ec::lease_held);
  auto read = renewals[1];
  read.kind = op_kind::read;
  BOOST_TEST(ask(*st, read).detail == "");
  unlock();
  BOOST_TEST(ask(*st, renewals[1]).detail == "");
}

// contract 449
BOOST_AUTO_TEST_CASE(calls_behind_a_table_lock_leave_no_connections) {
  auto renewal = operation::renew(take_lease(*st, "job"), 1h);
  st = source(1s).open();
  lock_table("job");
  for (int i = 0; i < 4; ++i)
    BOOST_TEST(is_outage(ask(*st, renewal).code));
  BOOST_TEST(await_connections(2));
  unlock();
  BOOST_TEST(ask(*source().open(), renewal).detail == "");
}

BOOST_AUTO_TEST_CASE(one_bad_row_does_not_spoil_its_batch) {
  run("alter table TABLE add check (not (" + is_record("poison") + "))");
  std::vector<operation> ops;
  for (const auto* id : {"a", "poison", "z"})
    ops.push_back(operation::acquire(id, "ann", 1h));
  auto results = st->execute(ops);
  BOOST_TEST(results[0].detail == "");
  BOOST_TEST(results[1].code == ec::store_failed);
  BOOST_TEST(!has(results[1].detail, internal::to_hex("poison")));
  BOOST_TEST(results[2].detail == "");
}

// The limit on the tokens below reveals a token counter that jumps ahead
// without a cause.
BOOST_AUTO_TEST_CASE(batches_in_any_order_all_succeed_and_keep_tokens_small) {
  use_counter();
  auto shared = source();
  auto work = [&](unsigned seed) {
    std::mt19937 random{seed};
    std::vector<operation> ops;
    for (char id = 'a'; id < 'i'; ++id)
      ops.push_back(operation::acquire({id}, "ann", -1s));
    std::vector<outcome> all;
    for (auto own = shared.open(); all.size() < 160;) {
      std::ranges::shuffle(ops, random);
      std::ranges::move(own->execute(ops), std::back_inserter(all));
    }
    return all;
  };
  std::vector<std::future<std::vector<outcome>>> sessions;
  for (unsigned seed : {1u, 2u, 3u})
    sessions.push_back(std::async(std::launch::async, work, seed));
  for (auto& session : sessions)
    for (auto& got : session.get())
      BOOST_TEST(
        ((got.ok() || got.code == ec::lease_held) && got.number < 9999),
        got.number << ' ' << got.detail);
}

// contract 447
BOOST_AUTO_TEST_CASE(a_counter_that_is_found_behind_jumps_before_it_grants) {
  use_counter();
  st = source().open();
  use(*st, "kept");
  use(*st, "kept");
  auto lost = take_lease(*st, "deleted");
  BOOST_TEST(ask(*st, operation::forget(lost)).ok());
  auto last = lost.number();
  auto jumps = [&](store& by, const std::string& work_id) {
    auto got = acquire(by, work_id);
    BOOST_TEST(got.number > std::max(last, got.now_us - 60'000'000),
               got.detail);
    auto tok = internal::token_access::make(work_id, "bob", got.number, 0);
    BOOST_TEST(ask(by, operation::forget(tok)).detail == "");
    last = got.number;
  };
  BOOST_TEST_CONTEXT("a session that has seen higher tokens") {
    set_counter(2);
    jumps(*st, "deleted");
  }
  BOOST_TEST_CONTEXT("a new process") {
    set_counter(1);
    BOOST_TEST(has(source().check_schema().detail, "is behind"));
    jumps(*start(), "deleted");
  }
  BOOST_TEST_CONTEXT("schema apply") {
    set_counter(1);
    BOOST_TEST(source().apply_schema().detail == "");
    jumps(*source().open(), "deleted");
  }
  BOOST_TEST_CONTEXT("the record itself") {
    set_counter(1);
    jumps(*source().open(), "kept");
  }
}

BOOST_AUTO_TEST_CASE(a_missing_table_says_what_to_do_and_many_may_do_it) {
  st.reset();
  BOOST_TEST_REQUIRE(await_connections(0));
  run("drop table TABLE");
  st = source().open();
  auto result = acquire(*st, "job");
  BOOST_TEST(result.also == ec::schema_missing);
  BOOST_TEST(has(result.detail, "leasehold schema apply"));
  BOOST_TEST(st->list({}).also == ec::schema_missing);
  BOOST_TEST(source().check_schema().also == ec::schema_missing);
  std::vector<std::future<failure>> all(4);
  for (auto& x : all)
    x = std::async(std::launch::async, [&] { return source().apply_schema(); });
  for (auto& x : all)
    BOOST_TEST(x.get().detail == "");
  BOOST_TEST(acquire(*st, "job").detail == "");
}

BOOST_AUTO_TEST_CASE(a_wrong_password_is_no_outage) {
  auto got = source(60s, "lease", "wrong").open()->list({});
  BOOST_TEST(got.code == ec::store_failed, got.detail);
  BOOST_TEST(has(got.detail, "password"));
}

BOOST_AUTO_TEST_SUITE_END()

// These cases need an administrator's login to PostgreSQL or MySQL.
BOOST_FIXTURE_TEST_SUITE(sql_server_suite, fixture)

BOOST_AUTO_TEST_CASE(a_session_that_was_cut_while_idle_heals_unnoticed) {
  auto tok = take_lease(*st, "job");
  end_sessions();
  BOOST_TEST(ask(*st, operation::renew(tok, 1h)).detail == "");
  end_sessions();
  BOOST_TEST(st->list({}).rows.size() == 1u);
}

// contract 450
BOOST_AUTO_TEST_CASE(a_replica_says_that_it_is_one_and_confirms_nothing) {
  auto tok = take_lease(*st, "job");
  BOOST_TEST(!st->list({}).is_replica);
  become_replica();
  auto found = st->list({});
  BOOST_TEST((found.is_replica && found.rows.size() == 1), found.detail);
  auto answer = ask(*st, operation::read(tok));
  BOOST_TEST(answer.code == ec::unavailable);
  BOOST_TEST(has(answer.detail, "replica"));
  BOOST_TEST(ask(*st, operation::renew(tok, 1h)).code == ec::unavailable);
  BOOST_TEST(acquire(*st, "new").code == ec::unavailable);
  promote();
  BOOST_TEST(ask(*st, operation::read(tok)).detail == "");
  BOOST_TEST(!st->list({}).is_replica);
}

// contract 450
BOOST_AUTO_TEST_CASE(a_missing_permission_is_named_in_any_language) {
  run(is_mysql ? "create user reader identified by 'reader'"
               : "create user reader password 'reader'");
  run(is_mysql ? "grant select on lease.* to reader"
               : "grant select on TABLE to reader");
  if (is_mysql)
    run("set global lc_messages = 'de_DE'");
  auto reader = source(60s, "reader", "reader");
  auto refused = acquire(*reader.open(), "job");
  auto found = reader.check_schema();
  auto missing = store_source{server.url_on(server.port()), {.timeout = 60s}};
  BOOST_TEST(missing.open()->list({}).also == ec::schema_missing);
  if (is_mysql)
    run("set global lc_messages = 'en_US'");
  BOOST_TEST(refused.code == ec::store_failed, refused.detail);
  BOOST_TEST(refused.also == ec::none);
  BOOST_TEST(found.code == ec::store_failed);
  for (std::string action : {"insert", "update", "delete"})
    BOOST_TEST(has(found.detail, "this user may not " + action), found.detail);
  BOOST_TEST(!has(reader.inspect().detail, "widen"));
  BOOST_TEST(reader.open()->list({}).detail == "");
}

BOOST_AUTO_TEST_CASE(a_password_may_have_blanks_and_quotes) {
  run(std::string{"create user odd "}
      + (is_mysql ? "identified by" : "password") + R"( 'a b "c" ''d'' e=f')");
  run(is_mysql ? "grant select on lease.* to odd"
               : "grant select on TABLE to odd");
  BOOST_TEST(source(60s, "odd", R"(a b "c" 'd' e=f)").open()->list({}).detail
             == "");
}

// contract 450
BOOST_AUTO_TEST_CASE(a_table_that_a_crash_would_harm_fails_the_check) {
  run(is_mysql ? "alter table TABLE engine = Aria"
               : "alter table TABLE set unlogged");
  for (auto& why : {source().check_schema(), source().apply_schema()}) {
    BOOST_TEST(why.code == ec::store_failed);
    BOOST_TEST(has(why.detail, is_mysql ? "InnoDB" : "set logged"), why.detail);
  }
}

BOOST_AUTO_TEST_CASE(rows_that_a_policy_hides_are_no_empty_table) {
  if (!is_postgres)
    return;
  take_lease(*st, "job");
  run("alter table TABLE enable row level security, force row level security");
  BOOST_TEST(has(source().open()->list({}).detail, "row level security"));
  run("create policy all_rows on TABLE using (true)");
  BOOST_TEST(source().open()->list({}).rows.size() == 1u);
}

BOOST_AUTO_TEST_CASE(the_defaults_of_the_server_do_not_matter) {
  using settings = std::vector<std::pair<std::string, std::string>>;
  auto all = is_postgres
               ? settings{{"default_transaction_isolation", "'serializable'"}}
               : settings{{"autocommit", "0"},
                          {"completion_type", "2"},
                          {"sql_mode", "'ORACLE,EMPTY_STRING_IS_NULL'"},
                          {"sql_safe_updates", "1"},
                          {"sql_select_limit", "1"},
                          {"tx_read_only", "1"}};
  auto set = [this](const std::string& name, const std::string& value) {
    run((is_postgres ? "alter role lease set " : "set global ") + name + " = "
        + value);
  };
  for (auto& [name, value] : all)
    set(name, value);
  st = source().open();
  auto first = acquire(*st, "a");
  auto second = acquire(*st, "b");
  auto tok = internal::token_access::make("a", "bob", first.number, 0);
  auto stored = ask(*st, operation::checkpoint(tok, 1h, "state"));
  auto found = st->list({.with_state = true});
  for (auto& each : all)
    set(each.first, "default");
  BOOST_TEST(first.detail + second.detail + stored.detail + found.detail == "");
  BOOST_TEST_REQUIRE(found.rows.size() == 2u);
  BOOST_TEST(found.rows[0].state.value_or("") == "state");
}

BOOST_AUTO_TEST_CASE(a_wish_to_reconnect_is_not_passed_to_the_client) {
  if (!is_mysql || !is_soci)
    return;
  const store_source src{server.url_on(server.port()) + " reconnect=1",
                         {.table = table, .timeout = 60s}};
  BOOST_TEST(acquire(*src.open(), "job").detail == "");
  BOOST_TEST(has(src.inspect().detail, "reconnect= has no effect"));
}

// Behind transaction_pooler, the next client gets the store's session.
BOOST_AUTO_TEST_CASE(no_setting_is_left_for_other_clients_of_a_pooler) {
  if (!is_postgres)
    return;
  use(*st, "job");
  auto other = test::session_for(server.url);
  std::string changed;
  other << "select coalesce(string_agg(name, ' '), '') from pg_settings where "
           "source = 'session' and name ~ 'timeout|default_tr|commit|messages'",
    soci::into(changed);
  BOOST_TEST(changed == "");
}

BOOST_AUTO_TEST_SUITE_END()
