// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/server_clock.hpp"

#include <boost/test/unit_test.hpp>

#include <cmath>

namespace server_clock_test {

using leasehold::internal::read_machine_time;

constexpr std::int64_t second = 1'000'000;

struct fixture {
  leasehold::internal::server_clock clock;

  /// Gives the clock a reply that took `seconds`, from a server whose clock is
  /// `ahead`. Returns how many minutes the clock is then ahead.
  long after_reply(std::optional<std::int64_t> ahead, std::int64_t seconds) {
    auto own = read_machine_time();
    clock.note(
      ahead.transform([&](auto x) { return own.wall_us + x * 60 * second; }),
      own.running_us - seconds * second);
    auto now = clock.read();
    auto off_us = now.now_us - now.running_us - own.started_us();
    return std::lround(static_cast<double>(off_us) / (60 * second));
  }
};

BOOST_FIXTURE_TEST_SUITE(server_clock_suite, fixture)

// contract 560
BOOST_AUTO_TEST_CASE(our_clock_counts_only_while_it_agrees_with_the_server) {
  BOOST_TEST(after_reply({}, 0) == 0);
  BOOST_TEST(after_reply(1260, 0) == 1260);
  BOOST_TEST(after_reply(0, 0) == 0);
  BOOST_TEST(after_reply(-10, 0) == -10);
}

BOOST_AUTO_TEST_CASE(a_slow_reply_or_one_without_a_date_changes_nothing) {
  BOOST_TEST(after_reply(-10, 0) == -10);
  BOOST_TEST(after_reply(-10, 900) == -10);
  BOOST_TEST(after_reply({}, 0) == -10);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace server_clock_test
