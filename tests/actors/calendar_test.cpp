// SPDX-License-Identifier: Apache-2.0
//
// Which due times a call with `every` and a pool run for.
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/same_period.hpp"
#include "leasehold/unit/plan_call.hpp"

#include "support/failure_world.hpp"

namespace calendar_test {

using namespace leasehold;
using namespace std::chrono_literals;
using internal::calendar;
using internal::run_request;
using internal::store_time;

constexpr auto all = fleet::missed_mode::all;
constexpr auto* nightly = "CRON_TZ=UTC 0 2 * * *";

/// Reads a time of 2027 in UTC, such as "03-01 02:00".
store_time time_at(const std::string& text) {
  return internal::to_time(internal::parse_due("2027-" + text + 'Z').value());
}

std::string short_text(std::int64_t time_us) {
  return internal::due_text(time_us).substr(5, 11).replace(5, 1, " ");
}

/// How a run ends. All but `ok` and `bare_stop` leave a checkpoint.
enum class end : std::uint8_t { ok, fail, stop, bare_stop, crash };

struct fixture : test::failure_world {
  fixture() {
    next.afresh = true;
    next.fleet.poll = 10s;
    next.timing.finish = 1ms;
  }

  store_time present() {
    return internal::to_time(data.list({}).now_us);
  }

  void go_to(const std::string& time) {
    store_skew += time_at(time) - present();
  }

  /// The due time of the last run, and a + if it has found a checkpoint.
  std::string last_run() {
    const auto& job = jobs.at("w");
    return short_text(job.info.due_us) + (job.found.state ? "+" : "");
  }

  /// Makes one attempt of a call. Returns nothing if its holder crashes.
  std::optional<run_report> attempt(const internal::run_spec& spec, end how) {
    auto report = std::make_shared<std::optional<run_report>>();
    auto lease = node("cron-" + std::to_string(++calls));
    runner_options options;
    options.lease = lease;
    options.work = puppets();
    options.policy.on_old_state = [this](auto& text) { warnings += text; };
    options.policy.repeat = [report](auto&, auto& got, bool) {
      *report = got;
      return std::nullopt;
    };
    auto runner = track(internal::spawn_runner_impl(sys, std::move(options)));
    auto before = starts;
    post_anon(runner, internal::run_once{
                        "w", std::make_shared<internal::run_spec>(spec)});
    advance(100ms);
    if (starts == before)
      return *report;
    if (how == end::stop || how == end::crash)
      ask<confirmation>(lease, checkpoint_request{jobs.at("w").tok, "half"});
    if (how == end::crash) {
      refuse(ec::unavailable, ec::none, [](auto&) { return true; });
      caf::anon_send_exit(lease, caf::exit_reason::kill);
      advance(1min);
      script->filter = nullptr;
      return std::nullopt;
    }
    on_stop = [](test::puppet* me) { me->end(succeeded()); };
    if (how == end::ok || how == end::fail)
      tell("w", how == end::ok ? succeeded() : failed("no", "half"));
    else
      post_anon(runner, stop_runs{});
    advance(100ms);
    return *report;
  }

  /// Makes a call that was due at `called`, whose runs end as `ends` says and
  /// otherwise succeed. Returns the runs, and then the call's error if it has
  /// one.
  std::string call_late(store_time called, const run_request& request,
                        std::vector<end> ends = {}) {
    warnings.clear();
    auto spec = internal::resolve(request, called).value();
    internal::run_series series;
    std::string text;
    for (std::size_t i = 0; i < 20; ++i) {
      auto before = starts;
      auto got = attempt(spec, i < ends.size() ? ends[i] : end::ok);
      if (starts != before)
        text += (text.empty() ? "" : ", ") + last_run();
      if (!got)
        return text;
      if (!series.add(*got))
        break;
    }
    auto result = series.take_result();
    detail = result.detail;
    if (result.code == ec::none)
      return text;
    return text + (text.empty() ? "" : ": ") + to_string(result.code);
  }

  std::string call_at(const std::string& time, const run_request& request,
                      std::vector<end> ends = {}) {
    go_to(time);
    return call_late(present(), request, std::move(ends));
  }

  /// Lets a member run for a minute at `time`, and returns its runs.
  std::string pool_at(const std::string& time, const std::string& cron,
                      std::vector<end> ends = {}) {
    go_to(time);
    next.fleet.schedule.emplace(cron, "UTC");
    auto seen_starts = starts;
    join("a");
    std::string text;
    std::size_t count = 0;
    for (int second = 0; second < 60; ++second, advance(1s)) {
      if (std::exchange(seen_starts, starts) == starts)
        continue;
      text += (text.empty() ? "" : ", ") + last_run();
      auto fails = count < ends.size() && ends[count++] == end::fail;
      tell("w", fails ? failed("no", "half") : succeeded());
    }
    leave("a");
    advance(1s);
    return text;
  }

  /// Plans a call while this machine's clock shows `own_time`.
  internal::next_run plan_of(const internal::run_spec& spec,
                             store_time own_time) {
    auto record = data.list(internal::past_query("w")).rows.at(0);
    return plan_run(spec, facts_of_call(spec, record, {}, present(), own_time));
  }

  run_note last_note() {
    return report_of("w").runs.at(0).note;
  }

  const run_request daily{.every = nightly};
  const run_request each_night{.every = nightly, .missed = all};
  int calls = 0;
  std::string warnings;
  std::string detail;
};

BOOST_FIXTURE_TEST_SUITE(calendar_suite, fixture)

// -- a night that was cut -----------------------------------------------------

// contract 573
BOOST_AUTO_TEST_CASE(a_prompt_start_finishes_the_night_that_was_cut) {
  BOOST_TEST(call_at("03-02 01:58", daily, {end::stop})
             == "03-01 02:00: cancelled");
  BOOST_TEST(call_at("03-02 02:02", daily) == "03-01 02:00+, 03-02 02:00");
  BOOST_TEST(warnings.empty());
  BOOST_TEST(call_at("03-04 01:58", daily, {end::crash}) == "03-03 02:00");
  BOOST_TEST(call_at("03-04 02:02", daily) == "03-03 02:00+, 03-04 02:00");
  BOOST_TEST(call_at("03-04 02:03", daily) == "not_due");
}

// contract 573
BOOST_AUTO_TEST_CASE(a_call_fails_if_the_earlier_night_does_and_runs_its_own) {
  call_at("03-02 01:58", daily, {end::stop});
  BOOST_TEST(call_at("03-02 02:02", daily, {end::fail})
             == "03-01 02:00+, 03-02 02:00: work_failed");
  BOOST_TEST(call_at("03-02 02:03", daily) == "not_due");
}

// contract 573
BOOST_AUTO_TEST_CASE(a_stop_of_the_earlier_night_ends_the_call) {
  call_at("03-02 01:58", daily, {end::stop});
  BOOST_TEST(call_at("03-02 02:02", daily, {end::stop})
             == "03-01 02:00+: cancelled");
  BOOST_TEST(call_at("03-02 02:06", daily) == "03-01 02:00+, 03-02 02:00");
}

// contract 573
BOOST_AUTO_TEST_CASE(a_runner_makes_the_runs_of_run_work_itself) {
  // It takes the time of this machine.
  store_skew += internal::to_time(system_store_clock()()) - present();
  auto runner = runner_of("a");
  call<run_result>(
    runner,
    run_work{.work_id = "w", .due_us = internal::to_us(present() - 72h)});
  auto earlier = jobs.at("w").info.due_us;
  post_anon(runner, stop_runs{});
  advance(1s);
  auto got = call<run_result>(runner, run_work{.work_id = "w", .every = "day"});
  BOOST_TEST(jobs.at("w").info.due_us == earlier);
  tell("w", failed("no"));
  BOOST_TEST(jobs.at("w").info.due_us > earlier);
  BOOST_TEST(!got->ended);
  tell("w", succeeded());
  BOOST_TEST(code_of(got->failed) == ec::work_failed);
}

// contract 574
BOOST_AUTO_TEST_CASE(any_other_unfinished_night_is_given_up_aloud) {
  struct row {
    end how;
    const char* restart;
    const char* cannot_repeat;
  };

  int day = 10;
  for (auto [how, restart, cannot_repeat] : {row{end::stop, " 02:04", ""},
                                             {end::fail, " 02:01", ""},
                                             {end::bare_stop, " 02:01", ""},
                                             {end::stop, " 02:01", "no"}}) {
    auto night = "03-" + std::to_string(day);
    auto after = "03-" + std::to_string(day + 1);
    day += 2;
    BOOST_TEST_INFO_SCOPE(night);
    call_at(after + " 01:58", daily, {how});
    BOOST_TEST(call_at(after + restart,
                       {.every = nightly, .cannot_repeat = cannot_repeat})
               == after + " 02:00");
    BOOST_TEST((warnings.contains("gives up") && warnings.contains(night)));
    BOOST_TEST(short_text(last_note().given_up_us) == night + " 02:00");
  }
}

// contract 574
BOOST_AUTO_TEST_CASE(without_afresh_a_night_that_is_given_up_leaves_its_state) {
  const run_request export_job{.every = nightly, .afresh = false};
  call_at("03-01 03:00", export_job, {end::fail});
  BOOST_TEST(call_at("03-02 03:00", export_job) == "03-02 02:00+");
  BOOST_TEST(warnings.contains("gives up the unfinished run for 2027-03-01"));
}

// contract 575
BOOST_AUTO_TEST_CASE(a_night_whose_checkpoint_was_dropped_needs_again) {
  call_at("03-01 03:00", daily, {end::stop});
  call_at("03-02 03:00", daily);
  // Its line leaves the history.
  for (int day = 10; day < 25; ++day)
    call_at("03-" + std::to_string(day) + " 03:00", daily);
  BOOST_TEST(call_late(time_at("03-01 04:00"), daily) == "invalid_argument");
  BOOST_TEST(detail.contains("--again"));
  run_request by_hand{.due = time_at("03-01 02:00"), .afresh = true};
  BOOST_TEST(call_late(present(), by_hand) == "invalid_argument");
  by_hand.again = true;
  BOOST_TEST(call_late(present(), by_hand, {end::fail})
             == "03-01 02:00: work_failed");
  by_hand.again = false;
  BOOST_TEST(call_late(present(), by_hand) == "03-01 02:00+");
}

// contract 575
BOOST_AUTO_TEST_CASE(a_crash_right_after_the_clearing_leaves_it_dropped) {
  call_at("03-01 03:00", daily, {end::fail});
  go_to("03-02 03:00");
  auto has_cleared = false;
  refuse(ec::unavailable, ec::none, [&](const backend::operation& op) {
    return std::exchange(
      has_cleared, has_cleared || op.kind == backend::op_kind::checkpoint);
  });
  BOOST_TEST(call_late(present(), daily).empty());
  advance(2min);
  script->filter = nullptr;
  BOOST_TEST(has_cleared);
  BOOST_TEST(call_late(time_at("03-01 04:00"), daily) == "invalid_argument");
}

// -- times that nobody ran ----------------------------------------------------

// contract 576
BOOST_AUTO_TEST_CASE(times_that_nobody_ran_get_a_line) {
  call_at("03-01 03:00", daily);
  BOOST_TEST(call_at("03-04 03:00", daily) == "03-04 02:00");
  BOOST_TEST(last_note().skipped == 2u);
  BOOST_TEST(short_text(last_note().skipped_us) == "03-02 02:00");
  // A standby keeps the time of its call.
  BOOST_TEST(call_late(time_at("03-03 03:00"), daily) == "03-03 02:00");
  BOOST_TEST(call_at("03-05 03:00", each_night) == "03-05 02:00");
  BOOST_TEST(last_note().skipped == 0u);
}

// contract 577
BOOST_AUTO_TEST_CASE(all_runs_each_time_in_order_and_stops_at_a_failure) {
  BOOST_TEST(call_at("03-01 03:00", each_night) == "03-01 02:00");
  BOOST_TEST(
    call_at("03-04 12:00", {.due = time_at("03-04 02:00"), .afresh = true})
    == "03-04 02:00");
  BOOST_TEST(call_at("03-05 03:00", each_night, {end::ok, end::fail})
             == "03-02 02:00, 03-03 02:00: work_failed");
  BOOST_TEST(call_at("03-06 03:00", each_night)
             == "03-03 02:00+, 03-05 02:00, 03-06 02:00");
  BOOST_TEST(call_at("03-06 04:00", each_night) == "not_due");
}

// contract 577
BOOST_AUTO_TEST_CASE(all_is_refused_where_it_cannot_be_kept) {
  for (const auto& request :
       {run_request{.missed = all},
        {.every = nightly, .missed = fleet::missed_mode::skip},
        {.every = nightly, .missed = all, .cannot_repeat = "no"}})
    BOOST_TEST(!internal::resolve(request, present()).has_value());
}

// contract 577
BOOST_AUTO_TEST_CASE(a_pool_with_all_holds_later_times_until_it_gives_up) {
  next.fleet.missed = all;
  next.timing.backoff = 1s;
  next.failures.attempts = 3;
  constexpr auto* cron = "0 2 * * *";
  BOOST_TEST(pool_at("03-01 01:59:30", cron) == "03-01 02:00");
  BOOST_TEST(pool_at("03-03 12:00", cron, {end::fail, end::fail})
             == "03-02 02:00, 03-02 02:00+, 03-02 02:00+, 03-03 02:00");
  BOOST_TEST(pool_at("03-05 12:00", cron, {end::fail, end::fail, end::fail})
             == "03-04 02:00, 03-04 02:00+, 03-04 02:00+, 03-05 02:00");
}

// contract 577
BOOST_AUTO_TEST_CASE(a_deadline_bounds_all) {
  next.fleet.missed = all;
  next.fleet.deadline = 48h;
  pool_at("03-01 01:59:30", "0 2 * * *");
  BOOST_TEST(pool_at("03-06 12:00", "0 2 * * *") == "03-05 02:00, 03-06 02:00");
  BOOST_TEST(report_of("w").runs.at(1).note.skipped == 3u);
}

// -- changes ------------------------------------------------------------------

// contract 578
BOOST_AUTO_TEST_CASE(a_period_is_the_longest_that_both_calendars_fit) {
  const std::array<const char*, 4> cases[] = {
    {"TZ=UTC 0 5 1 * *", "05-01 05:00", "TZ=UTC 0 5 20 * *", "06-20 05:00"},
    {"TZ=UTC 0 5 1 * *", "05-01 05:00", "TZ=America/Denver 0 5 1 * *",
     "06-01 11:00"},
    {"TZ=UTC 0 5 * * mon", "05-03 05:00", "TZ=UTC 0 5 * * sun", "05-16 05:00"},
    {"TZ=UTC 0 5 * * mon", "05-03 05:00", "TZ=UTC 0 9 * * *", "05-04 09:00"},
    {"TZ=Asia/Tokyo 0 2 * * *", "05-02 17:00", "TZ=UTC 0 23 * * *",
     "05-04 23:00"},
    {"TZ=UTC 0 2 * * *", "05-03 02:00", "TZ=UTC 30 * * * *", "05-03 03:30"},
    {"TZ=UTC 0 2 * * *", "05-03 02:00", "TZ=UTC */5 * * * *", "05-03 02:05"}};
  for (auto [before, due, after, expected] : cases) {
    auto other = calendar::parse(after, present()).value();
    const internal::same_period period{
      calendar::parse(before, present()).value(), time_at(due), other};
    BOOST_TEST(short_text(internal::to_us(period.first_after())) == expected,
               before << " to " << after);
  }
}

// contract 578
BOOST_AUTO_TEST_CASE(a_month_stays_done_when_its_zone_changes) {
  const run_request in_utc{.every = "CRON_TZ=UTC 0 5 1 * *"};
  const run_request in_denver{.every = "CRON_TZ=America/Denver 0 5 1 * *"};
  call_at("05-01 05:01", in_utc);
  BOOST_TEST(call_at("05-17 16:00", in_denver) == "not_due");
  BOOST_TEST(call_at("06-01 11:00", in_denver) == "06-01 11:00");
  BOOST_TEST(jobs.at("w").info.date == "2027-06-01");
  BOOST_TEST(call_at("06-02 11:00", in_utc) == "not_due");
  // A standby has waited since May.
  auto spec = internal::resolve(in_denver, time_at("05-17 16:00")).value();
  BOOST_TEST(plan_of(spec, present()).refusal.code == ec::not_due);
}

// contract 578
BOOST_AUTO_TEST_CASE(a_new_expression_resumes_the_night_of_the_old_one) {
  call_at("03-01 03:00", daily);
  call_at("03-02 03:00", daily, {end::fail});
  const run_request later{.every = "CRON_TZ=UTC 0 4 * * *"};
  BOOST_TEST(call_at("03-02 05:00", later) == "03-02 02:00+");
  BOOST_TEST(call_at("03-02 06:00", later) == "not_due");
  BOOST_TEST(call_at("03-03 05:00", later) == "03-03 04:00");
  BOOST_TEST(last_note().skipped == 0u);
}

// contract 578
BOOST_AUTO_TEST_CASE(a_date_is_not_taken_for_the_evening_before) {
  // This time is midnight in UTC.
  call_at("01-20 00:30", {.every = "CRON_TZ=America/New_York 0 19 * * *"});
  BOOST_TEST(jobs.at("w").info.date == "2027-01-19");
  auto spec = internal::resolve(daily, present()).value();
  std::get<internal::when::each_period>(spec.when).times
    = calendar::of_dates(-5h);
  for (auto [time, code] : {std::pair{"01-20 01:00", ec::not_due},
                            {"01-20 12:00", ec::none},
                            {"01-20 13:00", ec::not_due}}) {
    go_to(time);
    spec.call_at(present());
    BOOST_TEST(attempt(spec, end::ok).value().code == code, time);
  }
  BOOST_TEST(jobs.at("w").info.date == "2027-01-20");
}

// contract 578
BOOST_AUTO_TEST_CASE(a_pool_does_not_repeat_a_date_at_its_new_hour) {
  BOOST_TEST(pool_at("03-01 01:59:30", "0 2 * * *") == "03-01 02:00");
  BOOST_TEST(pool_at("03-01 03:59:30", "0 4 * * *") == "");
  go_to("03-01 12:00");
  BOOST_TEST(condition() == "idle");
  BOOST_TEST(pool_at("03-02 03:59:30", "0 4 * * *") == "03-02 04:00");
}

// contract 578
BOOST_AUTO_TEST_CASE(a_month_of_version_0_7_stays_done_when_its_day_changes) {
  // Neither it nor a named time stores an expression.
  call_at("05-01 00:01", {.due = time_at("05-01 00:00"), .afresh = true});
  BOOST_TEST(call_at("05-05 00:01", {.every = "TZ=UTC 0 0 5 * *"})
             == "not_due");
}

// contract 577, 578
BOOST_AUTO_TEST_CASE(a_backlog_outlasts_a_make_up_and_a_new_expression) {
  call_at("03-01 03:00", each_night);
  call_at("03-02 03:00", each_night, {end::bare_stop});
  call_at("03-04 12:00", {.due = time_at("03-04 02:00"), .afresh = true});
  BOOST_TEST(
    call_at("03-05 05:00", {.every = "TZ=UTC 0 4 * * *", .missed = all})
    == "03-02 02:00, 03-03 04:00, 03-05 04:00");
}

// contract 576, 578
BOOST_AUTO_TEST_CASE(a_pool_knows_a_make_up_under_its_earlier_expression) {
  pool_at("03-01 01:59:30", "0 2 * * *");
  call_at("03-03 03:00", {.due = time_at("03-03 02:00"), .afresh = true});
  BOOST_TEST(pool_at("03-03 03:59:30", "0 4 * * *") == "");
  BOOST_TEST(short_text(last_note().skipped_us) == "03-02 02:00");
  BOOST_TEST(pool_at("03-04 03:59:30", "0 4 * * *") == "03-04 04:00");
}

// contract 578
BOOST_AUTO_TEST_CASE(an_evening_that_has_failed_is_not_the_next_date) {
  const run_request evening{.every = "TZ=America/New_York 0 20 * * *"};
  call_at("01-20 01:01", evening, {end::fail});
  go_to("01-20 14:00");
  auto spec = internal::resolve(daily, present()).value();
  std::get<internal::when::each_period>(spec.when).times
    = calendar::of_dates(-5h);
  spec.call_at(present());
  attempt(spec, end::ok);
  BOOST_TEST(jobs.at("w").info.date == "2027-01-20");
  BOOST_TEST(short_text(last_note().given_up_us) == "01-20 01:00");
  BOOST_TEST(call_at("01-21 01:01", evening) == "not_due");
}

// contract 579
BOOST_AUTO_TEST_CASE(a_run_by_hand_does_not_make_a_job_new_to_its_pool) {
  call_at("03-01 02:00", daily);
  call_at("03-01 12:00", {});
  BOOST_TEST(pool_at("03-02 02:10", "0 2 * * *") == "03-02 02:00");
}

// contract 577
BOOST_AUTO_TEST_CASE(a_unit_has_not_missed_the_times_while_it_was_removed) {
  next.fleet.missed = all;
  pool_at("03-01 01:59:30", "0 2 * * *");
  go_to("03-03 12:00");
  fleet::declare_removed(admin, {.work_ids = {"w"}}, waiting).value();
  BOOST_TEST(pool_at("03-20 12:00", "0 2 * * *")
             == "03-02 02:00, 03-03 02:00, 03-20 02:00");
}

// contract 579
BOOST_AUTO_TEST_CASE(a_job_moves_between_every_and_a_pool_without_a_gap) {
  call_at("03-01 02:00", daily);
  BOOST_TEST(pool_at("03-02 02:10", "0 2 * * *") == "03-02 02:00");
  BOOST_TEST(call_at("03-04 03:00", each_night) == "03-03 02:00, 03-04 02:00");
}

// contract 579
BOOST_AUTO_TEST_CASE(a_pool_leaves_out_the_date_that_cron_has_done) {
  call_at("03-01 02:00", daily);
  BOOST_TEST(pool_at("03-01 04:59:30", "0 5 * * *") == "");
  BOOST_TEST(pool_at("03-02 04:59:30", "0 5 * * *") == "03-02 05:00");
}

// contract 580
BOOST_AUTO_TEST_CASE(a_date_means_the_time_of_the_stored_expression) {
  auto on = [](const char* date) {
    return run_request{.due = std::string{date}, .afresh = true};
  };
  call_at("03-01 03:00", daily);
  BOOST_TEST(call_at("03-01 12:00", on("2027-03-01")) == "not_due");
  call_at("03-04 12:00", {.every = "CRON_TZ=America/Denver 0 20 * * *"});
  // In Denver, that success was on the day before.
  BOOST_TEST(call_at("03-04 13:00", on("2027-03-01")) == "invalid_argument");
  BOOST_TEST(detail.contains("2027-03-01T02:00:00Z or 2027-03-02T03:00:00Z"));
  BOOST_TEST(call_at("03-04 13:00", on("2027-03-02")) == "03-03 03:00");
  BOOST_TEST(jobs.at("w").info.date == "2027-03-02");
}

// -- clocks -------------------------------------------------------------------

// contract 561
BOOST_AUTO_TEST_CASE(a_clock_that_is_a_little_slow_waits_for_its_period) {
  call_at("03-01 03:00", daily);
  go_to("03-02 02:00");
  auto due = present();
  auto plan_behind = [&](duration lag) {
    return plan_of(internal::resolve(daily, due - lag).value(), due - lag);
  };
  BOOST_TEST((plan_behind(1800ms).until == due));
  BOOST_TEST(plan_behind(3s).refusal.code == ec::config_invalid);
}

// contract 577
BOOST_AUTO_TEST_CASE(a_call_from_a_clock_far_ahead_hides_no_later_time) {
  call_at("03-01 03:00", daily);
  call_late(time_at("12-01 03:00"), daily);
  BOOST_TEST(call_at("03-03 03:00", each_night) == "03-02 02:00, 03-03 02:00");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace calendar_test
