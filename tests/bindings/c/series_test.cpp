// SPDX-License-Identifier: Apache-2.0
#include "fixture.hpp"

#include <array>

using namespace leasehold::test;

namespace {

/// The times of this calendar are years apart, so no test sees one come.
constexpr auto leap_days = "CRON_TZ=Asia/Tokyo 0 2 29 2 *";

struct series_fixture : c_fixture {
  series_fixture() {
    BOOST_REQUIRE(ok(acquire("probe", terms)));
    present = grant->date;
    BOOST_REQUIRE(ok(leasehold_open_series(&terms.series)));
  }

  ~series_fixture() {
    leasehold_close_series(terms.series);
  }

  /// The date that lies so many periods before the present one.
  std::string before(int periods) const {
    return std::to_string(std::stoi(present) - 4 * periods) + "-02-29";
  }

  /// Runs "night" for an earlier time, and stores a checkpoint.
  void run_earlier(int periods, int exit_mode) {
    auto due = before(periods) + "T02:00:00+09:00";
    auto named = with(&leasehold_terms::due, due.c_str());
    named.afresh = 1;
    BOOST_REQUIRE(ok(acquire("night", named)));
    BOOST_TEST(ok(leasehold_checkpoint(job, "1", 1)));
    BOOST_TEST(ok(release(exit_mode)));
  }

  /// Acquires "night", and returns the date of that run.
  std::string next_date() {
    BOOST_REQUIRE(ok(acquire("night", terms)));
    return grant->date;
  }

  bool has_sequel() const {
    int result = -1;
    BOOST_TEST(ok(leasehold_has_sequel(terms.series, &result)));
    return result != 0;
  }

  leasehold_terms terms = with(&leasehold_terms::every, leap_days);
  std::string present;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(series_suite, series_fixture)

// contract 602
BOOST_AUTO_TEST_CASE(the_date_is_in_the_zone_of_the_schedule) {
  std::int64_t due = 0;
  BOOST_TEST(ok(leasehold_due(job, &due)));
  BOOST_TEST(due % 86'400 == 17 * 3600); // in UTC, on the day before
  BOOST_TEST(present == before(0));
  BOOST_REQUIRE(ok(acquire("plain")));
  BOOST_TEST(grant->date == "");
  BOOST_REQUIRE(ok(acquire("lock", with(&leasehold_terms::lock, 1))));
  BOOST_TEST(grant->date == "");
}

// contract 599
BOOST_AUTO_TEST_CASE(a_series_finishes_a_night_that_was_cut_short) {
  run_earlier(1, LEASEHOLD_ABANDONED);
  BOOST_TEST(next_date() == before(1));
  BOOST_TEST(grant->state == "1");
  BOOST_TEST(!has_sequel());
  BOOST_TEST(ok(release()));
  BOOST_TEST(has_sequel());
  BOOST_TEST(next_date() == present);
  BOOST_TEST((!grant->state && !has_sequel()));
  BOOST_TEST(ok(release()));
  BOOST_TEST(!has_sequel());
  BOOST_TEST(gives(acquire("night", terms), LEASEHOLD_NOT_DUE));
  BOOST_TEST(!has_sequel());
}

// contract 599
BOOST_AUTO_TEST_CASE(the_time_of_the_call_follows_a_failure_of_the_earlier) {
  run_earlier(1, LEASEHOLD_ABANDONED);
  BOOST_TEST(next_date() == before(1));
  BOOST_TEST(ok(release(LEASEHOLD_ABANDONED, "it broke")));
  BOOST_TEST(has_sequel());
  BOOST_TEST(next_date() == present);
}

// contract 599
BOOST_AUTO_TEST_CASE(all_missed_times_run_until_one_fails) {
  run_earlier(3, LEASEHOLD_FINISHED);
  terms.missed = "all";
  BOOST_TEST(next_date() == before(2));
  BOOST_TEST(ok(release(LEASEHOLD_ABANDONED, "it broke")));
  BOOST_TEST(!has_sequel());
  for (int periods : {2, 1, 0}) {
    BOOST_TEST(next_date() == before(periods));
    BOOST_TEST(ok(release()));
    BOOST_TEST(has_sequel() == (periods != 0));
  }
}

// contract 600
BOOST_AUTO_TEST_CASE(a_stop_a_dry_run_and_a_loss_have_no_sequel) {
  run_earlier(2, LEASEHOLD_FINISHED);
  terms.missed = "all";
  for (int is_dry : {1, 0}) {
    terms.dry_run = is_dry;
    BOOST_TEST(next_date() == before(1));
    BOOST_TEST(ok(release(is_dry ? LEASEHOLD_FINISHED : LEASEHOLD_ABANDONED)));
    BOOST_TEST(!has_sequel());
  }
  BOOST_TEST(next_date() == before(1));
  BOOST_TEST(ok(leasehold_break(client, "night")));
  BOOST_TEST(gives(release(), LEASEHOLD_FENCED));
  BOOST_TEST(!has_sequel());
}

// contract 600
BOOST_AUTO_TEST_CASE(the_stop_of_a_job_that_finishes_cancels_its_sequel) {
  run_earlier(1, LEASEHOLD_ABANDONED);
  BOOST_TEST(next_date() == before(1));
  BOOST_TEST(ok(leasehold_stop_job(job)));
  BOOST_TEST(ok(release()));
  BOOST_TEST(has_sequel());
  BOOST_TEST(gives(acquire("night", terms), LEASEHOLD_CANCELLED));
  BOOST_TEST(!has_sequel());
}

// contract 601
BOOST_AUTO_TEST_CASE(one_job_gives_an_earlier_night_up_and_warns_once) {
  run_earlier(1, LEASEHOLD_ABANDONED);
  BOOST_REQUIRE(ok(leasehold_watch_log(&descriptors.emplace_back())));
  // These are the terms of a program that was compiled before the series.
  terms.size = offsetof(leasehold_terms, series);
  BOOST_TEST(next_date() == present);
  BOOST_TEST(!grant->state);
  BOOST_TEST(ok(release()));
  BOOST_TEST(ok(leasehold_unwatch_log()));
  int warnings = 0;
  for (std::array<char, 4097> line{};
       ::read(descriptors.back(), line.data(), line.size() - 1) > 0; line = {})
    warnings += std::string_view{line.data()}.contains("gives up") ? 1 : 0;
  BOOST_TEST(warnings == 1);
}

// contract 601
BOOST_AUTO_TEST_CASE(missed_needs_a_known_word_a_period_and_a_series) {
  auto code_for = [this](const char* missed) {
    terms.missed = missed;
    return acquire("night", terms);
  };
  for (const auto* word : {"", "any", "skip"})
    BOOST_TEST(invalid(code_for(word), "once or all"));
  terms.every = nullptr;
  BOOST_TEST(invalid(code_for("all"), "also give every"));
  terms.every = leap_days;
  BOOST_TEST(ok(leasehold_close_series(terms.series)));
  BOOST_TEST(gives(code_for("all"), LEASEHOLD_CLOSED, "the series"));
  terms.series = reinterpret_cast<leasehold_series*>(client);
  BOOST_TEST(invalid(code_for("all"), "the series"));
  terms.series = nullptr;
  BOOST_TEST(invalid(code_for("all"), "leasehold_open_series"));
  BOOST_TEST(ok(code_for("once")));
}

BOOST_AUTO_TEST_SUITE_END()
