// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/due.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <functional>

namespace run_end_test {

using namespace leasehold;
using namespace leasehold::internal;

struct simple_facts {
  ec work;
  ec lost;
  bool has_state;
  exit_mode declared = exit_mode::none;
};

void check_plan(simple_facts facts, bool checkpoint, exit_mode release,
                ec result) {
  BOOST_TEST_CONTEXT("work " << to_string(facts.work) << ", lost "
                             << to_string(facts.lost)) {
    auto got = verdict_on({.work = facts.work,
                           .has_state = facts.has_state,
                           .declared = facts.declared,
                           .lost = facts.lost});
    BOOST_TEST(got.stores_state == checkpoint);
    BOOST_TEST((got.release == release));
    BOOST_TEST((got.result == result));
  }
}

run_verdict after_checkpoint(ec work, ec got) {
  return verdict_on({.work = work, .has_state = true, .stored = got});
}

ec after_release(ec work, ec got) {
  return verdict_on({.work = work, .released = got}).result;
}

/// Counts through all values of some fields, as an odometer does.
class all_facts {
public:
  template <class T>
  void vary(T& field, std::vector<std::type_identity_t<T>> values) {
    wheels_.emplace_back([&field, values, at = std::size_t{0}]() mutable {
      at = (at + 1) % values.size();
      field = values[at];
      return at != 0;
    });
    field = values[0];
  }

  template <class T>
  void vary(T run_facts::*field, std::vector<std::type_identity_t<T>> values) {
    vary(now.*field, std::move(values));
  }

  bool turn() {
    return std::ranges::any_of(wheels_, [](auto& x) { return x(); });
  }

  run_facts now;

private:
  std::vector<std::function<bool()>> wheels_;
};

/// The promise that `got` breaks, or null.
const char* broken_promise(const run_facts& x, const run_verdict& got) {
  auto is_stored_success = is_success(got.release, got.reason);
  auto is_declared = is_success(x.declared, release_reason::none);
  auto is_complete = x.work == ec::retire || is_declared;
  auto was_stopped = x.stop != release_reason::none || x.is_overdue
                     || x.is_stalled || x.is_dropped;
  auto is_refused = x.has_state && x.stored.value_or(ec::none) != ec::none;
  auto is_fenced = x.work == ec::fenced || x.lost == ec::fenced;
  auto is_cut = x.is_cut_short && did_not_fail(x.work);
  auto is_released = got.release != exit_mode::none;
  if (is_stored_success && !did_not_fail(x.work) && !is_declared)
    return "a failure is no success";
  if (is_stored_success && was_stopped && !is_complete)
    return "after a stop, only complete work is a success";
  if (x.lost != ec::none
      && (is_stored_success || got.stores_state || got.result == ec::none))
    return "after a loss, nothing is a success and nothing is stored";
  if (is_fenced && (is_released || got.result != ec::fenced))
    return "a fence comes first";
  if (is_cut && (is_stored_success || got.stores_state))
    return "work whose messages were dropped has failed";
  if (is_stored_success && x.is_stalled && did_not_fail(x.work))
    return "work that has hung has failed";
  if (is_stored_success && is_refused)
    return "a success needs its final state";
  if (x.work == ec::work_threw
      && (got.stores_state || (is_released && x.may_have_remains)))
    return "a thrower stores nothing, and keeps its lease for its remains";
  if (is_stored_success && x.source == result_source::exit && !is_complete)
    return "a worker without a result has not succeeded";
  if (x.is_dropped && x.source == result_source::exit && !is_complete
      && x.declared == exit_mode::none && got.result == ec::none)
    return "an actor that follows its HOLD has no result";
  if (got.release == exit_mode::finished && !is_stored_success && !is_declared)
    return "only a success reads as finished";
  if (got.recorded != (x.released == ec::none ? got.release : exit_mode::none))
    return "only what the store has confirmed is recorded";
  auto is_confirmed = x.released.value_or(ec::none) == ec::none;
  if ((got.tally == run_tally::succeeded)
      != (is_stored_success && is_confirmed && did_not_fail(x.work)))
    return "a run counts as a success exactly if the store keeps one";
  if (got.tally == run_tally::failed
      && (got.result == ec::none || got.reason != release_reason::none
          || x.lost != ec::none))
    return "a stop or a loss is no failure";
  auto is_undisturbed = !was_stopped && x.lost == ec::none && !x.is_cut_short
                        && !is_refused && is_confirmed
                        && x.reason == release_reason::none
                        && x.declared == exit_mode::none && !x.has_ending;
  auto is_silent = x.source == result_source::exit && x.work == ec::none;
  auto is_good = did_not_fail(x.work) && !is_silent;
  if (is_undisturbed && !is_fenced
      && got.tally != (is_good ? run_tally::succeeded : run_tally::failed))
    return "otherwise the result of the work counts";
  return nullptr;
}

BOOST_AUTO_TEST_SUITE(run_end_suite)

// contract 133, 146, 330, 393, 412
BOOST_AUTO_TEST_CASE(each_combination_of_facts_keeps_every_promise) {
  using f = run_facts;
  using enum exit_mode;
  all_facts all;
  all.vary(&f::work, {ec::none, ec::retire, ec::work_failed, ec::work_permanent,
                      ec::work_threw, ec::fenced});
  all.vary(&f::declared, {none, finished, abandoned, retired});
  all.vary(&f::reason, {release_reason::none, release_reason::unused});
  all.vary(&f::source,
           {result_source::work, result_source::exit, result_source::nobody});
  all.vary(&f::stop, {release_reason::none, release_reason::stop});
  all.vary(&f::lost,
           {ec::none, ec::fenced, ec::lease_window_exhausted, ec::cancelled});
  for (auto flag :
       {&f::has_state, &f::has_ending, &f::is_cut_short, &f::is_overdue,
        &f::is_stalled, &f::is_dropped, &f::may_have_remains})
    all.vary(flag, {false, true});
  all.vary(all.now.is_afresh, {false, true});
  for (auto answer : {&f::stored, &f::released})
    all.vary(answer, {std::nullopt, ec::none, ec::fenced, ec::unavailable});
  std::size_t count = 0;
  do {
    ++count;
    if (auto* promise = broken_promise(all.now, verdict_on(all.now)))
      BOOST_FAIL("combination " << count << " breaks this: " << promise);
  } while (all.turn());
  BOOST_TEST(count == 4'718'592u);
}

// contract 135
BOOST_AUTO_TEST_CASE(a_success_clears_the_checkpoint_exactly_if_it_counts) {
  using f = run_facts;
  all_facts all;
  all.now.has_state = all.now.clears_state = true;
  all.now.released = ec::none;
  all.vary(&f::work, {ec::none, ec::retire});
  all.vary(&f::declared, {exit_mode::none, exit_mode::finished});
  all.vary(all.now.owner,
           {run_owner::service, run_owner::caller, run_owner::foreign});
  all.vary(all.now.is_afresh, {false, true});
  all.vary(&f::stop,
           {release_reason::none, release_reason::stop, release_reason::pause});
  for (auto flag : {&f::is_cut_short, &f::is_overdue, &f::is_stalled,
                    &f::is_dropped, &f::is_hurried})
    all.vary(flag, {false, true});
  do {
    auto x = all.now;
    x.veto = x.stop == release_reason::pause ? ec::paused : ec::none;
    auto got = verdict_on(x);
    auto counts = got.tally == run_tally::succeeded;
    if (x.owner != run_owner::service)
      BOOST_TEST_REQUIRE((got.result == ec::none) == counts);
    // A crash between a write of its own and the release would repeat the work.
    BOOST_TEST_REQUIRE(!got.stores_state);
    BOOST_TEST_REQUIRE(is_success(got.release, got.reason) == counts);
  } while (all.turn());
}

// contract 146
BOOST_AUTO_TEST_CASE(a_stop_that_has_reached_the_work_abandons_its_run) {
  using enum run_owner;
  using enum release_reason;
  auto after = [](run_owner owner, release_reason asked, release_reason read) {
    return verdict_on({.reason = read, .stop = asked, .owner = owner}).release;
  };
  for (auto asked : {stop, release_reason::pause, handover}) {
    BOOST_TEST((after(service, asked, none) == exit_mode::abandoned));
    BOOST_TEST((after(caller, asked, none) == exit_mode::abandoned));
    BOOST_TEST((after(foreign, asked, asked) == exit_mode::abandoned));
    BOOST_TEST((after(foreign, asked, none) == exit_mode::abandoned)
               == (asked == stop));
    BOOST_TEST((after(host, asked, none) == exit_mode::finished));
  }
}

// contract 128, 129, 130, 148
BOOST_AUTO_TEST_CASE(what_the_work_said_decides_while_the_lease_is_held) {
  check_plan({ec::none, ec::none, true}, true, exit_mode::finished, ec::none);
  check_plan({ec::none, ec::none, false}, false, exit_mode::finished, ec::none);
  check_plan({ec::retire, ec::none, true}, true, exit_mode::retired, ec::none);
  check_plan({ec::work_failed, ec::none, true}, true, exit_mode::abandoned,
             ec::work_failed);
  check_plan({ec::work_permanent, ec::none, false}, false, exit_mode::abandoned,
             ec::work_permanent);
}

// contract 131, 133
BOOST_AUTO_TEST_CASE(fenced_comes_before_everything) {
  for (auto work : {ec::none, ec::retire, ec::work_failed, ec::work_threw})
    check_plan({work, ec::fenced, true}, false, exit_mode::none, ec::fenced);
  check_plan({ec::fenced, ec::none, true}, false, exit_mode::none, ec::fenced);
  check_plan({ec::fenced, ec::lease_window_exhausted, true}, false,
             exit_mode::none, ec::fenced);
}

// contract 132, 134
BOOST_AUTO_TEST_CASE(a_lost_window_records_nothing) {
  auto lost = ec::lease_window_exhausted;
  check_plan({ec::none, lost, true}, false, exit_mode::none, lost);
  check_plan({ec::work_threw, lost, false}, false, exit_mode::none, lost);
  check_plan({ec::retire, lost, true}, false, exit_mode::none, ec::retire);
  check_plan({ec::work_failed, lost, true}, false, exit_mode::none,
             ec::work_failed);
  check_plan({ec::work_permanent, lost, true}, false, exit_mode::none,
             ec::work_permanent);
}

BOOST_AUTO_TEST_CASE(a_declared_exit_is_recorded_unless_work_may_be_running) {
  auto retired = exit_mode::retired;
  auto lost = ec::lease_window_exhausted;
  check_plan({ec::none, ec::none, true, retired}, true, retired, ec::none);
  check_plan({ec::work_failed, ec::none, false, retired}, false, retired,
             ec::work_failed);
  check_plan({lost, lost, true, retired}, false, exit_mode::abandoned, lost);
  check_plan({ec::work_threw, lost, true, retired}, false, exit_mode::none,
             lost);
  check_plan({ec::work_threw, ec::none, true, retired}, false,
             exit_mode::abandoned, ec::work_threw);
  check_plan({ec::none, ec::fenced, true, retired}, false, exit_mode::none,
             ec::fenced);
  check_plan({ec::none, ec::none, false, exit_mode::expired}, false,
             exit_mode::finished, ec::none);
}

// contract 145
BOOST_AUTO_TEST_CASE(work_that_threw_is_released_unless_it_has_remains) {
  check_plan({ec::work_threw, ec::none, true}, false, exit_mode::abandoned,
             ec::work_threw);
  auto got = verdict_on({.work = ec::work_threw, .may_have_remains = true});
  BOOST_TEST((got.release == exit_mode::none));
}

// contract 140, 141
BOOST_AUTO_TEST_CASE(a_failed_final_checkpoint_decides_the_release) {
  auto fenced = after_checkpoint(ec::none, ec::fenced);
  BOOST_TEST((fenced.release == exit_mode::none));
  BOOST_TEST((fenced.result == ec::fenced));
  auto failed = after_checkpoint(ec::none, ec::unavailable);
  BOOST_TEST((failed.release == exit_mode::abandoned));
  BOOST_TEST((failed.result == ec::unavailable));
  auto retired = after_checkpoint(ec::retire, ec::unavailable);
  BOOST_TEST((retired.release == exit_mode::abandoned));
  BOOST_TEST((retired.result == ec::unavailable));
  auto both = after_checkpoint(ec::work_failed, ec::unavailable);
  BOOST_TEST((both.result == ec::work_failed));
  auto fine = after_checkpoint(ec::none, ec::none);
  BOOST_TEST((fine.release == exit_mode::finished));
}

// contract 142, 143, 144
BOOST_AUTO_TEST_CASE(a_failed_release_counts_only_if_nothing_failed_before) {
  BOOST_TEST((after_release(ec::none, ec::none) == ec::none));
  BOOST_TEST((after_release(ec::none, ec::lease_expired) == ec::lease_expired));
  BOOST_TEST(
    (after_release(ec::work_failed, ec::unavailable) == ec::work_failed));
  BOOST_TEST((after_release(ec::work_failed, ec::fenced) == ec::fenced));
}

// contract 178, 179, 182, 183, 184, 186, 187
BOOST_AUTO_TEST_CASE(a_slot_goes_on_retires_or_dies) {
  BOOST_TEST((after_run(ec::none, exit_mode::finished) == next_step::rerun));
  BOOST_TEST((after_run(ec::none, exit_mode::retired) == next_step::retire));
  BOOST_TEST((after_run(ec::fenced, exit_mode::none) == next_step::again));
  BOOST_TEST(
    (after_run(ec::work_failed, exit_mode::abandoned) == next_step::backoff));
  BOOST_TEST((after_run(ec::lease_window_exhausted, exit_mode::none)
              == next_step::backoff));
  BOOST_TEST((after_run(ec::retire, exit_mode::none) == next_step::backoff));
  BOOST_TEST(
    (after_run(ec::work_permanent, exit_mode::abandoned) == next_step::die));
}

// contract 185
BOOST_AUTO_TEST_CASE(an_error_is_permanent_only_if_it_says_so) {
  for (unsigned raw = 1; raw <= static_cast<unsigned>(last_ec); ++raw) {
    ec code{};
    BOOST_TEST_REQUIRE(from_integer(static_cast<std::uint8_t>(raw), code));
    BOOST_TEST_CONTEXT(to_string(code)) {
      auto dies = after_run(code, exit_mode::abandoned) == next_step::die;
      BOOST_TEST(dies == (code == ec::work_permanent));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace run_end_test
