// SPDX-License-Identifier: Apache-2.0
// Compares the fast paths for claims on PostgreSQL with the general statement.
#include "support/postgres.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace postgres_claims_test {

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

struct claims_fixture {
  claims_fixture() {
    side.run("drop table if exists claims; drop sequence if exists claims_seq");
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  static operation claim(const std::string& work_id,
                         const std::string& holder = "bob") {
    auto op = operation::acquire(work_id, holder, 60s, 7);
    op.contact = holder + ":1";
    return op;
  }

  token take(const std::string& work_id, const std::string& holder = "ann") {
    auto got = session->execute(std::vector{claim(work_id, holder)}).front();
    BOOST_TEST_REQUIRE(got.ok(), got.detail);
    return internal::token_access::make(work_id, holder, got.number, 0);
  }

  void run_once(const std::string& work_id, exit_mode exit,
                release_reason reason = release_reason::none) {
    auto tok = take(work_id);
    auto release = operation::release(tok, exit);
    release.reason = reason;
    release.note = "code=3";
    for (auto& got : session->execute(
           std::vector{operation::checkpoint(tok, 60s, "state"), release}))
      BOOST_TEST_REQUIRE(got.ok(), got.detail);
  }

  /// Makes the next claims of `session` try the fast path.
  void warm_up() {
    for (int i = 0; i < 2; ++i)
      run_once("warm", exit_mode::finished);
  }

  void copy_record(const std::string& from, const std::string& to) {
    side.run("insert into claims select (jsonb_populate_record(c, "
             "'{\"work_id\": \""
             + to + "\"}')).* from claims c where work_id = '" + from + "'");
  }

  /// Returns all columns of a record, relative to the token and the time of its
  /// claim.
  std::string record(const std::string& work_id) {
    return side.run(
      "select (to_jsonb(c) - '{work_id, fencing_token, grant_token, "
      "acquired_at, updated_at, expires_at}'::text[], grant_token - "
      "fencing_token, updated_at - acquired_at, expires_at - acquired_at) "
      "from claims c where work_id = '"
      + work_id + "'");
  }

  /// Claims "x" by the general statement, and copies of it by the fast paths.
  void compare_claims() {
    for (auto* name : {"single", "first", "second"})
      copy_record("x", name);
    // After a claim that creates a record, the session does not try the fast
    // path. So the claim of "x" uses the general statement.
    take("new");
    auto wanted = session->execute(std::vector{claim("x")}).front();
    for (auto& ops : {std::vector{claim("single")},
                      std::vector{claim("second"), claim("first")}}) {
      warm_up();
      auto got = session->execute(ops).front();
      BOOST_TEST_REQUIRE(got.ok(), got.detail);
      BOOST_TEST(record(ops.front().work_id) == record("x"));
      BOOST_TEST((got.previous == wanted.previous));
      BOOST_TEST(got.free_since_us == wanted.free_since_us);
      BOOST_TEST(got.expires_us - got.now_us
                 == wanted.expires_us - wanted.now_us);
    }
    side.run("delete from claims");
  }

  test::side_connection side;
  store_source source
    = test::postgres_source(test::postgres_url() + "?table=claims");
  store_ptr session = source.open();
};

BOOST_FIXTURE_TEST_SUITE(postgres_claims_suite, claims_fixture)

BOOST_AUTO_TEST_CASE(all_paths_write_the_same_record) {
  using enum exit_mode;
  // The edits give four variants of the record: released by this version,
  // released by format 2, released by format 1, and with a lapsed lease.
  for (std::string edit :
       {"exit_mode = exit_mode", "run_note_token = 1",
        "exit_token = 1, success_began_at = null, success_ended_at = null",
        "exit_mode = null"})
    for (auto exit : {finished, abandoned, retired})
      for (auto reason : {release_reason::none, release_reason::handover,
                          release_reason::unused}) {
        BOOST_TEST_INFO_SCOPE(edit << ", " << to_string(exit) << ", "
                                   << to_string(reason));
        run_once("x", abandoned);
        run_once("x", exit, reason);
        side.run("update claims set " + edit);
        compare_claims();
      }
}

BOOST_AUTO_TEST_CASE(holders_with_a_contact_retake_records_by_an_update) {
  run_once("a", exit_mode::finished);
  run_once("b", exit_mode::abandoned, release_reason::handover);
  warm_up();
  side.run("revoke insert on claims from lease");
  for (auto& got : session->execute(std::vector{claim("a"), claim("b")}))
    BOOST_TEST(got.ok(), got.detail);
}

BOOST_AUTO_TEST_CASE(a_flush_in_another_session_confirms_no_release) {
  auto tok = take("x");
  side.run("create or replace function cut() returns trigger language plpgsql "
           "as 'begin perform pg_terminate_backend(pg_backend_pid()), "
           "pg_sleep(60); end'; create trigger cut before update on claims for "
           "each row when (new.holder_id = 'bob') execute function cut()");
  auto release = operation::release(tok, exit_mode::finished);
  auto got = session->execute(std::vector{release, claim("x")});
  BOOST_TEST((got.front().code == ec::unknown_outcome));
  release.is_repeat = true;
  BOOST_TEST(session->execute(std::vector{release}).front().ok());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace postgres_claims_test
