// SPDX-License-Identifier: Apache-2.0
//
// Dropped, cancelled, repeated and forgotten due times, as an operator sees and
// repairs them.
#include "support/call_world.hpp"

namespace night_repairs_test {

using namespace leasehold;
using namespace std::chrono_literals;
using internal::run_request;

struct fixture : test::call_world {
  /// The times of which `check` warns.
  std::string dropped() {
    std::string text;
    for (auto due_us : report_of("w").dropped_us)
      text += (text.empty() ? "" : ", ") + short_text(due_us);
    return text;
  }

  /// Has the night of March 1 stopped, and dropped by the next.
  void drop_first_night() {
    start_at("03-01 02:00", daily);
    stop_call();
    run_at("03-02 02:00", daily);
    BOOST_TEST(dropped() == "03-01 02:00");
  }

  static run_request by_hand(const std::string& time, bool again = false) {
    run_request result{.due = time_at(time), .afresh = true};
    result.again = again;
    return result;
  }

  bool reset() {
    return fleet::reset(admin, {"w"}, waiting).value().is_changed;
  }

  auto cancel() {
    return fleet::cancel_run(admin, {"w", "ann"}, waiting);
  }

  auto make_up(const std::string& date, bool again) {
    return fleet::trigger(admin, {.work_id = "w", .due = date, .again = again},
                          waiting);
  }

  std::string stored_ledger() {
    return data.list(internal::past_query("w")).rows.at(0).standing;
  }

  void store_ledger(const std::string& text) {
    auto got = data.execute(std::array{backend::operation::acquire(
      "w", "editor", 1min, 0, {.is_run = false})})[0];
    data.execute(std::array{backend::operation::release(
      internal::token_access::make("w", "editor", got.number, 0),
      got.previous.exit,
      {.reason = release_reason::unused, .standing = text})});
    BOOST_TEST_REQUIRE(stored_ledger() == text);
  }
};

BOOST_FIXTURE_TEST_SUITE(night_repairs_suite, fixture)

// -- the warning of a dropped night -------------------------------------------

// contract 608
BOOST_AUTO_TEST_CASE(a_dropped_night_warns_until_the_second_success) {
  drop_first_night();
  BOOST_TEST(condition() == "idle");
  run_at("03-03 02:00", daily, failed("no"));
  BOOST_TEST(dropped() == "03-01 02:00");
  run_at("03-03 03:00", daily);
  BOOST_TEST(!report_of("w").has_warning());
}

// contract 608
BOOST_AUTO_TEST_CASE(a_make_up_ends_the_warning) {
  drop_first_night();
  start_at("03-02 09:00", by_hand("03-01 02:00", true));
  BOOST_TEST(dropped() == "");
}

// contract 608
BOOST_AUTO_TEST_CASE(a_reset_ends_the_warning_and_the_night_still_needs_again) {
  drop_first_night();
  BOOST_TEST(reset());
  BOOST_TEST(dropped() == "");
  BOOST_TEST(!reset());
  BOOST_TEST(run_at("03-02 09:00", by_hand("03-01 02:00"))
             == "invalid_argument");
}

// contract 608
BOOST_AUTO_TEST_CASE(each_night_that_has_crashed_or_was_stopped_is_named) {
  const run_request patient{.every = nightly, .late_after = 30h};
  start_at("03-01 02:00", patient);
  crash_call();
  start_at("03-02 02:00", patient);
  stop_call();
  start_at("03-03 02:00", patient);
  BOOST_TEST(dropped() == "03-01 02:00, 03-02 02:00");
  end_run();
  // Neither a make-up nor a repeat is the second success.
  run_at("03-03 09:00", by_hand("03-01 02:00", true));
  run_at("03-03 10:00", by_hand("03-03 02:00", true));
  BOOST_TEST(dropped() == "03-02 02:00");
}

// contract 608
BOOST_AUTO_TEST_CASE(a_holder_that_dies_as_it_drops_a_night_leaves_a_warning) {
  start_at("03-01 02:00", daily);
  stop_call();
  auto has_cleared = false;
  refuse(ec::unavailable, ec::none, [&](const backend::operation& op) {
    return std::exchange(
      has_cleared, has_cleared || op.kind == backend::op_kind::checkpoint);
  });
  start_at("03-02 02:00", daily);
  advance(2min);
  script->filter = nullptr;
  run_at("03-02 03:00", daily);
  BOOST_TEST(dropped() == "03-01 02:00");
}

// contract 608
BOOST_AUTO_TEST_CASE(a_failure_a_cancel_and_a_discard_need_no_warning) {
  run_at("03-01 02:00", daily, failed("no", "half"));
  run_at("03-02 02:00", daily);
  BOOST_TEST(dropped() == "");
  start_at("03-03 02:00", daily);
  BOOST_TEST(cancel().value().is_changed);
  run_at("03-04 02:00", daily);
  BOOST_TEST(dropped() == "");
  start_at("03-05 02:00", daily);
  stop_call();
  auto discarding = by_hand("02-20 02:00");
  discarding.discard = true;
  BOOST_TEST(run_at("03-05 09:00", discarding) == "02-20 02:00");
  BOOST_TEST(dropped() == "");
}

// contract 608, 611
BOOST_AUTO_TEST_CASE(a_pool_warns_too_and_makes_the_night_up_with_again) {
  next.fleet.missed = fleet::missed_mode::skip;
  join_on("03-01");
  leave_pool();
  go_to("03-02 02:00:10");
  join_all("a");
  end_run();
  BOOST_TEST(dropped() == "03-01 02:00");
  auto refused = make_up("2027-03-01", false);
  BOOST_TEST(refused.matches(ec::invalid_argument));
  BOOST_TEST(refused.why().detail.contains("trigger --again"));
  BOOST_TEST(short_text(make_up("2027-03-01", true).value().note.due_us)
             == "03-01 02:00");
  BOOST_TEST(dropped() == "");
}

// -- trigger with again -------------------------------------------------------

// contract 611
BOOST_AUTO_TEST_CASE(a_trigger_with_again_waits_for_a_new_run) {
  join_on("03-01");
  end_run();
  BOOST_TEST(make_up("2027-03-01", false).matches(ec::not_due));
  BOOST_TEST(make_up("", true).matches(ec::invalid_argument));
  auto got = fleet::trigger(
    admin, {.work_id = "w", .wait = true, .due = "2027-03-01", .again = true},
    [this](duration time) {
      advance(time);
      if (!active(pools.at("a")).empty())
        tell("w", failed("no"));
      return true;
    });
  BOOST_TEST(to_string(got.value().ending) == "failed");
  BOOST_TEST(short_text(got.value().note.due_us) == "03-01 02:00");
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(starts == 2);
}

// -- cancel without a pool ----------------------------------------------------

// contract 610
BOOST_AUTO_TEST_CASE(a_cancel_stops_a_call_and_its_night_is_not_expected) {
  run_at("03-01 02:00", daily);
  start_at("03-02 02:00", daily);
  auto got = cancel().value();
  BOOST_TEST((got.is_changed && got.holder_id == "cron-2"));
  BOOST_TEST(short_text(got.due_us) == "03-02 02:00");
  BOOST_TEST(!cancel().value().is_changed);
  BOOST_TEST(run_at("03-02 02:01", daily) == "not_due");
  BOOST_TEST(condition_at("03-03 04:00") == "idle");
  BOOST_TEST(condition_at("03-03 05:00") == "late");
  BOOST_TEST(run_at("03-03 02:00", daily) == "03-03 02:00");
  BOOST_TEST(!cancel().value().is_changed);
}

// contract 610
BOOST_AUTO_TEST_CASE(a_cancel_frees_the_times_that_a_failure_holds_back) {
  run_at("03-01 02:00", each_night, failed("no", "half"));
  BOOST_TEST(!report_of("w").holds_back_times);
  BOOST_TEST(run_at("03-03 02:00", each_night, failed("no", "half"))
             == "03-01 02:00");
  BOOST_TEST(report_of("w").holds_back_times);
  // A reset leaves the time open.
  BOOST_TEST(reset());
  BOOST_TEST(short_text(cancel().value().due_us) == "03-01 02:00");
  BOOST_TEST(run_at("03-03 03:00", each_night) == "03-02 02:00");
  BOOST_TEST(run_at("03-03 03:01", each_night) == "03-03 02:00");
  BOOST_TEST((condition() == "idle" && dropped().empty()));
}

// contract 610
BOOST_AUTO_TEST_CASE(a_call_without_a_calendar_is_not_cancelled) {
  start_at("03-01 02:00", by_hand("03-01 02:00"));
  BOOST_TEST(cancel().matches(ec::invalid_argument));
}

// -- reset of a ledger --------------------------------------------------------

// contract 612
BOOST_AUTO_TEST_CASE(a_reset_rebuilds_a_damaged_ledger) {
  for (int day = 10; day < 25; ++day)
    if (day != 22)
      run_at("03-" + std::to_string(day) + " 02:00", daily);
  store_ledger(stored_ledger().insert(stored_ledger().find("done=") + 5, "x"));
  BOOST_TEST(report_of("w").has_damaged_times);
  BOOST_TEST(run_at("03-25 02:00", daily) == "invalid_argument");
  BOOST_TEST(refusal.contains("leasehold reset"));
  BOOST_TEST(reset());
  BOOST_TEST(!report_of("w").has_warning());
  BOOST_TEST(run_at("03-25 03:00", daily) == "03-25 02:00");
  BOOST_TEST(run_at("03-25 04:00", by_hand("03-21 02:00")) == "not_due");
  BOOST_TEST(run_at("03-25 05:00", by_hand("03-22 02:00")) == "03-22 02:00");
  BOOST_TEST(run_at("03-25 06:00", by_hand("03-11 02:00"))
             == "invalid_argument");
  BOOST_TEST(refusal.contains("--again"));
}

// contract 612
BOOST_AUTO_TEST_CASE(a_history_full_of_make_ups_opens_no_later_night) {
  run_at("03-25 02:00", by_hand("03-25 02:00"));
  for (int day = 10; day < 22; ++day)
    run_at("03-25 " + std::to_string(day) + ":00",
           by_hand("03-" + std::to_string(day) + " 02:00"));
  store_ledger(stored_ledger() + "x");
  BOOST_TEST(reset());
  BOOST_TEST(run_at("03-25 23:00", by_hand("03-25 02:00"))
             == "invalid_argument");
  BOOST_TEST(run_at("03-26 02:00", by_hand("03-26 02:00")) == "03-26 02:00");
}

// contract 613
BOOST_AUTO_TEST_CASE(a_reset_forgets_the_times_of_a_clock_that_was_ahead) {
  const run_request hourly{.every = "CRON_TZ=UTC 0 * * * *"};
  run_at("03-01 02:00", hourly);
  run_at("03-01 05:00", hourly);
  run_at("03-01 06:00", hourly, failed("no", "half"));
  run_at("03-01 07:00", hourly, failed("no"));
  BOOST_TEST(cancel().value().is_changed);
  go_to("03-01 02:30");
  BOOST_TEST(reset());
  auto ledger = internal::decode_ledger(stored_ledger());
  BOOST_TEST((!ledger.owed && !ledger.cancelled && ledger.dropped.all.empty()));
  BOOST_TEST(!reset());
  BOOST_TEST(run_at("03-01 02:31", hourly) == "not_due");
  for (const auto* time : {"03-01 05:00", "03-01 06:00", "03-01 07:00"})
    BOOST_TEST(run_at(time, hourly) == time);
}

// contract 613
BOOST_AUTO_TEST_CASE(a_reset_keeps_a_date_that_has_begun_in_its_zone) {
  go_to("03-01 17:00");
  auto spec = internal::resolve(daily, present()).value();
  std::get<internal::when::each_period>(spec.when).times
    = internal::calendar::of_dates(9h);
  spec.call_at(present());
  BOOST_TEST(start(spec) == "03-02 00:00");
  end_run();
  BOOST_TEST(!reset());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace night_repairs_test
