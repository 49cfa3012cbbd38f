// SPDX-License-Identifier: Apache-2.0
// What a server confirms while its synchronous replica is away. MariaDB and
// MySQL need a binary log.
#include "support/any_server.hpp"
#include "support/printing.hpp"
#include "support/server.hpp"
#include "transactions/session.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

struct fixture {
  fixture() {
    if (is_postgres) {
      connect() << "alter system set synchronous_standby_names = 'away'";
      server("stop");
      server("start");
    }
  }

  soci::session connect() const {
    return soci::session{test::parameters_for(server.url, "admin")};
  }

  /// Opens the stores. `committed` does not wait for the replica, and so leaves
  /// the same records as an attempt whose wait was cut off.
  void open(const std::string& parameters) {
    auto url = is_soci
                 ? server.url_on(server.port()) + ' ' + parameters.substr(1)
                 : server.url + parameters;
    auto local
      = url + (is_postgres ? "&options=-csynchronous_commit%3Dlocal" : "");
    auto source = test::source_of(local, {.timeout = 60s});
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
    unconfirmed = source.open();
    confirmed = test::source_of(url, {.timeout = 60s}).open();
  }

  token committed(const operation& op) const {
    auto got = unconfirmed->execute({&op, 1}).front();
    BOOST_TEST_REQUIRE(got.ok(), got.detail);
    return internal::token_access::make(op.work_id, "ann", got.number, 0);
  }

  /// Whether all these operations wait for the replica.
  bool wait(const std::vector<operation>& ops) const {
    auto admin = connect();
    auto log_size = [&] {
      std::string name;
      std::string size;
      admin << "show binary logs", soci::into(name), soci::into(size);
      return size;
    };
    // MariaDB and MySQL wait for whatever they write to the binary log, so its
    // size shows the wait.
    auto before = is_postgres ? "" : log_size();
    auto answers
      = std::async(std::launch::async, [&] { return confirmed->execute(ops); });
    while (is_postgres && answers.wait_for(10ms) != std::future_status::ready)
      admin << "select pg_cancel_backend(pid) from pg_stat_activity"
               " where wait_event = 'SyncRep'";
    auto expected = is_postgres ? ec::unknown_outcome : ec::none;
    return std::ranges::all_of(answers.get(),
                               [&](auto& x) { return x.code == expected; })
           && (is_postgres || log_size() != before);
  }

  test::any_server server;
  bool is_postgres = server.url.starts_with("postgres");
  bool is_soci = !test::any_server::soci_database().empty();
  store_ptr unconfirmed;
  store_ptr confirmed;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(replication_suite, fixture)

BOOST_AUTO_TEST_CASE(a_repeat_waits_for_the_replica_as_a_first_attempt_does) {
  for (auto is_lock : {false, true})
    BOOST_TEST_CONTEXT("is_lock = " << is_lock) {
      if (is_lock && is_soci)
        continue;
      open(is_lock ? "?layout=locks&table=locks" : "?table=leases");
      std::vector<operation> claims;
      std::vector<operation> releases;
      for (const auto* work_id : {"a", "b"}) {
        claims.push_back(
          operation::acquire(work_id, "ann", 1h, std::ssize(claims) + 1));
        auto tok = committed(claims.back());
        BOOST_TEST(wait(claims));
        BOOST_TEST(wait({operation::renew(tok, 1min)}));
        if (!is_lock) {
          committed(operation::checkpoint(tok, 1min, "x", 1));
          BOOST_TEST(wait({operation::checkpoint(tok, 1min, "x", 1)}));
        }
        releases.push_back(
          operation::repeat_of(operation::release(tok, exit_mode::finished)));
      }
      for (auto& op : releases)
        committed(op);
      auto before = unconfirmed->list({}).rows;
      BOOST_TEST(wait(releases));
      BOOST_TEST(wait({releases.front()}));
      BOOST_TEST((unconfirmed->list({}).rows == before));
    }
}

BOOST_AUTO_TEST_SUITE_END()
