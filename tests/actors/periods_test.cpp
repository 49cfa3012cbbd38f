// SPDX-License-Identifier: Apache-2.0
//
// The options `every` and `once`.
#include "leasehold/runner/runner.hpp"
#include "leasehold/schedule/due_text.hpp"

#include "support/failure_world.hpp"

#include <cstdlib>

namespace periods_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// Sets this machine's time zone for as long as it lives.
struct local_zone {
  explicit local_zone(const char* name) {
    if (const auto* old = std::getenv("TZ"))
      former = old;
    setenv("TZ", name, 1);
  }

  ~local_zone() {
    former ? setenv("TZ", former->c_str(), 1) : unsetenv("TZ");
  }

  std::optional<std::string> former;
};

std::string period_text(const char* zone, const char* every, const char* now) {
  const local_zone here{zone};
  auto got = internal::resolve(
    {.every = every}, internal::to_time(internal::parse_due(now).value()));
  if (!got)
    return got.error().detail;
  return internal::due_text(got->named_time()->due) + ' '
         + std::to_string(got->limits.late_after.value() / 1min);
}

struct fixture : test::failure_world {
  /// Calls a RUNNER of its own for "w". `ending` is the code of its report.
  void call(const run_work& what, const lease_actor& from) {
    runner_options options;
    options.lease = from;
    options.work = puppets();
    options.policy.runs_again = std::exchange(again, false);
    options.policy.on_old_state = [](const std::string&) {};
    // A RUNNER would take the time of this machine.
    auto spec = internal::resolve(
      internal::request_of(internal::request_of(options), what),
      internal::to_time(data.list({}).now_us));
    ending = spec ? "silent" : to_string(spec.error().code);
    if (!spec)
      return;
    auto runner = track(internal::spawn_runner_impl(sys, std::move(options)));
    const internal::run_once resolved{
      "w", std::make_shared<internal::run_spec>(std::move(*spec))};
    sys.spawn([this, runner, resolved](caf::event_based_actor* caller) {
      post(caller, resolved)
        .request(runner, caf::infinite)
        .then([this](const run_result&) { ending = "none"; },
              [this](const caf::error& x) { ending = to_string(code_of(x)); });
    });
    run();
  }

  /// Returns the state that the run finds, or why it does not start.
  std::string attempt(const run_work& what, const work_result& result) {
    auto before = starts;
    call(what, lease);
    if (starts == before)
      return ending;
    auto state = jobs.at("w").found.state.value_or("none");
    tell("w", result);
    advance(1s);
    return state;
  }

  /// Moves the store's clock to the next noon, so that no date changes unasked.
  void go_to_noon() {
    store_skew += 36h - duration{data.list({}).now_us} % 24h;
  }

  local_zone here{"UTC"};
  lease_actor lease = node("a");
  const run_work daily{.work_id = "w", .every = "day"};
  const run_work once{.work_id = "w", .once = true};
  bool again = false;
  std::string ending;
};

BOOST_FIXTURE_TEST_SUITE(periods_suite, fixture)

// contract 530
BOOST_AUTO_TEST_CASE(a_period_follows_the_clock_of_the_caller) {
  const std::array<const char*, 4> cases[] = {
    {"UTC", "day", "2027-03-01T23:59:59Z", "2027-03-01T00:00:00Z 1584"},
    {"Asia/Tokyo", " Day", "2027-03-01T17:00Z", "2027-03-02T00:00:00Z 1584"},
    {"America/Denver", "day", "2027-03-01T02:00Z", "2027-02-28T00:00:00Z 1584"},
    // 01:30 on the nights before and after the start of summer time.
    {"Europe/Berlin", "day", "2027-03-28T00:30Z", "2027-03-28T00:00:00Z 1584"},
    {"Europe/Berlin", "day", "2027-03-28T23:30Z", "2027-03-29T00:00:00Z 1584"},
    // The hour that comes twice in autumn is two periods.
    {"Europe/Berlin", "hour", "2027-10-31T00:59Z", "2027-10-31T00:00:00Z 66"},
    {"Europe/Berlin", "hour", "2027-10-31T01:00Z", "2027-10-31T01:00:00Z 66"},
    {"Asia/Kolkata", "hour", "2027-03-01T05:05Z", "2027-03-01T04:30:00Z 66"},
    // From Friday to Monday.
    {"UTC", "CRON_TZ=Asia/Tokyo 0 2 * * mon-fri", "2027-03-06T12:00Z",
     "2027-03-04T17:00:00Z 4752"},
    {"Asia/Tokyo", "TZ=UTC */10 * * * *", "2027-03-01T05:10Z",
     "2027-03-01T05:10:00Z 11"}};
  for (auto [zone, every, now, expected] : cases)
    BOOST_TEST(period_text(zone, every, now) == expected);
}

// contract 530
BOOST_AUTO_TEST_CASE(the_local_zone_is_read_as_date_reads_it) {
  constexpr auto* berlin = "CET-1CEST,M3.5.0,M10.5.0/3";
  const std::array<const char*, 3> cases[]
    = {{"CST-8", "2027-03-01T17:00Z", "2027-03-02 01:00 CST"},
       {":CST-8", "2027-03-01T17:00Z", "2027-03-02 01:00 CST"},
       {"<+08>-8", "2027-03-01T17:00Z", "2027-03-02 01:00 +08"},
       {"<-0330>3:30", "2027-03-01T02:00Z", "2027-02-28 22:30 -0330"},
       {"UTC+12", "2027-03-01T02:00Z", "2027-02-28 14:00 UTC"},
       {berlin, "2027-01-01T22:30Z", "2027-01-01 23:30 CET"},
       {berlin, "2027-07-01T22:30Z", "2027-07-02 00:30 CEST"},
       // The first of the two hours in autumn.
       {berlin, "2027-10-31T00:30Z", "2027-10-31 02:30 CEST"},
       {berlin, "2027-10-31T02:30Z", "2027-10-31 03:30 CET"},
       {"AEST-10AEDT,M10.1.0,M4.1.0/3", "2027-01-01T13:30Z",
        "2027-01-02 00:30 AEDT"},
       {":Asia/Tokyo", "2027-03-01T17:00Z", "2027-03-02 02:00 JST"},
       {"/usr/share/zoneinfo/Asia/Tokyo", "2027-03-01T17:00Z",
        "2027-03-02 02:00 JST"},
       {"", "2027-03-01T17:00Z", "2027-03-01 17:00 UTC"}};
  auto time_of
    = [](std::string_view text) { return internal::parse_due(text).value(); };
  for (auto [zone, now, expected] : cases) {
    BOOST_TEST_INFO_SCOPE("TZ=" << zone);
    const local_zone there{zone};
    const std::string_view shown = expected;
    auto now_us = time_of(now);
    BOOST_TEST(internal::local_due_text(now_us) == shown);
    BOOST_TEST(time_of(shown.substr(0, shown.rfind(' '))) == now_us);
    BOOST_TEST(period_text(zone, "day", now).substr(0, 10)
               == shown.substr(0, 10));
  }
  BOOST_TEST(period_text("IST-5:30", "hour", "2027-03-01T05:05Z")
             == "2027-03-01T04:30:00Z 66");
  // This time is skipped in spring.
  const local_zone there{berlin};
  BOOST_TEST(time_of("2027-03-28 02:30") == time_of("2027-03-28T01:30Z"));
}

// contract 530
BOOST_AUTO_TEST_CASE(what_is_no_period_is_refused_with_the_choices) {
  const std::pair<const char*, const char*> cases[]
    = {{" ", "write hour, day"},
       {"24h", "write hour, day"},
       {"week", "@weekly"},
       {"0 2 * * *", "has no time zone"},
       {"@daily", "has no time zone"},
       {"CRON_TZ=UTC 0 2 * * *; 0 3 * * *", "has no time zone"},
       {"CRON_TZ=Mars 0 2 * * *", "Mars"},
       {"CRON_TZ=UTC 0 25 * * *", "hour"}};
  for (auto [every, expected] : cases) {
    auto got = period_text("UTC", every, "2027-03-01");
    BOOST_TEST(got.contains(expected), every << ": " << got);
  }
}

// contract 530, 531
BOOST_AUTO_TEST_CASE(a_day_succeeds_once_and_resumes_only_its_own_checkpoint) {
  go_to_noon();
  BOOST_TEST(attempt(daily, failed("no", "1")) == "none");
  BOOST_TEST(attempt(daily, succeeded("all")) == "1");
  BOOST_TEST(attempt(daily, {}) == "not_due");
  store_skew += 24h;
  BOOST_TEST(attempt(daily, failed("no", "2")) == "none");
  store_skew += 24h;
  BOOST_TEST(attempt(daily, succeeded()) == "none");
  BOOST_TEST((report_of("w").runs.front().note.late_after == 1584min));
  again = true;
  BOOST_TEST(attempt(daily, succeeded()) == "none");
}

// contract 532
BOOST_AUTO_TEST_CASE(once_resumes_at_any_age_and_never_succeeds_twice) {
  BOOST_TEST(attempt(once, failed("no", "1")) == "none");
  store_skew += 1000 * 24h;
  BOOST_TEST(attempt(once, retired()) == "1");
  BOOST_TEST(ending == "none");
  store_skew += 1000 * 24h;
  BOOST_TEST(admin.sweep({.retention = 1s, .include_expired = true}).deleted
             == 0u);
  BOOST_TEST(attempt(once, {}) == "not_due");
  BOOST_TEST((report_of("w").runs.front().note.late_after == 0s));
  again = true;
  BOOST_TEST(attempt(once, succeeded()) == "none");
}

// contract 531
BOOST_AUTO_TEST_CASE(both_wait_for_a_holder_and_run_only_if_it_fails) {
  go_to_noon();
  auto other = node("b");
  for (const auto& what : {once, daily}) {
    auto before = starts;
    call(what, lease);
    call(what, other);
    advance(5s);
    BOOST_TEST(starts == before + 1);
    tell("w", failed("no", "1"));
    advance(5s);
    BOOST_TEST_REQUIRE(starts == before + 2);
    BOOST_TEST(jobs.at("w").found.state.value_or("") == "1");
    call(what, lease);
    tell("w", succeeded());
    advance(5s);
    BOOST_TEST(starts == before + 2);
    BOOST_TEST(ending == "not_due");
  }
}

// contract 531
BOOST_AUTO_TEST_CASE(both_exclude_the_other_options_about_times) {
  for (const auto& what :
       {run_work{.work_id = "w", .every = "day", .once = true},
        run_work{.work_id = "w", .due_us = 1'000'000, .every = "day"},
        run_work{.work_id = "w", .at_most_every = 1h, .once = true},
        run_work{.work_id = "w", .places = 2, .once = true},
        run_work{.work_id = "w", .every = "night"}})
    BOOST_TEST(attempt(what, {}) == "invalid_argument");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace periods_test
