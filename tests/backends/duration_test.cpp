// SPDX-License-Identifier: Apache-2.0
#include "leasehold/duration.hpp"

#include <boost/test/unit_test.hpp>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

void check_text(std::string_view text, std::optional<duration> want) {
  BOOST_TEST_CONTEXT("duration " << text) {
    auto got = internal::parse_duration(text);
    BOOST_TEST(got.has_value() == want.has_value());
    if (got && want)
      BOOST_TEST(got->count() == want->count());
  }
}

} // namespace

BOOST_AUTO_TEST_SUITE(duration_suite)

BOOST_AUTO_TEST_CASE(reads_units_and_their_combinations) {
  check_text("250ms", 250ms);
  check_text("30s", 30s);
  check_text("1m30s", 90s);
  check_text("1h30m", 90min);
  check_text("1.5s", 1500ms);
  check_text("1d", 24h);
  check_text("100us", 100us);
  check_text("0", 0s);
  check_text("0s", 0s);
}

BOOST_AUTO_TEST_CASE(reads_units_that_are_written_out) {
  for (auto text : {"5min", "5 min", "5 Minutes", "300 sec", "4m 60s",
                    "4 minutes 60 seconds"})
    check_text(text, 5min);
  check_text("1 hour", 1h);
  check_text("2 days", 48h);
  check_text("5M", std::nullopt);
  check_text("5  min", std::nullopt);
  check_text("5 ", std::nullopt);
}

BOOST_AUTO_TEST_CASE(refuses_whatever_could_be_misread) {
  for (auto text : {"30",
                    "",
                    " 5s",
                    "5s ",
                    "-5s",
                    "+5s",
                    "5S",
                    "1e3s",
                    "inf",
                    "s",
                    "1m1h",
                    "1s1s",
                    "1.s",
                    ".5s",
                    "1ms2",
                    "999999999999h",
                    "101y",
                    "1,5s",
                    "99999999999999999999s",
                    "0.1us"})
    check_text(text, std::nullopt);
}

BOOST_AUTO_TEST_CASE(accepts_exactly_up_to_a_hundred_years) {
  check_text("36500d", internal::max_duration);
  check_text("36500d1us", std::nullopt);
}

BOOST_AUTO_TEST_CASE(formats_what_it_reads) {
  for (auto x : {duration{1}, duration{250ms}, duration{90min},
                 duration{1500ms}, duration{0}, internal::max_duration}) {
    auto text = internal::format_duration(x);
    check_text(text, x);
  }
  BOOST_TEST(internal::format_duration(90s) == "1m30s");
}

BOOST_AUTO_TEST_CASE(approximates_for_people) {
  BOOST_TEST(internal::approximate(20ms) == "20ms");
  BOOST_TEST(internal::approximate(4230ms) == "4.2s");
  BOOST_TEST(internal::approximate(63min + 7s) == "1h3m");
  BOOST_TEST(internal::approximate(-8200ms) == "-8.2s");
  BOOST_TEST(internal::approximate(42s) == "42s");
}

BOOST_AUTO_TEST_CASE(reads_sizes) {
  BOOST_TEST(internal::parse_size("4096").value() == 4096u);
  BOOST_TEST(internal::parse_size("16MiB").value() == 16u * 1024 * 1024);
  BOOST_TEST(internal::parse_size("1kB").value() == 1000u);
  BOOST_TEST(!internal::parse_size("1 MiB").has_value());
  BOOST_TEST(!internal::parse_size("-1").has_value());
  BOOST_TEST(!internal::parse_size("99999999999GiB").has_value());
  BOOST_TEST(!internal::parse_size("").has_value());
}

BOOST_AUTO_TEST_CASE(prints_times_in_utc) {
  BOOST_TEST(internal::rfc3339(0) == "1970-01-01T00:00:00.000Z");
  BOOST_TEST(internal::rfc3339(2147483647'123456)
             == "2038-01-19T03:14:07.123Z");
  BOOST_TEST(internal::rfc3339(951782400'009000) == "2000-02-29T00:00:00.009Z");
  BOOST_TEST(internal::rfc3339(253402300799'999999)
             == "9999-12-31T23:59:59.999Z");
  BOOST_TEST(internal::rfc3339(253402300800'000000)
             == "10000-01-01T00:00:00.000Z");
  BOOST_TEST(internal::rfc3339(-1) == "1969-12-31T23:59:59.999Z");
}

BOOST_AUTO_TEST_SUITE_END()
