// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/ledger.hpp"

#include <boost/test/unit_test.hpp>

#include <random>
#include <set>

namespace ledger_test {

using namespace leasehold;
using namespace leasehold::internal;

store_time night(std::int64_t number) {
  return store_time{std::chrono::days{20'000 + number}};
}

BOOST_AUTO_TEST_SUITE(ledger_suite)

// contract 523
BOOST_AUTO_TEST_CASE(a_year_of_nights_is_one_series_in_whatever_order_it_ran) {
  unit_ledger x;
  for (int i = 0; i < 365; ++i)
    x.done.insert(night(i * 7 % 365));
  BOOST_TEST(encode_ledger(x) == "token=0&done=1728000000+86400*365");
}

// contract 523
BOOST_AUTO_TEST_CASE(
  a_night_is_known_as_it_was_or_forgotten_but_never_mistaken) {
  auto has_forgotten = false;
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 random{seed};
    auto nights = 10 * seed * seed / 2;
    std::set<store_time> done;
    unit_ledger x;
    for (unsigned i = 0; i < nights; ++i) {
      auto due = night(
        random() % 4 == 0 ? static_cast<std::int64_t>(random() % (i + 1)) : i);
      x.begin(i + 1, {due, due});
      done.erase(due);
      if (random() % 4 != 0) {
        x.succeed(due, false);
        done.insert(due);
      }
      auto text = encode_ledger(x);
      BOOST_TEST_REQUIRE(text.size() <= backend::max_standing_bytes);
      x = decode_ledger(text);
    }
    for (unsigned i = 0; i < nights; ++i)
      if (x.has_forgotten(night(i)))
        has_forgotten = true;
      else
        BOOST_TEST_REQUIRE(x.done.contains(night(i)) == done.contains(night(i)),
                           "seed " << seed << ", night " << i);
    BOOST_TEST(!x.has_forgotten(night(nights - 300 * nights / (nights + 300))));
  }
  BOOST_TEST(has_forgotten);
}

BOOST_AUTO_TEST_CASE(
  damaged_nights_count_as_forgotten_and_unknown_keys_do_not) {
  BOOST_TEST(decode_ledger("done=1728000000+0*3").has_forgotten(night(1)));
  auto x = decode_ledger("later=x&done=1728000000+86400*3");
  BOOST_TEST((x.done.contains(night(2)) && !x.has_forgotten(night(-1))));
}

// contract 575
BOOST_AUTO_TEST_CASE(a_ledger_keeps_its_calendars_and_its_dropped_nights) {
  for (const auto* begun : {"0 2 * * * UTC", "day -18000"}) {
    unit_ledger x{.origin = {.due = night(4), .calendar = begun},
                  .calendar = "0 2 * * * UTC",
                  .owed = night(4),
                  .cancelled = night(3)};
    x.done.insert(night(1));
    x.dropped.insert(night(2));
    BOOST_TEST((decode_ledger(encode_ledger(x)) == x));
  }
}

// contract 575
BOOST_AUTO_TEST_CASE(a_history_tells_the_dropped_nights_that_0_7_has_erased) {
  std::vector<history_entry> entries{
    {.number = 1, .ending = run_ending::stopped, .due = night(1)},
    {.number = 2,
     .ending = run_ending::succeeded,
     .due = night(2),
     .note = {.discarded_us = to_us(night(1))}}};
  unit_ledger x{.number = 2};
  add_history(x, entries);
  BOOST_TEST(x.dropped.contains(night(1)));
  entries.push_back(
    {.number = 3, .ending = run_ending::failed, .due = night(1)});
  x = {.number = 3};
  add_history(x, entries);
  BOOST_TEST(!x.dropped.contains(night(1)));
}

// contract 527
BOOST_AUTO_TEST_CASE(a_full_history_without_a_ledger_knows_no_earlier_night) {
  std::vector<history_entry> entries;
  for (int i = 1; i <= 10; ++i) {
    entries.push_back(
      {.number = i,
       .ending = i == 5 ? run_ending::failed : run_ending::succeeded,
       .due = night(i)});
    unit_ledger x;
    add_history(x, entries);
    BOOST_TEST(x.done.contains(night(i)) == (i != 5));
    BOOST_TEST(x.has_forgotten(night(0)) == (i >= 9));
    BOOST_TEST(!x.has_forgotten(night(5)));
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace ledger_test
