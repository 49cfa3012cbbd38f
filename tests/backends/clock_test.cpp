// SPDX-License-Identifier: Apache-2.0
#include "leasehold/clock.hpp"

#include <boost/test/unit_test.hpp>

#include <ctime>

using namespace leasehold;

namespace {

window_time since_boot() {
  timespec ts{};
  BOOST_TEST_REQUIRE(clock_gettime(CLOCK_BOOTTIME, &ts) == 0);
  return std::chrono::seconds{ts.tv_sec} + window_time{ts.tv_nsec};
}

} // namespace

BOOST_AUTO_TEST_SUITE(clock_suite)

// contract 98
BOOST_AUTO_TEST_CASE(the_window_clock_is_that_of_the_machine_since_its_start) {
  auto& aut = internal::system_window_clock();
  auto last = window_time{0};
  for (int i = 0; i < 1000; ++i) {
    auto before = since_boot();
    auto now = aut.now();
    auto after = since_boot();
    BOOST_TEST_REQUIRE((before <= now && now <= after));
    BOOST_TEST_REQUIRE((last <= now));
    last = now;
  }
}

BOOST_AUTO_TEST_CASE(a_steady_store_clock_does_not_heed_a_step) {
  internal::machine_time now{1'700'000'000'000'000, 500, "run"};
  auto aut = internal::steady_store_clock([&] { return now; });
  BOOST_TEST(aut() == 1'700'000'000'000'000);
  now.wall_us += 3'600'000'000;
  now.running_us += 7;
  BOOST_TEST(aut() == 1'700'000'000'000'007);
}

BOOST_AUTO_TEST_CASE(the_clocks_of_the_machine_are_read_at_one_moment) {
  auto before = since_boot();
  auto now = internal::read_machine_time();
  BOOST_TEST(!now.run.empty());
  BOOST_TEST((now.running_us >= before / std::chrono::microseconds{1}));
  BOOST_TEST((now.running_us <= since_boot() / std::chrono::microseconds{1}));
  BOOST_TEST(internal::is_system_store_clock(system_store_clock()));
  BOOST_TEST(!internal::is_system_store_clock(internal::steady_store_clock()));
}

BOOST_AUTO_TEST_SUITE_END()
