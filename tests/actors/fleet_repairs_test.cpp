// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/records.hpp"
#include "leasehold/lease_config.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/past.hpp"

#include "support/failure_world.hpp"

namespace fleet_repairs_test {

using namespace leasehold;
using namespace std::chrono_literals;

constexpr auto day_us = duration{24h}.count();

/// The unit is due at 08:00 each day, and its first run has begun.
struct night_world : test::failure_world {
  std::int64_t first_us = 0;

  night_world() {
    next.fleet.schedule.emplace("0 8 * * *");
    next.afresh = true;
    next.failures.attempts = 1;
    on_stop = [](auto* me) { me->end(failed("stopped", "so far")); };
  }

  void begin(std::string_view holders = "a") {
    join_all(holders);
    BOOST_TEST_REQUIRE(starts == 1);
    first_us = due();
  }

  std::int64_t due() {
    return jobs.at("w").info.due_us;
  }

  std::string found() {
    return jobs.at("w").found.state.value_or("none");
  }

  backend::row record() {
    auto query = internal::past_query("w");
    query.with_state = true;
    return data.list(query).rows.at(0);
  }

  /// Lets the next night begin.
  void next_night() {
    store_skew += 24h;
    BOOST_TEST_REQUIRE(await_start() < 100);
  }

  auto make_up(std::int64_t due_us, bool discards = false) {
    return fleet::trigger(
      admin,
      {.work_id = "w", .due = internal::rfc3339(due_us), .discards = discards},
      waiting);
  }

  auto correct(const std::string& state) {
    return fleet::correct_checkpoint(admin,
                                     {"w", record().number, state, "ann"});
  }

  auto cancel() {
    return fleet::cancel_run(admin, {"w", "ann"}, waiting);
  }

  runner_options single_options() {
    runner_options result;
    result.lease = node("r");
    result.work = puppets();
    return result;
  }

  /// Simulates the death of the operator's process: its first `call` operations
  /// reach the store, and all later ones fail.
  void kill_operator_at(int call) {
    refuse(ec::unavailable, ec::none,
           [left = std::make_shared<int>(call)](auto& op) {
             return op.holder_id.starts_with("ann") && --*left < 0;
           });
  }
};

/// After `good` calls, one loses its reply, and then `bad` calls fail.
class failing_session : public backend::store {
public:
  failing_session(backend::store& real, int good, int bad = 20)
    : real_(real), good_(good), bad_(bad) {
    // nop
  }

  bool is_over() const {
    return good_ < -bad_;
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    if (good_ == 0)
      real_.execute(ops);
    if (!fails())
      return real_.execute(ops);
    std::vector<backend::outcome> got(ops.size());
    got.front().code = ec::unknown_outcome;
    return got;
  }

  backend::listing list(const backend::list_query& query) override {
    backend::listing got;
    got.code = ec::unavailable;
    return fails() ? got : real_.list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return {};
  }

private:
  bool fails() {
    return --good_ < 0 && !is_over();
  }

  backend::store& real_;
  int good_;
  int bad_;
};

BOOST_FIXTURE_TEST_SUITE(fleet_repairs_suite, night_world)

// -- corrections --------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_correction_is_no_run_and_its_night_finds_it) {
  begin();
  tell("w", failed("bad row", "400"));
  auto before = report_of("w");
  BOOST_TEST(correct("401").value().due_us == first_us);
  auto after = report_of("w");
  BOOST_TEST((after.standing == before.standing));
  BOOST_TEST(after.success_us() == 0);
  BOOST_TEST(condition() == "failed");
  BOOST_TEST(to_string(after.runs.at(0).ending) == "corrected");
  BOOST_TEST(after.runs.at(0).holder_id == "ann");
  BOOST_TEST(await_start() == 100);
  trigger();
  BOOST_TEST(found() == "401");
  BOOST_TEST(due() == first_us);
  BOOST_TEST(jobs.at("w").found.holder_id == "a");
  BOOST_TEST(correct("402").matches(ec::fenced));
}

// contract 441
BOOST_AUTO_TEST_CASE(a_correction_that_is_killed_changes_at_most_the_state) {
  begin();
  tell("w", failed("bad row", "400"));
  auto before = report_of("w").standing;
  for (int call = 0; call < 3; ++call) {
    kill_operator_at(call);
    BOOST_TEST(!correct("401").ok());
    advance(10s);
    auto after = report_of("w");
    BOOST_TEST((after.standing == before), call);
    BOOST_TEST(condition() == "failed");
    BOOST_TEST(*record().state == (call == 2 ? "401" : "400"));
    BOOST_TEST(to_string(after.runs.at(0).ending) == "failed");
  }
  script->filter = nullptr;
  BOOST_TEST(correct("402").ok());
  BOOST_TEST(starts == 1);
}

// contract 441
BOOST_AUTO_TEST_CASE(a_retirement_outlasts_a_correction_that_is_killed) {
  begin();
  tell("w", retired("done"));
  for (int call = 1; call <= 3; ++call) {
    kill_operator_at(call);
    BOOST_TEST(correct("new").ok() == (call == 3));
    advance(10s);
    BOOST_TEST(condition() == "retired");
    store_skew += 24h;
    join_all(std::string(1, static_cast<char>('a' + call)));
    auto options = single_options();
    options.obeys_wishes = false;
    post_anon(track(*spawn_runner(sys, options)), run_work{"w"});
    BOOST_TEST(await_start() == 100);
    BOOST_TEST(condition() == "retired");
  }
  BOOST_TEST(*record().state == "new");
}

BOOST_AUTO_TEST_CASE(a_correction_outlasts_the_rerun_of_a_quarantined_unit) {
  next.fleet.schedule.reset();
  next.timing.rerun = 1h;
  next.failures = {.quarantine_after = 1};
  begin();
  tell("w", failed("no"));
  store_skew += 2h;
  BOOST_TEST(correct("401").ok());
  trigger();
  BOOST_TEST(found() == "401");
}

BOOST_AUTO_TEST_CASE(a_unit_that_has_succeeded_shows_no_old_progress) {
  begin();
  auto result = failed("no", "400");
  result.note.progress = {400, 5000};
  tell("w", result);
  BOOST_TEST(report_of("w").progress.has_value());
  trigger();
  tell("w", succeeded());
  BOOST_TEST(!report_of("w").progress);
}

// -- cancel -------------------------------------------------------------------

// contract 442
BOOST_AUTO_TEST_CASE(a_cancelled_run_is_given_up_and_the_next_night_runs) {
  begin("ab");
  auto got = cancel().value();
  BOOST_TEST((got.is_changed && got.holder_id == holder()));
  BOOST_TEST(got.due_us == first_us);
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(starts == 1);
  BOOST_TEST(log->given_up.empty());
  BOOST_TEST(condition() == "idle");
  BOOST_TEST(report_of("w").success_us() == 0);
  BOOST_TEST(!cancel().value().is_changed);
  next_night();
  BOOST_TEST(due() == first_us + day_us);
  BOOST_TEST(found() == "none");
}

BOOST_AUTO_TEST_CASE(a_cancel_ends_retries_and_a_trigger_resumes_that_night) {
  next.failures.attempts = 0;
  begin();
  tell("w", failed("no", "400"));
  BOOST_TEST(cancel().value().holder_id == "");
  BOOST_TEST(await_start() == 100);
  trigger();
  BOOST_TEST((due() == first_us && found() == "400"));
}

// contract 442
BOOST_AUTO_TEST_CASE(a_run_resumes_if_its_cancel_is_killed) {
  begin("ab");
  for (int call = 0; call < 2; ++call) {
    kill_operator_at(call);
    BOOST_TEST(!cancel().ok());
    BOOST_TEST(await_start() < 20);
    BOOST_TEST((due() == first_us && found() == "so far"));
    BOOST_TEST(report_of("w").standing.failures == 0u);
  }
}

BOOST_AUTO_TEST_CASE(a_night_that_was_named_within_its_jitter_stays_cancelled) {
  next.fleet.jitter = 1h;
  join_all("a");
  auto owed_us = report_of("w").standing.owed_us;
  store_skew += duration{owed_us - data.list({}).now_us};
  BOOST_TEST(make_up(owed_us).ok());
  BOOST_TEST(cancel().value().due_us == owed_us);
  store_skew += 1h;
  BOOST_TEST(await_start() == 100);
}

// contract 379
BOOST_AUTO_TEST_CASE(a_night_that_was_named_within_its_jitter_runs_once) {
  next.fleet.jitter = 1h;
  join_all("a");
  // The night before is still pending when the operator names this one.
  auto night_us = report_of("w").standing.owed_us + day_us;
  fleet::pause(admin, {.prefix = "w"}).value();
  store_skew += duration{night_us - data.list({}).now_us};
  advance(5s);
  fleet::resume(admin, {.prefix = "w"}).value();
  BOOST_TEST(make_up(night_us).ok());
  BOOST_TEST((starts == 1 && due() == night_us));
  tell("w", succeeded());
  store_skew += 1h;
  BOOST_TEST(await_start() == 100);
}

BOOST_AUTO_TEST_CASE(work_that_would_start_again_is_not_cancelled) {
  next.fleet.schedule.reset();
  begin();
  BOOST_TEST(cancel().why().detail.find("pause") != std::string::npos);
  BOOST_TEST(condition() == "running");
}

// -- runs that an operator triggers for a given due time ----------------------

// contract 443
BOOST_AUTO_TEST_CASE(a_night_that_falls_due_waits_for_one_that_is_made_up) {
  begin("ab");
  tell("w", succeeded());
  BOOST_TEST(make_up(first_us).matches(ec::not_due));
  BOOST_TEST(make_up(first_us + day_us).matches(ec::invalid_argument));
  BOOST_TEST(make_up(first_us - 60'000'000).matches(ec::invalid_argument));
  BOOST_TEST(make_up(first_us - day_us).ok());
  BOOST_TEST(make_up(first_us - 2 * day_us).matches(ec::lease_held));
  leave(holder());
  store_skew += 24h;
  advance(10s);
  BOOST_TEST((due() == first_us - day_us && found() == "so far"));
  tell("w", succeeded());
  advance(5s);
  BOOST_TEST((due() == first_us + day_us && found() == "none"));
}

// contract 443
BOOST_AUTO_TEST_CASE(another_night_neither_drops_nor_hides_a_failed_one) {
  begin();
  tell("w", failed("no", "400"));
  BOOST_TEST(make_up(first_us - day_us).matches(ec::invalid_argument));
  BOOST_TEST(make_up(first_us - day_us, true).value().note.discarded_us
             == first_us);
  BOOST_TEST(found() == "none");
  tell("w", succeeded());
  BOOST_TEST(condition() == "failed");
  trigger();
  BOOST_TEST(due() == first_us);
  tell("w", succeeded());
  BOOST_TEST(condition() == "idle");
}

BOOST_AUTO_TEST_CASE(a_named_time_waits_for_the_retries_of_another) {
  next.failures.attempts = 2;
  next.timing.backoff = 1h;
  begin();
  tell("w", failed("no"));
  BOOST_TEST(make_up(first_us - day_us).matches(ec::lease_held));
  BOOST_TEST(report_of("w").standing.attempts == 1u);
}

// contract 479
BOOST_AUTO_TEST_CASE(a_skip_ends_the_attempts_of_the_night_that_had_failed) {
  next.failures.attempts = 2;
  next.timing.backoff = 1h;
  next.fleet.missed = fleet::missed_mode::skip;
  begin();
  tell("w", failed("no"));
  store_skew += 26h;
  advance(1min);
  auto mark = runs_of(record(), first_us + 2 * day_us).front();
  BOOST_TEST_REQUIRE(to_string(mark.ending) == "skipped");
  BOOST_TEST(mark.note.standing.value_or(unit_standing{}).attempts == 0u);
  BOOST_TEST(make_up(first_us + day_us).ok());
  BOOST_TEST(due() == first_us + day_us);
}

BOOST_AUTO_TEST_CASE(the_state_of_an_extra_run_belongs_to_no_night) {
  begin();
  tell("w", succeeded());
  trigger();
  tell("w", failed("no", "400"));
  BOOST_TEST(correct("401").value().due_us == 0);
}

BOOST_AUTO_TEST_CASE(a_date_means_the_night_that_an_earlier_schedule_had) {
  begin();
  tell("w", succeeded());
  leave("a");
  next.fleet.schedule.emplace("0 7 * * *");
  join_all("b");
  auto date = internal::rfc3339(first_us).substr(0, 10);
  BOOST_TEST(fleet::trigger(admin, {.work_id = "w", .due = date}, waiting)
               .matches(ec::not_due));
}

BOOST_AUTO_TEST_CASE(a_trigger_knows_its_night_after_a_reset) {
  begin();
  tell("w", failed("no", "400"));
  BOOST_TEST(fleet::reset(admin, {"w"}, waiting).ok());
  trigger();
  BOOST_TEST((due() == first_us && found() == "400"));
}

BOOST_AUTO_TEST_CASE(the_retries_of_a_triggered_job_keep_the_named_time) {
  next.fleet.schedule.reset();
  next.fleet.only_triggered = true;
  next.failures.attempts = 2;
  join_all("a");
  constexpr auto night_us = 20'000 * day_us;
  BOOST_TEST(make_up(night_us).ok());
  tell("w", failed("no", "400"));
  BOOST_TEST(await_start() < 20);
  BOOST_TEST((due() == night_us && found() == "400"));
  BOOST_TEST(cancel().value().due_us == night_us);
  BOOST_TEST(await_start() == 100);
  BOOST_TEST(make_up(night_us + day_us, true).ok());
  BOOST_TEST(found() == "none");
  tell("w", succeeded());
  trigger();
  BOOST_TEST(due() == 0);
}

BOOST_AUTO_TEST_CASE(a_single_run_resumes_only_the_state_of_its_time) {
  std::vector<std::string> told;
  auto options = single_options();
  options.afresh = true;
  options.policy.on_old_state = [&told](auto& text) { told.push_back(text); };
  auto runner = track(*spawn_runner(sys, options));
  auto start = [&](std::int64_t day) {
    post_anon(runner, run_work{.work_id = "w", .due_us = day * day_us});
    advance(1s);
  };
  for (auto [day, state] : {std::pair{1, "none"}, {1, "400"}, {2, "none"}}) {
    start(day);
    BOOST_TEST((due() == day * day_us && found() == state));
    tell("w", day == 1 ? failed("no", "400") : succeeded());
  }
  BOOST_TEST_REQUIRE(told.size() == 1u);
  BOOST_TEST(told[0].ends_with("checkpoint of 1970-01-02T00:00:00Z"));
  start(2);
  BOOST_TEST(starts == 3);
  // A success for an earlier night does not clear the failure of a later one.
  for (auto day : {4, 3, 4}) {
    start(day);
    tell("w", starts == 4 ? failed("no") : succeeded());
    BOOST_TEST((condition() == "idle") == (starts == 6));
  }
  start(5);
  tell("w", failed("no", "400"));
  start(0);
  BOOST_TEST((due() == 5 * day_us && found() == "400"));
}

BOOST_AUTO_TEST_CASE(a_due_time_is_read_as_people_write_it) {
  const fleet::schedule times{"30 0 * * 1-5", "Asia/Tokyo"};
  auto read = [](const char* text, const fleet::schedule* in = nullptr) {
    auto got = internal::parse_due(text, in);
    return got ? internal::due_text(*got) : "refused";
  };
  for (const auto* text :
       {"2027-03-01T02:00:00Z", " 2027-03-01t02:00z ", "2027-03-01 02:00 UTC",
        "2027-03-01T03:00:00+01:00", "2027-03-01 03:00:00 +0100",
        "2027-03-01T03+01:00", "2027-03-01T02:00:00.000Z"})
    BOOST_TEST(read(text) == "2027-03-01T02:00:00Z", text);
  for (const auto* text :
       {"", "yesterday", "2027-02-30", "01-03-2027", "1969-01-01",
        "2027-03-01T25:00Z", "2027-03-01x", "99999-01-01"})
    BOOST_TEST(read(text) == "refused", text);
  BOOST_TEST(read("2027-03-01") == "2027-03-01T00:00:00Z");
  BOOST_TEST(read("2027-03-01", &times) == "2027-02-28T15:30:00Z");
  BOOST_TEST(read("2027-03-06", &times) == "refused");
}

// -- deploys and reloads ------------------------------------------------------

// contract 444
BOOST_AUTO_TEST_CASE(a_run_that_is_moved_after_its_next_due_time_ends_first) {
  begin();
  leave("a");
  store_skew += 25h;
  join_all("b");
  BOOST_TEST((due() == first_us && found() == "so far"));
  tell("w", succeeded());
  advance(5s);
  BOOST_TEST((due() == first_us + day_us && found() == "none"));
}

BOOST_AUTO_TEST_CASE(a_run_that_is_moved_outlasts_the_end_of_its_schedule) {
  begin();
  leave("a");
  next.fleet.schedule.reset();
  next.fleet.only_triggered = true;
  join_all("b");
  BOOST_TEST((starts == 2 && due() == first_us && found() == "so far"));
  tell("w", succeeded());
  BOOST_TEST(await_start() == 100);
}

// contract 445
BOOST_AUTO_TEST_CASE(a_new_timetable_applies_and_stops_no_run) {
  auto times = std::make_shared<fleet::timetable>();
  times->rerun = 10h;
  next.fleet.current_timetable = [times] { return *times; };
  next.failures.attempts = 0;
  begin();
  times->schedule.emplace("5 8 * * *; 10 8 * * *");
  advance(5s);
  BOOST_TEST((starts == 1 && condition() == "running"));
  tell("w", succeeded());
  advance(5min);
  BOOST_TEST(internal::due_text(due()).ends_with("08:05:00Z"));
  times->backoff = 30s;
  BOOST_TEST(fail_and_await() > 25);
  tell("w", succeeded());
  times->schedule.emplace("8 8 * * *");
  advance(3min);
  BOOST_TEST(internal::due_text(due()).ends_with("08:08:00Z"));
  tell("w", succeeded());
  *times = {.only_triggered = true};
  BOOST_TEST(await_start() == 100);
  *times = {};
  BOOST_TEST(await_start() < 5);
}

// contract 365
BOOST_AUTO_TEST_CASE(the_command_line_overrides_the_pauses_of_a_timetable) {
  next.fleet.current_timetable
    = [] { return fleet::timetable{.rerun = 10h, .backoff = 10h}; };
  next.failures.attempts = 0;
  next.lease = node("unused");
  // The actor system with virtual time takes no command line, so the options
  // are parsed separately.
  lease_config<> given;
  BOOST_TEST_REQUIRE(
    !given.apply({"leasehold.rerun=20s", "leasehold.backoff=50s"}));
  BOOST_TEST_REQUIRE(!internal::prepare_pool(caf::actor_system{given}, next));
  begin();
  tell("w", succeeded());
  auto waited = await_start();
  BOOST_TEST_REQUIRE((waited > 15 && waited < 30), waited);
  waited = fail_and_await();
  BOOST_TEST((waited > 45 && waited < 70), waited);
}

BOOST_AUTO_TEST_CASE(a_list_of_expressions_is_one_schedule) {
  const fleet::schedule times{"0 2 * * *; TZ=Asia/Tokyo 0 14 * * *"};
  BOOST_TEST(times.next(times.next(0)) == duration{5h}.count());
  BOOST_TEST(times.latest(day_us) == duration{5h}.count());
  BOOST_TEST(fleet::schedule::from_text(times.text())->id() == times.id());
  BOOST_TEST(fleet::schedule{"TZ=Asia/Tokyo 0 14 * * *;0 2 * * *"}.id()
             == times.id());
  BOOST_TEST(fleet::schedule::parse("0 2 * * *;").index() == 1u);
}

// -- outages ------------------------------------------------------------------

// contract 470
BOOST_AUTO_TEST_CASE(a_trigger_waits_out_an_outage_at_each_of_its_calls) {
  begin();
  tell("w", succeeded());
  for (int call = 0; call < 16; ++call) {
    failing_session session{admin, call};
    auto before = starts;
    auto got = fleet::trigger(
      session, {.work_id = "w", .wait = true}, [&](duration time) {
        advance(time);
        if (session.is_over() && !active(pools.at("a")).empty())
          tell("w", succeeded());
        return true;
      });
    BOOST_TEST_REQUIRE(got.ok(), call << ": " << got.why().detail);
    BOOST_TEST(is_success(got->ending));
    BOOST_TEST(starts == before + 1);
  }
  failing_session gone{admin, 10, 1'000'000};
  BOOST_TEST(is_outage(
    fleet::trigger(gone, {.work_id = "w", .wait = true}, waiting).why().code));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_repairs_test
