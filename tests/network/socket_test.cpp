// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/socket.hpp"

#include <boost/test/unit_test.hpp>
#include <poll.h>

using namespace leasehold::internal;
using namespace std::chrono_literals;

namespace {

socket_deadline deadline_in(std::chrono::milliseconds time) {
  return socket_deadline::clock::now() + time;
}

/// A port of the loopback interface, bound but not yet listening.
struct bound_port {
  socket_address address = resolve_host("127.0.0.1", 0).addresses.at(0);
  descriptor fd = address.open();

  bound_port() {
    BOOST_REQUIRE(::bind(fd.get(), address.get(), address.size) == 0);
    BOOST_REQUIRE(::getsockname(fd.get(), address.get(), &address.size) == 0);
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(socket_suite)

BOOST_AUTO_TEST_CASE(an_address_splits_at_the_colon_outside_of_brackets) {
  auto parts = [](std::string_view text) {
    auto x = split_address(text);
    return x.bare_host() + '|' + std::string{x.port.value_or("none")};
  };
  BOOST_TEST(parts("db:5432") == "db|5432");
  BOOST_TEST(parts("db") == "db|none");
  BOOST_TEST(parts("db:") == "db|");
  BOOST_TEST(parts("[::1]:80") == "::1|80");
  BOOST_TEST(parts("[::1]") == "::1|none");
  BOOST_TEST(parts("") == "|none");
  for (auto* text : {"a", "a:", "a:65536", "a:-1", "a:80x", "a: 80"})
    BOOST_TEST(!split_address(text).port_number(), text);
  BOOST_TEST(url_host("::1") == "[::1]");
}

BOOST_AUTO_TEST_CASE(a_malformed_percent_escape_is_not_decoded) {
  BOOST_TEST(percent_decode("a%2Fb%2f%2541") == "a/b/%41");
  BOOST_TEST(percent_decode("%-1%zz%4") == "%-1%zz%4");
  BOOST_TEST(percent_encode("a/b c", "/") == "a/b%20c");
}

BOOST_FIXTURE_TEST_CASE(a_failed_connect_gives_its_reason, bound_port) {
  auto link = connect_to(address, deadline_in(60s));
  auto error = errno;
  BOOST_TEST(!link);
  BOOST_TEST(error == ECONNREFUSED);
}

BOOST_FIXTURE_TEST_CASE(a_wait_ends_at_its_deadline_or_its_stop, bound_port) {
  BOOST_REQUIRE(::listen(fd.get(), 1) == 0);
  auto link = connect_to(address, deadline_in(60s));
  BOOST_REQUIRE(link);
  // The listener is readable, since a connection waits to be accepted.
  BOOST_TEST(
    (wait_for_socket(link.get(), POLLIN, socket_deadline::max(), fd.get())
     == readiness::stopped));
  auto is_sent
    = send_all(link.get(), std::string(32 << 20, 'x'), deadline_in(1ms));
  auto error = errno;
  BOOST_TEST(!is_sent);
  BOOST_TEST(error == ETIMEDOUT);
}

BOOST_AUTO_TEST_SUITE_END()
