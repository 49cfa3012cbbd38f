// SPDX-License-Identifier: Apache-2.0
// A store beside other users of its table: transactions, and older programs.
#include "leasehold/sql/details.hpp"
#include "leasehold/transaction.hpp"
#include "leasehold/transaction/routines.hpp"

#include "conformance/backend_fixture.hpp"
#include "session.hpp"
#include "support/temporary_folder.hpp"

#include <csignal>
#include <cstdlib>

using namespace leasehold;
using namespace leasehold::conformance;

namespace {

struct database {
  [[maybe_unused]] static constexpr bool exact_time = false;

  database() {
    if (kind == internal::dialect::postgres)
      sql << "set client_min_messages = warning";
    sql << "drop table if exists leasehold_leases";
    sql << "drop table if exists imported";
    sql << "create table imported (n int)";
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  store_ptr open() {
    return source.open();
  }

  std::string choose_url() const {
    for (auto* name : {"LEASEHOLD_TEST_POSTGRES", "LEASEHOLD_TEST_MYSQL"})
      if (auto* found = std::getenv(name))
        return found;
    return "sqlite:" + folder.path() + "/leases.db";
  }

  int rows() {
    auto count = 0;
    sql << "select count(*) from imported", soci::into(count);
    return count;
  }

  void downgrade() {
    sql << "drop view if exists leasehold_leases_checkpoint";
    sql << "drop view if exists leasehold_leases_verify";
    for (auto& column : later_columns(kind))
      sql << "alter table leasehold_leases drop column " << column.name;
  }

  test::temporary_folder folder;
  std::string url = choose_url();
  backend::store_source source{url, {.timeout = 20s}};
  internal::dialect kind = internal::dialect_named(source.kind()).value();
  soci::session sql = test::session_for(url);
};

bool is_fenced(const transaction_error& e) {
  return e.code() == ec::fenced;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(transaction_suite, backend_fixture<database>)

BOOST_AUTO_TEST_CASE(a_store_is_found_from_a_session_and_does_not_share_it) {
  auto tok = take("job");
  soci::transaction open_meanwhile{world.sql};
  backend::store_source source{world.sql};
  BOOST_TEST(source.kind() == world.source.kind());
  for (const auto* secret : {"password=lease", ":lease@"})
    BOOST_TEST(source.display().find(secret) == std::string::npos);
  auto stored = operation::checkpoint(tok, 10s, "kept");
  BOOST_TEST(run(*source.open(), stored).code == ec::none);
  open_meanwhile.rollback();
  BOOST_TEST((prior_of(tok).state == "kept"));
  BOOST_TEST(backend::store_source(world.sql, {}, "table=other").table()
             == "other");
}

BOOST_AUTO_TEST_CASE(a_store_is_found_from_a_pool_which_gets_its_session_back) {
  auto code_of = [](soci::connection_pool& from) {
    auto got = backend::store_source::of(from, {.timeout = 100ms});
    auto* bad = std::get_if<backend::failure>(&got);
    return bad != nullptr ? bad->code : ec::none;
  };
  soci::connection_pool pool{1};
  BOOST_TEST(code_of(pool) == ec::config_invalid);
  pool.at(0).open(test::parameters_for(world.url));
  take("job");
  auto other = backend::store_source{pool}.open();
  BOOST_TEST(run(*other, operation::acquire("job", "bob", 10s)).code
             == ec::lease_held);
  BOOST_TEST_REQUIRE(code_of(pool) == ec::none);
  soci::session leased{pool};
  BOOST_TEST(code_of(pool) == ec::unavailable);
  BOOST_TEST(backend::store_source{leased}.check_schema().detail == "");
}

BOOST_AUTO_TEST_CASE(a_store_follows_the_settings_of_the_session) {
  soci::session private_memory{soci::sqlite3, ":memory:"};
  BOOST_CHECK_THROW(backend::store_source{private_memory}, std::runtime_error);
  if (world.kind != internal::dialect::postgres)
    return;
  world.sql << "set search_path = \"no such\", pg_catalog";
  BOOST_TEST((backend::store_source{world.sql}.check_schema().also
              == ec::schema_missing));
  world.sql
    << "select set_config('search_path', '\"no such\",\tpublic', false)";
  BOOST_TEST(backend::store_source{world.sql}.check_schema().detail == "");
  soci::session other{test::parameters_for(world.url, "admin")};
  for (const auto* change : {"set role", "set session authorization"}) {
    other << change << " pg_monitor";
    BOOST_TEST(backend::store_source{other}.open()->list({}).code != ec::none);
    other << "reset session authorization; reset role";
    BOOST_TEST(backend::store_source{other}.open()->list({}).code == ec::none);
  }
}

BOOST_AUTO_TEST_CASE(a_store_checks_the_authority_of_its_session) {
  auto login = test::parameters_for(world.url).get_connect_string();
  auto problem = [&](const auto& factory, const std::string& more,
                     std::string_view parameters = {}) {
    soci::session sql{factory, login + more};
    auto got = backend::store_source::of(sql, {.timeout = 20s}, parameters);
    auto* source = std::get_if<backend::store_source>(&got);
    return source != nullptr ? source->check_schema().detail
                             : std::get<backend::failure>(got).detail;
  };
  if (world.kind == internal::dialect::postgres) {
    BOOST_TEST(problem(soci::postgresql, " sslrootcert=/ca.pem")
                 .contains("sslmode=verify-full"));
    ::setenv("PGSSLROOTCERT", "/ca.pem", 1);
    BOOST_TEST(problem(soci::postgresql, "") == "");
    ::unsetenv("PGSSLROOTCERT");
  } else if (const auto* ca = std::getenv("LEASEHOLD_TEST_MYSQL_CA");
             ca != nullptr && world.kind == internal::dialect::mysql) {
    // The certificate is for another host.
    auto signed_by = std::string{" sslca="} + ca;
    BOOST_TEST(problem(soci::mysql, signed_by) == "");
    BOOST_TEST(problem(soci::mysql, signed_by, "ssl-mode=verify-identity")
                 .contains("certificate for 127.0.0.1"));
  }
}

BOOST_AUTO_TEST_CASE(a_cut_connection_of_mysql_raises_no_signal) {
  if (world.kind != internal::dialect::mysql)
    return;
  long long before = 0;
  world.sql << "select max(id) from information_schema.processlist",
    soci::into(before);
  auto own = world.open();
  BOOST_TEST(own->list({}).detail == "");
  long long id = 0;
  world.sql << "select max(id) from information_schema.processlist",
    soci::into(id);
  BOOST_TEST_REQUIRE(id > before);
  world.sql << "kill " << id;
  // Closing the connection writes to it, through OpenSSL.
  auto* handler = std::signal(SIGPIPE, SIG_DFL);
  own->list({});
  own.reset();
  BOOST_TEST((std::signal(SIGPIPE, handler) == SIG_DFL));
}

BOOST_AUTO_TEST_CASE(a_checkpoint_counts_if_its_transaction_commits) {
  const std::string state{"\0\xFF'\\n:work", 10};
  auto tok = take("it's :größe\\", "ann", 100s);
  for (auto commits : {false, true}) {
    soci::transaction all{world.sql};
    checkpoint_in(world.sql, tok, state);
    verify_in(world.sql, tok);
    commits ? all.commit() : all.rollback();
    BOOST_TEST(row_of(tok.work_id())->state.value_or("")
               == (commits ? state : ""));
  }
  checkpoint_in(world.sql, tok, "");
  BOOST_TEST(!prior_of(tok).state.has_value());
}

BOOST_AUTO_TEST_CASE(a_later_checkpoint_is_stored_and_a_duplicate_is_not) {
  auto tok = take("job");
  run(operation::checkpoint(tok, 10s, "a", 1));
  checkpoint_in(world.sql, tok, "b");
  run(operation::checkpoint(tok, 10s, "a", 1));
  BOOST_TEST(prior_of(tok).state.value() == "b");
  run(operation::checkpoint(tok, 10s, "c", 2));
  BOOST_TEST(prior_of(tok).state.value() == "c");
}

BOOST_AUTO_TEST_CASE(a_stale_token_undoes_the_transaction) {
  auto superseded = take("job", "ann", -1s);
  auto released = take("job");
  release(released);
  for (auto& tok : {superseded, released}) {
    world.sql.begin();
    world.sql << "insert into imported values (1)";
    BOOST_CHECK_EXCEPTION(checkpoint_in(world.sql, tok, "x"), transaction_error,
                          is_fenced);
    // The rows are rolled back even for a caller who ignores the error and
    // commits.
    if (world.kind != internal::dialect::sqlite)
      world.sql.commit();
    BOOST_TEST(world.rows() == 0);
    BOOST_CHECK_EXCEPTION(verify_in(world.sql, tok), transaction_error,
                          is_fenced);
  }
}

BOOST_AUTO_TEST_CASE(a_renewal_after_a_read_does_not_fail_the_transaction) {
  // MariaDB has this default from 11.6.2 on.
  if (world.kind == internal::dialect::mysql)
    world.sql << "set autocommit = 1 "
                 "/*M!101108 , innodb_snapshot_isolation = ON */";
  // On SQLite, the transaction keeps the renewal waiting.
  auto is_sqlite = world.kind == internal::dialect::sqlite;
  auto tok = take("job");
  for (auto stores : {true, false}) {
    world.sql << (is_sqlite ? "begin immediate" : "begin");
    auto before = world.rows();
    if (!is_sqlite)
      BOOST_TEST(run(operation::renew(tok, stores ? 100s : 200s)).code
                 == ec::none);
    world.sql << "insert into imported values (1)";
    if (stores)
      checkpoint_in(world.sql, tok, "x");
    else
      verify_in(world.sql, tok);
    world.sql << "commit";
    BOOST_TEST(world.rows() == before + 1);
  }
}

BOOST_AUTO_TEST_CASE(a_lapsed_lease_is_held_during_the_commit_and_after_it) {
  auto tok = take("job", "ann", 100s);
  world.sql << "update leasehold_leases set expires_at = acquired_at";
  soci::transaction all{world.sql};
  checkpoint_in(world.sql, tok, "x");
  if (world.kind != internal::dialect::sqlite) {
    auto refused = acquire("job", "bob");
    BOOST_TEST(refused.code == ec::lease_held);
    BOOST_TEST(refused.expires_us > refused.now_us);
  }
  all.commit();
  auto row = row_of("job");
  BOOST_TEST(std::abs(row->expires_us - row->updated_us - 100'000'000)
             < 5'000'000);
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(leases_that_share_a_number_stay_apart) {
  std::vector<token> all(40);
  for (auto i = 0; auto& tok : all)
    tok = with_number(take("job" + std::to_string(++i), "ann", 100s), 7);
  world.sql << "update leasehold_leases set fencing_token = 7";
  auto run_all = [&](auto make) {
    std::vector<operation> ops(all.size());
    std::ranges::transform(all, ops.begin(), make);
    return st->execute(ops);
  };
  run_all([](auto& x) { return operation::checkpoint(x, 9s, x.work_id()); });
  checkpoint_in(world.sql, all[0], "first");
  BOOST_TEST(release(all[1]) == ec::none);
  auto renewed = run_all([](auto& x) { return operation::renew(x, 200s); });
  auto found = run_all(operation::read);
  for (std::size_t i = 0; i < all.size(); ++i) {
    BOOST_TEST(renewed[i].code == (i == 1 ? ec::lease_expired : ec::none));
    BOOST_TEST(found[i].previous.state.value_or("")
               == (i == 0 ? "first" : all[i].work_id()));
  }
}

BOOST_AUTO_TEST_CASE(errors_say_what_to_do_and_show_no_state) {
  auto tok = take("job");
  BOOST_CHECK_EXCEPTION(checkpoint_in(world.sql, tok, "secret", "absent"),
                        transaction_error, [](auto& e) {
                          std::string_view text = e.what();
                          return text.ends_with("on this database")
                                 && text.find("secret") == text.npos
                                 && text.find("736563") == text.npos;
                        });
  BOOST_CHECK_THROW(verify_in(world.sql, tok, "a;b"), transaction_error);
  BOOST_CHECK_THROW(verify_in(world.sql, token{}), transaction_error);
}

BOOST_AUTO_TEST_CASE(other_clients_get_their_own_placeholders) {
  struct {
    token tok;
  } job{take("job")};

  auto call = checkpoint_statement(sql_dialect::postgresql, job, "A", "o.t");
  BOOST_TEST(call.text
             == R"(select "o"."t_checkpoint"($1, $2, decode($3, 'hex')))");
  BOOST_TEST(call.parameters.back() == "41");
  BOOST_TEST(verify_statement(sql_dialect::mysql, job, "t").text
             == "/*M!101108 set statement innodb_snapshot_isolation=OFF for */ "
                "call `t_verify`(unhex(?), ?)");
}

BOOST_AUTO_TEST_CASE(tables_with_long_names_have_their_own_routines) {
  for (auto last : {'a', 'b'}) {
    auto table = std::string(53, 't') + last;
    backend::store_source source{world.url, {.table = table, .timeout = 20s}};
    BOOST_TEST(source.apply_schema().detail == "");
    st = source.open();
    checkpoint_in(world.sql, take("job"), "x", table);
    BOOST_TEST(row_of("job")->state.has_value());
  }
}

BOOST_AUTO_TEST_CASE(an_old_table_is_refused_until_a_session_sees_its_upgrade) {
  auto ended = end_run(acquire_if({}));
  auto held = take("held", "ann", 100s);
  world.downgrade();
  BOOST_TEST(!world.source.check_schema().ok());
  BOOST_TEST(world.source.check_schema().also == ec::schema_outdated);
  st = world.open();
  auto refused = acquire_if({});
  BOOST_TEST(refused.code == ec::store_failed);
  BOOST_TEST(refused.also == ec::schema_outdated);
  BOOST_TEST(world.source.apply_schema().detail == "");
  BOOST_TEST(world.source.check_schema().also == ec::none);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::not_due);
  end_run(acquire_if({}), exit_mode::abandoned);
  BOOST_TEST(details_of("job").success_ended_us == ended.now_us);
  checkpoint_in(world.sql, held, "x");
  BOOST_TEST(row_of("held")->expires_us >= held.expires_us());
}

BOOST_AUTO_TEST_CASE(the_grant_of_an_old_program_inherits_no_details) {
  auto granted = acquire_if({}, "host");
  end_run(granted, exit_mode::finished, release_reason::handover);
  world.sql << "update leasehold_leases set exit_mode = null, fencing_token = "
               "fencing_token + 1";
  // The update imitates an old program's acquire, so the lease is held again.
  checkpoint(with_number(token_of("job", "ann", granted), granted.number + 1),
             "x");
  BOOST_TEST((details_of("job") == backend::row_details{}));
  world.sql << "update leasehold_leases set exit_mode = 'finished'";
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::not_due);
  BOOST_TEST((acquire_if({}).previous.reason == release_reason::none));
}

BOOST_AUTO_TEST_SUITE_END()
