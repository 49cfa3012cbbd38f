// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/memory.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/member/which_member.hpp"
#include "leasehold/random.hpp"

#include <boost/test/unit_test.hpp>

namespace fleet_rules_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// Returns the first `count` due times after the start of `day` in UTC.
std::string times(const fleet::schedule& x, std::chrono::year_month_day day,
                  int count) {
  auto at = duration{std::chrono::sys_days{day}.time_since_epoch()}.count();
  std::string result;
  for (int i = 0; i < count; ++i) {
    auto before = x.latest(at);
    at = x.next(at);
    BOOST_TEST(x.latest(at) == at);
    BOOST_TEST(x.latest(at - 1) == before);
    result += (i == 0 ? "" : " ") + internal::rfc3339(at).substr(5, 11);
  }
  return result;
}

BOOST_AUTO_TEST_SUITE(fleet_rules_suite)

BOOST_AUTO_TEST_CASE(cron_fields_mean_what_they_mean_to_cron) {
  auto after_new_year = [](const char* cron) {
    return times(fleet::schedule{cron}, 2027y / 1 / 1, 3);
  };
  BOOST_TEST(after_new_year("5,20-50/30 1 * * *")
             == "01-01T01:05 01-01T01:20 01-01T01:50");
  BOOST_TEST(after_new_year("0 0 * FEB sat-sun")
             == "02-06T00:00 02-07T00:00 02-13T00:00");
  BOOST_TEST(after_new_year("0 0 13 * *; 0 0 * * 5")
             == "01-08T00:00 01-13T00:00 01-15T00:00");
  BOOST_TEST(after_new_year("0 0 29 2 *")
             == "02-29T00:00 02-29T00:00 02-29T00:00");
  BOOST_TEST(fleet::schedule{"@weekly"}.id()
             == fleet::schedule{" 0 0  * * 7"}.id());
  BOOST_TEST(fleet::schedule{"@daily"}.id()
             != fleet::schedule("@daily", "Asia/Tokyo").id());
}

// contract 589
BOOST_AUTO_TEST_CASE(only_a_stored_expression_may_restrict_both_day_fields) {
  auto refusal = [](const char* cron) {
    auto got = fleet::schedule::parse(cron);
    auto* why = std::get_if<std::string>(&got);
    return why != nullptr ? *why : "";
  };
  for (auto* cron : {"0 0 13 * 5", "0 0 */2 * 5", "0 0 1 * */2",
                     "0 0 L * MON#1", "0 0 1-31 * mon", "@daily; 0 0 1 * 1"})
    BOOST_TEST(refusal(cron).contains("TUE#1"), cron);
  BOOST_TEST(refusal("TZ=UTC 0 6 13 * 5")
               .contains("\"TZ=UTC 0 6 13 * *; TZ=UTC 0 6 * * 5\""));
  for (auto* cron : {"0 0 ? * 5", "0 0 */1 * 5", "0 0 */2 * *"})
    BOOST_TEST(refusal(cron) == "", cron);
  auto stored = [](const char* text) {
    return times(fleet::schedule::from_text(text).value(), 2027y / 1 / 1, 3);
  };
  BOOST_TEST(stored("0 0 13 * 5 UTC") == "01-08T00:00 01-13T00:00 01-15T00:00");
  BOOST_TEST(stored("0 0 */2 * 5 UTC")
             == "01-15T00:00 01-29T00:00 02-05T00:00");
}

BOOST_AUTO_TEST_CASE(the_forms_of_other_schedulers_are_understood) {
  auto after_new_year = [](const char* cron) {
    return times(fleet::schedule{cron}, 2027y / 1 / 1, 2);
  };
  BOOST_TEST(after_new_year("0 0 L * ?") == "01-31T00:00 02-28T00:00");
  BOOST_TEST(after_new_year("0 0 ? * MON#1") == "01-04T00:00 02-01T00:00");
  BOOST_TEST(after_new_year("0 0 * * 7L") == "01-31T00:00 02-28T00:00");
  BOOST_TEST(after_new_year("0 0 * April Friday") == "04-02T00:00 04-09T00:00");
  BOOST_TEST(after_new_year("TZ=Japan @daily") == "01-01T15:00 01-02T15:00");
}

BOOST_AUTO_TEST_CASE(a_schedule_is_read_back_from_its_text) {
  fleet::schedule x{"CRON_TZ=Europe/Berlin  0 2\t* * Mon "};
  BOOST_TEST(x.text() == "0 2 * * Mon Europe/Berlin");
  // This number is kept in stores, so it must never change.
  BOOST_TEST(x.id() == 1840028612745827);
  auto again = fleet::schedule::from_text(x.text());
  BOOST_TEST((again && again->id() == x.id()));
  for (auto* bad :
       {"", "UTC", "0 2 * * *", "0 2 UTC", "@daily Europe",
        "@daily ../zoneinfo/Japan", "@daily /usr/share/zoneinfo/Japan"})
    BOOST_TEST(!fleet::schedule::from_text(bad), bad);
}

BOOST_AUTO_TEST_CASE(clocks_change_after_the_last_year_in_a_zone_file) {
  BOOST_TEST(
    times(fleet::schedule{"0 2 1 1,7 *", "Europe/Berlin"}, 2040y / 1 / 1, 2)
    == "01-01T01:00 07-01T00:00");
}

// contract 334
BOOST_AUTO_TEST_CASE(
  a_change_of_clocks_neither_drops_nor_doubles_a_fixed_hour) {
  fleet::schedule nightly{"30 2 * * *", "Europe/Berlin"};
  BOOST_TEST(times(nightly, 2027y / 3 / 27, 3)
             == "03-27T01:30 03-28T01:00 03-29T00:30");
  BOOST_TEST(times(nightly, 2027y / 10 / 30, 3)
             == "10-30T00:30 10-31T00:30 11-01T01:30");
  BOOST_TEST(
    times(fleet::schedule{"*/30 2 * * *", "Europe/Berlin"}, 2027y / 10 / 31, 4)
    == "10-31T00:30 10-31T01:00 10-31T01:30 11-01T01:00");
  fleet::schedule hourly{"30 * * * *", "Europe/Berlin"};
  BOOST_TEST(times(hourly, 2027y / 3 / 28, 3)
             == "03-28T00:30 03-28T01:30 03-28T02:30");
  BOOST_TEST(times(hourly, 2027y / 10 / 31, 3)
             == "10-31T00:30 10-31T01:30 10-31T02:30");
  BOOST_TEST(times(fleet::schedule{"0 23 * * *", "America/Los_Angeles"},
                   2027y / 1 / 1, 1)
             == "01-01T07:00");
}

BOOST_AUTO_TEST_CASE(a_bad_schedule_is_explained) {
  auto says = [](const char* cron, const char* zone, const char* part) {
    auto text = std::get<std::string>(fleet::schedule::parse(cron, zone));
    BOOST_TEST(text.find(part) != text.npos, text);
  };
  says("0 2 * *", "UTC", "needs 5 fields and has 4");
  says("0 24 * * *", "UTC", "\"24\" is not a valid hour; use 0 to 23");
  says("*/0 * * * *", "UTC", "not a valid step");
  says("1, * * * *", "UTC", "not a valid minute");
  says("0 22-2 * * *", "UTC", "runs backwards");
  says("0 0 30 2 *", "UTC", "does not exist");
  says("0 0 2 * * ?", "UTC", "leave out seconds");
  says("0 0 * * mon#6", "UTC", "use 1 to 5");
  says("@every 5m", "UTC", "use rerun");
  says("@daily", "PST", "the name of a place");
  says("@daily", "tokyo", "did you mean Asia/Tokyo?");
  says("@reboot", "UTC", "use @hourly");
  says("@daily", "Europe/Berln", "did you mean Europe/Berlin?");
}

// contract 318
BOOST_AUTO_TEST_CASE(shares_follow_weights_and_limits_and_add_up) {
  auto dice = seeded_random(1);
  auto below
    = [&](unsigned n) { return static_cast<std::uint32_t>(dice->next() % n); };
  for (int round = 0; round < 2000; ++round) {
    auto units = below(100);
    std::vector<fleet::member> all(1 + below(6));
    fleet::member_list members;
    std::uint32_t capacity = 0;
    for (auto& x : all) {
      x.weight = 1 + below(4);
      x.max_held = below(2) * below(30);
      capacity += x.max_held == 0 ? units : x.max_held;
      members.push_back(&x);
    }
    auto got = fleet::divide(units, members);
    std::uint32_t sum = 0;
    for (std::size_t i = 0; i < all.size(); ++i) {
      sum += got[i].share;
      if (all[i].max_held != 0)
        BOOST_TEST(got[i].share <= all[i].max_held);
      else
        BOOST_TEST(got[i].most * all[0].weight >= got[0].least * all[i].weight);
    }
    BOOST_TEST(sum == std::min(units, capacity));
  }
}

BOOST_AUTO_TEST_CASE(records_keep_any_text_and_ignore_what_they_do_not_know) {
  fleet::wish x{fleet::wish_kind::handover, "a\nstop 1", "%0A", " x ", 1, 2};
  x.units["u\nunit v"] = {"a", 3, "b"};
  backend::row record;
  record.work_id = fleet::record_id(x);
  record.state = "colour red\n\n" + fleet::encode(x);
  BOOST_TEST((fleet::decode_wish(record) == x));
  record.state = "\xff noise\nsince -1\n";
  BOOST_TEST(!fleet::decode_wish(record).has_value());
}

BOOST_AUTO_TEST_CASE(rows_are_found_without_reading_all_between_them) {
  backend::memory_store store;
  for (int i = 10000; i < 16000; ++i) {
    auto op = backend::operation::acquire(std::to_string(i), "a", 1h);
    store.execute({&op, 1});
  }
  fleet::row_finder finder{{"15999", "0", "10999", "11000", "\xc3\xa4"}};
  std::string found;
  int lists = 0;
  for (; !finder.done(); ++lists)
    finder.take(store.list(finder.query()),
                [&](auto&, auto* row) { found += row != nullptr ? 'y' : 'n'; });
  BOOST_TEST(found == "nyyyn");
  BOOST_TEST(lists == 3);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_rules_test
