// SPDX-License-Identifier: Apache-2.0
//
// What the options of a run amount to, and how a run with them begins.
#include "leasehold/spec/resolve.hpp"
#include "leasehold/unit/begin_run.hpp"

#include <boost/test/unit_test.hpp>

namespace run_spec_test {

using namespace leasehold;
using namespace leasehold::internal;
using namespace std::chrono_literals;
using namespace std::string_literals;
using choice = old_state_rule::choice;
using extent = wait_rule::extent;

constexpr store_time midnight{std::chrono::sys_days{2027y / 3 / 1}};
constexpr auto noon = midnight + 12h;
constexpr auto nightly = "CRON_TZ=UTC 0 2 * * *";

run_spec spec_of(const run_request& request) {
  return resolve(request, noon).value();
}

/// Empty if the request is valid.
std::string refusal_of(const run_request& request) {
  auto got = resolve(request, noon);
  return got ? "" : to_string(got.error().code) + ": " + got.error().detail;
}

BOOST_AUTO_TEST_SUITE(run_spec_suite)

BOOST_AUTO_TEST_CASE(a_run_without_options_implies_nothing) {
  auto spec = spec_of({});
  BOOST_TEST(!spec.is_job());
  BOOST_TEST(spec.is<held_as::run>());
  BOOST_TEST((spec.state.chosen == choice::open));
  BOOST_TEST(!spec.wait.waits_at_all());
  BOOST_TEST(!spec.limits.late_after.has_value());
}

BOOST_AUTO_TEST_CASE(every_keeps_its_expression_and_names_the_present_period) {
  auto spec = spec_of({.every = nightly});
  const auto& period = std::get<when::each_period>(spec.when);
  BOOST_TEST(period.times.text() == "0 2 * * * UTC");
  BOOST_TEST((period.present.due == midnight + 2h));
  BOOST_TEST((spec.limits.late_after == 26h + 24min));
  BOOST_TEST(spec.state.is_afresh());
  BOOST_TEST((spec.wait.waits == extent::for_holder));
}

BOOST_AUTO_TEST_CASE(a_given_option_beats_an_implied_one) {
  auto spec = spec_of(
    {.every = nightly, .afresh = false, .wait = false, .late_after = 1h});
  BOOST_TEST(spec.state.resumes_any());
  BOOST_TEST(!spec.wait.waits_at_all());
  BOOST_TEST((spec.limits.late_after == 1h));
  BOOST_TEST((spec_of({.once = true, .wait = true}).wait.waits
              == extent::for_holder_and_pause));
}

BOOST_AUTO_TEST_CASE(due_works_together_with_at_most_every) {
  auto spec = spec_of({.due = "2027-03-01"s, .at_most_every = 1h});
  BOOST_TEST((spec.named_time()->due == midnight));
  BOOST_TEST(spec.named_time()->is_date);
  BOOST_TEST((spec.min_gap() == 1h));
}

BOOST_AUTO_TEST_CASE(only_in_a_shell_do_due_and_at_most_every_imply_a_wait) {
  for (auto is_from_shell : {false, true})
    for (auto request : {run_request{.due = noon}, {.at_most_every = 1h}}) {
      request.is_from_shell = is_from_shell;
      BOOST_TEST(spec_of(request).wait.waits_at_all() == is_from_shell);
    }
}

BOOST_AUTO_TEST_CASE(only_a_pool_without_times_keeps_its_state_unasked) {
  BOOST_TEST(spec_of({.pool = pool_times{}}).state.resumes_any());
  // contract 587
  BOOST_TEST(
    spec_of({.pool = pool_times{.has_schedule = true}}).state.is_afresh());
  for (auto times : {pool_times{.only_triggered = true}, {.rerun = 1s}})
    BOOST_TEST((spec_of({.pool = times}).state.chosen == choice::open));
}

BOOST_AUTO_TEST_CASE(each_listed_pair_is_refused_and_no_option_alone) {
  const std::function<void(run_request&)> options[] = {
    [](auto& x) { x.once = true; }, [](auto& x) { x.every = nightly; },
    [](auto& x) { x.due = noon; },  [](auto& x) { x.at_most_every = 1h; },
    [](auto& x) { x.places = 2; },  [](auto& x) { x.lock = x.shared = true; },
  };
  for (const auto& one : options)
    for (const auto& other : options) {
      run_request both{.is_from_shell = true};
      one(both);
      other(both);
      auto is_listed = std::ranges::any_of(exclusions(), [&](auto& pair) {
        return pair.one.is_in(both) && pair.other.is_in(both);
      });
      auto is_timed_lock = both.lock && &one != &other;
      BOOST_TEST(refusal_of(both).empty() == !(is_listed || is_timed_lock));
    }
}

BOOST_AUTO_TEST_CASE(a_refusal_spells_options_as_their_interface_does) {
  run_request request{.once = true, .at_most_every = 1h};
  BOOST_TEST(refusal_of(request)
             == "invalid_argument: once and at_most_every exclude each other; "
                "leave one out");
  request = {.is_from_shell = true, .again = true};
  BOOST_TEST(refusal_of(request)
             == "invalid_argument: --again repeats a run that has succeeded; "
                "also give --every, --once or --due");
}

BOOST_AUTO_TEST_CASE(a_time_needs_a_reader_of_the_record) {
  BOOST_TEST(refusal_of({.every = nightly, .obeys_wishes = false})
               .contains("obeys_wishes"));
}

/// A unit whose run for `midnight` has left a checkpoint, unfinished.
struct half_done {
  fallible<run_beginning> begin(const run_request& request,
                                std::optional<store_time> due = {}) const {
    unit_past past{.unfinished_since = midnight,
                   .ledger = unit_ledger{.origin = {midnight, midnight}}};
    return begin_run(spec_of(request),
                     {{.due_us = to_us(due)},
                      std::make_shared<unit_past>(std::move(past)),
                      noon + 24h},
                     {tok, found});
  }

  token tok = token_access::make("w", "a", 7, 0);
  prior found{"half", exit_mode::abandoned, "b"};
};

BOOST_FIXTURE_TEST_CASE(a_run_without_a_time_finishes_the_night, half_done) {
  auto got = begin({}).value();
  BOOST_TEST((got.state == run_beginning::state_step::keep));
  BOOST_TEST(got.note.due_us == to_us(midnight));
  BOOST_TEST(decode_ledger(got.ledger_after_success).done.contains(midnight));
}

BOOST_FIXTURE_TEST_CASE(the_next_night_needs_a_choice, half_done) {
  auto next = midnight + 24h;
  BOOST_TEST((begin({}, next).error().code == ec::invalid_argument));
  auto got = begin({.afresh = true}, next).value();
  BOOST_TEST((got.state == run_beginning::state_step::clear));
  BOOST_TEST((got.write == run_beginning::note_step::await));
  BOOST_TEST(got.note.discarded_us == to_us(midnight));
  BOOST_TEST((decode_ledger(got.ledger).origin.due == next));
}

BOOST_FIXTURE_TEST_CASE(work_is_stale_only_after_its_gap, half_done) {
  BOOST_TEST(!begin({.at_most_every = 36h}).has_value());
  BOOST_TEST(begin({.at_most_every = 37h}).has_value());
  BOOST_TEST(begin({.at_most_every = duration::max()}).has_value());
}

BOOST_FIXTURE_TEST_CASE(dry_runs_and_locks_write_nothing, half_done) {
  for (const auto& request :
       {run_request{.afresh = true, .dry_run = true}, {.lock = true}}) {
    auto got = begin(request, midnight + 24h).value();
    BOOST_TEST((got.state == run_beginning::state_step::hide));
    BOOST_TEST((got.write == run_beginning::note_step::skip));
    BOOST_TEST(got.ledger_after_success.empty());
  }
}

BOOST_FIXTURE_TEST_CASE(a_shard_notes_no_start_as_a_leader_does, half_done) {
  auto step_of = [this](const run_request& request) {
    return begin_run(spec_of(request), {}, {tok, found}).value().write;
  };
  BOOST_TEST((step_of({.afresh = false}) == run_beginning::note_step::send));
  BOOST_TEST(
    (step_of({.pool = pool_times{}}) == run_beginning::note_step::skip));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace run_spec_test
