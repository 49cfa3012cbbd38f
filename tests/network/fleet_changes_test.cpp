// SPDX-License-Identifier: Apache-2.0
//
// What a repeated list of the fleet costs, from a server and from a node.
#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/network/connect.hpp"
#include "leasehold/network/node.hpp"

#include "support/any_server.hpp"
#include "support/tcp_proxy.hpp"

#include <boost/test/unit_test.hpp>

#include <thread>

using namespace leasehold;
using namespace std::chrono_literals;
using backend::operation;

namespace {

constexpr std::size_t state_size = 3000;

struct changes_fixture {
  changes_fixture() {
    BOOST_TEST_REQUIRE(source(db.url).apply_schema().detail == "");
    for (auto& x : writer->list({}).rows)
      run(operation::forget(
        internal::token_access::make(x.work_id, x.holder_id, x.number, 0)));
  }

  static backend::store_source source(const std::string& url) {
    enable_node_urls();
    backend::store_options options;
    options.timeout = 60s;
    return backend::store_source{url, options};
  }

  backend::outcome run(const operation& op) const {
    auto got = writer->execute({&op, 1}).at(0);
    BOOST_TEST_REQUIRE(got.ok(), got.detail);
    return got;
  }

  static fleet::wish pause_of(const std::string& subject, char filler = 'x') {
    return {.subject = subject, .reason = std::string(state_size, filler)};
  }

  token write(const fleet::wish& x) const {
    auto got = run(operation::acquire(record_id(x), "ann", 1h));
    auto tok = internal::token_access::make(record_id(x), "ann", got.number, 0);
    run(operation::checkpoint(tok, 1h, encode(x)));
    return tok;
  }

  /// `url` must reach the store through the proxy `line`.
  void check_costs(const std::string& url, const test::tcp_proxy& line) const {
    auto reader = source(url).open();
    auto cost = [&] {
      auto before = line.from_server();
      auto got = reader->list(fleet::view_query());
      auto bytes = line.from_server() - before;
      BOOST_TEST(got.detail == "");
      BOOST_TEST(
        (got.rows == source(url).open()->list(fleet::view_query()).rows));
      return bytes;
    };
    for (int i = 0; i < 50; ++i)
      write(pause_of("a/" + std::to_string(i)));
    auto tok = write(pause_of("a/"));
    // Let the records age, because very recent ones are sent again with each
    // list.
    std::this_thread::sleep_for(300ms);
    BOOST_TEST(cost() > 50 * state_size);
    BOOST_TEST(cost() < state_size);
    run(operation::checkpoint(tok, 1h, encode(pause_of("a/"))));
    BOOST_TEST(cost() < state_size);
    run(operation::checkpoint(tok, 1h, encode(pause_of("a/", 'y'))));
    BOOST_TEST(cost() < 2 * state_size);
    run(operation::release(tok, exit_mode::finished));
    BOOST_TEST(cost() < state_size);
    write(pause_of("b/"));
    BOOST_TEST(cost() < 3 * state_size);
    run(operation::forget(tok));
    cost();
  }

  void check_node(node_options options) const {
    internal::config_base<caf::id_block::leasehold> cfg;
    caf::actor_system sys{cfg};
    options.listen = "127.0.0.1:0";
    node server{sys, spawn_backend(sys, source(db.url).open()), options};
    test::tcp_proxy line{server.port()};
    check_costs("leasehold://127.0.0.1:" + std::to_string(line.port()), line);
  }

  test::any_server db;
  backend::store_ptr writer = source(db.url).open();
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(fleet_changes_suite, changes_fixture)

BOOST_AUTO_TEST_CASE(a_server_sends_only_what_has_changed) {
  test::tcp_proxy line{db.port()};
  check_costs(db.url_on(line.port()), line);
}

BOOST_AUTO_TEST_CASE(a_node_sends_only_what_has_changed) {
  check_node({});
}

BOOST_AUTO_TEST_CASE(a_group_gets_only_the_changes_that_it_may_see) {
  check_node({.rights = {"a-", {"a/"}}});
}

BOOST_AUTO_TEST_SUITE_END()
