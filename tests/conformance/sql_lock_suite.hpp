// SPDX-License-Identifier: Apache-2.0
// What tables of locks must do beside lock_suite.hpp. The subject's `sql` runs
// a statement past the code under test, and its `source` makes the sessions.

// contract 303, 305, 309
BOOST_AUTO_TEST_CASE(a_table_is_made_on_demand_by_many_at_once) {
  world.sql("drop table distributed_locks");
  auto missing = acquire("l");
  BOOST_TEST(missing.code == ec::store_failed);
  BOOST_TEST(missing.also == ec::schema_missing);
  BOOST_TEST(missing.detail.find("layout=locks") != std::string::npos);
  BOOST_TEST((world.source.check_schema().also == ec::schema_missing));
  std::vector<backend::failure> results(4);
  std::vector<std::thread> threads;
  for (auto& result : results)
    threads.emplace_back([&] { result = world.source.apply_schema(); });
  for (auto& thread : threads)
    thread.join();
  for (auto& result : results)
    BOOST_TEST(result.detail == "");
  auto tok = take("l");
  BOOST_TEST(world.source.apply_schema().detail == "");
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(a_table_with_other_columns_fails_the_check) {
  world.sql("drop table distributed_locks");
  world.sql("create table distributed_locks (remark varchar(9))");
  BOOST_TEST(world.source.check_schema().code == ec::store_failed);
  world.sql("drop table distributed_locks");
  BOOST_TEST(world.source.apply_schema().detail == "");
}

// contract 300, 304, 306, 307, 312
BOOST_AUTO_TEST_CASE(a_table_of_another_program_is_shared_as_it_is) {
  world.sql("drop table distributed_locks");
  world.sql("create table distributed_locks (lock_key varchar(255) not null"
            " primary key, owner_token varchar(64) not null,"
            " expires_at bigint not null, remark varchar(9))");
  BOOST_TEST(world.source.apply_schema().detail == "");
  auto now = acquire("first").now_us;
  auto insert = [&](const std::string& name, std::int64_t expires) {
    world.sql("insert into distributed_locks (lock_key, owner_token,"
              " expires_at) values ('"
              + name + "', 'somebody', " + std::to_string(expires) + ")");
  };
  insert("theirs", now + 60'000'000);
  insert("over", now - 1);
  auto refused = acquire("theirs");
  BOOST_TEST(refused.code == ec::lease_held);
  BOOST_TEST(refused.holder_id == "somebody");
  BOOST_TEST(refused.expires_us == now + 60'000'000);
  BOOST_TEST(acquire("over").code == ec::none);
  // As an operator breaks it: with what the list says.
  auto row = row_of("theirs");
  BOOST_TEST(fence(internal::token_access::make("theirs", row->holder_id,
                                                row->number, 0))
             == ec::none);
  BOOST_TEST(acquire("theirs").code == ec::none);
  world.sql("update distributed_locks set remark = 'kept'");
  BOOST_TEST(world.source.schema_statements().size() == 1u);
}

// contract 300, 301
BOOST_AUTO_TEST_CASE(names_may_be_chosen) {
  auto other = world.open_as("table=mine&key-column=k&owner-column=o"
                             "&expires-column=e");
  BOOST_TEST(other.apply_schema().detail == "");
  BOOST_TEST(other.table() == "mine");
  auto session = other.open();
  take("l");
  BOOST_TEST(run(*session, operation::acquire("l", "ann", 10s)).code
             == ec::none);
  world.sql("update mine set e = 1 where k = 'l' and o <> ''");
  BOOST_TEST(run(*session, operation::acquire("l", "bob", 10s)).code
             == ec::none);
  world.sql("drop table mine");
}

BOOST_AUTO_TEST_CASE(a_sweep_spares_what_comes_back_to_life_before_its_eyes) {
  using internal::limit_clock;
  using internal::lock_answer;
  using internal::lock_call;
  using internal::lock_store;
  using internal::lock_verb;

  struct opened : lock_store {
    using lock_store::look;
    using lock_store::run;
  };

  /// Does something between the look at the records and their deletion.
  struct interrupted : lock_store {
    interrupted(store& on, std::function<void()> what)
      : lock_store(10s), real(dynamic_cast<lock_store&>(on)),
        interrupt(std::move(what)) {
      // nop
    }

    lock_answer run(lock_verb verb, duration ttl,
                    std::span<const lock_call> calls,
                    limit_clock::time_point end) override {
      interrupt();
      return (real.*&opened::run)(verb, ttl, calls, end);
    }

    lock_answer look(const std::string& name,
                     limit_clock::time_point end) override {
      return (real.*&opened::look)(name, end);
    }

    lock_store& real;
    std::function<void()> interrupt;
  };

  BOOST_TEST(acquire("l", "ann", 1s, 4711).code == ec::none);
  take("other", "bob", 1s);
  pass(100s);
  auto other = world.open();
  outcome again;
  interrupted sweeper{*other, [&] { again = acquire("l", "ann", 60s, 4711); }};
  auto result = sweeper.sweep({50s, true});
  BOOST_TEST(result.code == ec::none);
  BOOST_TEST(result.deleted == 1u);
  BOOST_TEST(again.code == ec::none);
  BOOST_TEST(renew(token_of("l", "ann", again)) == ec::none);
  BOOST_TEST(!row_of("other").has_value());
}

// contract 308
BOOST_AUTO_TEST_CASE(nothing_is_locked_in_the_database_while_a_lock_is_held) {
  auto tok = take("l");
  // Would wait for a transaction that is open.
  world.sql("update distributed_locks set expires_at = expires_at + 1");
  BOOST_TEST(renew(tok, 60s) == ec::none);
  world.sql("delete from distributed_locks");
  BOOST_TEST(renew(tok) == ec::fenced);
}

BOOST_AUTO_TEST_CASE(a_store_of_locks_keeps_no_state) {
  auto tok = take("l");
  BOOST_TEST(checkpoint(tok, "x") == ec::invalid_argument);
  BOOST_TEST((prior_of(tok) == prior{}));
  BOOST_TEST(read(with_holder(tok, "bob")).code == ec::fenced);
}

BOOST_AUTO_TEST_CASE(plain_locks_refuse_what_a_fleet_needs) {
  for (auto& got : {acquire("leasehold:member/a"),
                    acquire_if({.since_end = 1s}), acquire_if({}, "host:1")}) {
    BOOST_TEST(got.code == ec::invalid_argument);
    BOOST_TEST(got.detail.ends_with("use layout=leases"));
  }
  end_run(acquire_if({}), exit_mode::abandoned, release_reason::stop);
  take("other");
  backend::list_query query;
  query.prefix = internal::reserved_prefix;
  BOOST_TEST(ids(query).empty());
}
