// SPDX-License-Identifier: Apache-2.0
//
// Which checkpoint a run may start from, and retired work.
#include "support/failure_world.hpp"

namespace nights_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::failure_world {
  /// Runs "w" for the night that was so many days ago, or with 0 for none.
  /// Returns the state that it finds, or why it does not start.
  std::string attempt(int days_ago, const work_result& result) {
    runner_options options;
    options.lease = lease;
    options.work = puppets();
    options.afresh = afresh;
    options.discard = std::exchange(discard, false);
    options.policy.runs_again = std::exchange(again, false);
    options.policy.on_old_state = [](const std::string&) {};
    std::string got = "silent";
    options.policy.repeat = [&got](auto&, const run_report& x, bool) {
      got = x.recorded == exit_mode::retired ? "retired"
            : x.code == ec::invalid_argument ? "refused"
                                             : to_string(x.code);
      return std::nullopt;
    };
    auto before = starts;
    post_anon(
      track(*spawn_runner(sys, options)),
      run_work{.work_id = "w",
               .at_most_every = at_most_every,
               .due_us = days_ago == 0 ? 0 : (today - days_ago * 24h).count()});
    run();
    if (starts == before)
      return got;
    auto state = jobs.at("w").found.state.value_or("none");
    tell("w", result);
    advance(1s);
    return state;
  }

  std::string problems() {
    advance(3s);
    std::string result;
    auto all = fleet::read_view(admin).value();
    for (auto& who : all.members)
      for (auto& x : who.problems)
        result += x.text;
    return result;
  }

  lease_actor lease = node("hand");
  duration today
    = std::chrono::floor<std::chrono::days>(duration{data.list({}).now_us});
  std::optional<bool> afresh;
  bool discard = false;
  bool again = false;
  duration at_most_every{0};
};

BOOST_FIXTURE_TEST_SUITE(nights_suite, fixture)

// contract 524
BOOST_AUTO_TEST_CASE(each_origin_of_a_checkpoint_has_its_rule) {
  struct rule {
    int first_night;
    bool succeeds;
    int second_night;
    /// With yes, no, unsaid, and unsaid with discard.
    std::string expected;
  };

  for (const auto& [first, succeeds, second, expected] :
       {rule{0, true, 0, " none 1 refused none"},
        {3, true, 2, " none 1 refused none"},
        {3, false, 2, " none 1 refused none"},
        {2, false, 3, " refused 1 refused none"},
        {2, false, 2, " 1 1 1 1"},
        {2, false, 0, " 1 1 1 1"},
        {0, false, 0, " 1 1 1 1"},
        {0, false, 2, " 1 1 1 1"}}) {
    std::string got;
    for (int choice = 0; choice < 4; ++choice) {
      for (auto& x : data.list({.work_id = "w"}).rows) {
        auto op = backend::operation::forget(
          internal::token_access::make("w", x.holder_id, x.number, 0));
        data.execute({&op, 1});
      }
      afresh.reset();
      BOOST_TEST(attempt(first, succeeds ? succeeded("1") : failed("no", "1"))
                 == "none");
      afresh = choice < 2 ? std::optional{choice == 0} : std::nullopt;
      discard = choice == 3;
      got += ' ' + attempt(second, failed("no"));
    }
    BOOST_TEST(got == expected, first << succeeds << second << ": " << got);
  }
}

// contract 524
BOOST_AUTO_TEST_CASE(a_refusal_is_no_run_and_outlasts_a_kill_before_it) {
  BOOST_TEST(attempt(0, succeeded()) == "none");
  BOOST_TEST(attempt(0, succeeded("all")) == "none");
  auto op = backend::operation::acquire("w", "killed", -1s);
  BOOST_TEST(admin.execute({&op, 1}).front().ok());
  for (int i = 0; i < 12; ++i)
    BOOST_TEST(attempt(0, {}) == "refused");
  BOOST_TEST(report_of("w").runs.size() == 3u);
  discard = true;
  BOOST_TEST(attempt(0, failed("no", "1")) == "none");
  BOOST_TEST(attempt(0, failed("no")) == "1");
}

// contract 524
BOOST_AUTO_TEST_CASE(an_unfinished_checkpoint_beyond_its_period_is_refused) {
  afresh = true;
  at_most_every = 20h;
  attempt(0, failed("no", "1"));
  for (int i = 0; i < 12; ++i) {
    store_skew += 90min;
    BOOST_TEST(attempt(0, failed("no")) == "1");
  }
  store_skew += 3h;
  BOOST_TEST(attempt(0, {}) == "refused");
  discard = true;
  BOOST_TEST(attempt(0, failed("no", "2")) == "none");
  BOOST_TEST(attempt(0, succeeded()) == "2");
}

// contract 523
BOOST_AUTO_TEST_CASE(a_repeat_opens_its_night_and_a_retry_closes_it) {
  afresh = true;
  BOOST_TEST(attempt(2, succeeded("all")) == "none");
  BOOST_TEST(attempt(2, {}) == "not_due");
  again = true;
  BOOST_TEST(attempt(2, failed("no", "1")) == "none");
  BOOST_TEST(attempt(2, failed("no", "2")) == "1");
  BOOST_TEST(attempt(0, succeeded()) == "2");
  BOOST_TEST(attempt(2, {}) == "not_due");
}

// contract 524
BOOST_AUTO_TEST_CASE(a_pool_with_times_reports_a_unit_that_it_refuses) {
  next.timing.rerun = 2s;
  join_all("a");
  tell("w", succeeded("all"));
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(problems().find(".afresh = true") != std::string::npos);
  BOOST_TEST(report_of("w").standing.failures == 0u);
  discard = true;
  attempt(0, failed("no", "1"));
  BOOST_TEST(await_start() < 100);
  BOOST_TEST(problems() == "");
}

// contract 524
BOOST_AUTO_TEST_CASE(a_pool_without_times_keeps_its_checkpoints) {
  join_all("a");
  tell("w", succeeded("all"));
  BOOST_TEST(await_start() < 100);
  BOOST_TEST(jobs.at("w").found.state.value_or("none") == "all");
}

// contract 525
BOOST_AUTO_TEST_CASE(retired_work_starts_nowhere_until_a_reset_says_so) {
  next.work_ids = {"w", "other"};
  attempt(0, retired("all"));
  join_all("a");
  BOOST_TEST(!fleet::reset(admin, {"w"}, waiting).value().is_changed);
  BOOST_TEST(attempt(0, {}) == "retired");
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(fleet::reset(admin, {.work_id = "w", .retired = true}, waiting)
               .value()
               .is_changed);
  advance(3s);
  BOOST_TEST(condition() == "running");
  BOOST_TEST(jobs.at("w").found.state.value_or("none") == "all");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace nights_test
