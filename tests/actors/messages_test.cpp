// SPDX-License-Identifier: Apache-2.0
#include "leasehold/messages.hpp"
#include "leasehold/slot/unit_state.hpp"

#include "support/world.hpp"

#include <boost/test/unit_test.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <vector>

namespace messages_test {

using namespace leasehold;

using world = leasehold::test::world<caf::id_block::leasehold>;

/// The members of an aggregate that has exactly N of them: who adds one has to
/// say so here, and gives the samples below a value for it.
template <std::size_t N, class T>
auto members(const T& x) {
  if constexpr (N == 0) {
    static_assert(std::is_empty_v<T>);
    return std::tuple<>{};
  } else if constexpr (N == 1) {
    auto& [a] = x;
    return std::tie(a);
  } else if constexpr (N == 2) {
    auto& [a, b] = x;
    return std::tie(a, b);
  } else if constexpr (N == 3) {
    auto& [a, b, c] = x;
    return std::tie(a, b, c);
  } else if constexpr (N == 4) {
    auto& [a, b, c, d] = x;
    return std::tie(a, b, c, d);
  } else if constexpr (N == 5) {
    auto& [a, b, c, d, e] = x;
    return std::tie(a, b, c, d, e);
  } else if constexpr (N == 6) {
    auto& [a, b, c, d, e, f] = x;
    return std::tie(a, b, c, d, e, f);
  } else if constexpr (N == 7) {
    auto& [a, b, c, d, e, f, g] = x;
    return std::tie(a, b, c, d, e, f, g);
  } else if constexpr (N == 8) {
    auto& [a, b, c, d, e, f, g, h] = x;
    return std::tie(a, b, c, d, e, f, g, h);
  } else if constexpr (N == 9) {
    auto& [a, b, c, d, e, f, g, h, i] = x;
    return std::tie(a, b, c, d, e, f, g, h, i);
  } else if constexpr (N == 10) {
    auto& [a, b, c, d, e, f, g, h, i, j] = x;
    return std::tie(a, b, c, d, e, f, g, h, i, j);
  } else if constexpr (N == 11) {
    auto& [a, b, c, d, e, f, g, h, i, j, k] = x;
    return std::tie(a, b, c, d, e, f, g, h, i, j, k);
  } else {
    static_assert(N == 18);
    auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r] = x;
    return std::tie(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r);
  }
}

/// Reading gives back what was written, and no part of it is taken for all.
template <class T, class Equal>
void check_wire(const T& x, Equal equal) {
  std::string bytes;
  BOOST_TEST_REQUIRE(internal::to_binary(x, bytes));
  T copy{};
  BOOST_TEST_REQUIRE(internal::from_binary(bytes, copy));
  BOOST_TEST(equal(copy, x));
  for (std::size_t n = 0; n < bytes.size(); ++n) {
    // A copy of its own, so that a sanitizer sees reads beyond the end.
    std::vector<char> part(bytes.begin(),
                           bytes.begin() + static_cast<std::ptrdiff_t>(n));
    T ignored{};
    BOOST_TEST(
      !internal::from_binary(std::string_view{part.data(), n}, ignored),
      n << " of " << bytes.size() << " bytes");
  }
  bytes += '\0';
  BOOST_TEST(!internal::from_binary(bytes, copy));
}

template <class T>
void check_wire(const T& x) {
  check_wire(x, [](const T& a, const T& b) { return a == b; });
}

template <std::size_t N, class T>
void check_wire(const T& x) {
  check_wire(
    x, [](const T& a, const T& b) { return members<N>(a) == members<N>(b); });
}

token some_token() {
  return internal::token_access::make("job \xc3\xa4", "node-a", 4711,
                                      1'800'000'000'000'000);
}

prior some_prior() {
  return {std::string{"a\0b", 3}, exit_mode::abandoned, "node-b"};
}

backend::operation some_operation() {
  auto result = backend::operation::checkpoint(some_token(), duration{30},
                                               std::string{"\0\xff", 2}, 9);
  result.request = -1;
  result.exit = exit_mode::retired;
  result.is_repeat = result.skips_retired = true;
  result.may_defer_state = result.clears_state = true;
  result.standing = "token=1";
  return result;
}

backend::outcome some_outcome() {
  backend::outcome result;
  result.code = ec::store_failed;
  result.also = ec::schema_missing;
  result.number = 12;
  result.now_us = 13;
  result.expires_us = -14;
  result.previous = some_prior();
  result.holder_id = "node-c";
  result.detail = "no table";
  result.deferred_bytes = 15;
  return result;
}

backend::row some_row() {
  backend::row result;
  result.work_id = "w";
  result.holder_id = "node-a";
  result.number = 1;
  result.expires_us = 2;
  result.acquired_us = 3;
  result.updated_us = 4;
  result.exit = exit_mode::finished;
  result.previous_exit = exit_mode::expired;
  result.previous_holder_id = "node-b";
  result.state_bytes = 5;
  result.state = "state";
  result.standing = "token=1";
  return result;
}

BOOST_FIXTURE_TEST_SUITE(messages_suite, world)

BOOST_AUTO_TEST_CASE(errors_keep_their_codes_and_their_text) {
  auto err = fail(ec::lease_window_exhausted, "no answer since 12:01",
                  ec::lease_expired);
  BOOST_TEST((err == ec::lease_window_exhausted));
  BOOST_TEST((code_of(err) == ec::lease_window_exhausted));
  BOOST_TEST((also_of(err) == ec::lease_expired));
  BOOST_TEST(detail_of(err) == "no answer since 12:01");
  BOOST_TEST(render(err)
             == "lease_window_exhausted (lease_expired): no answer since "
                "12:01");
  BOOST_TEST(render(caf::error{}) == "none");
  BOOST_TEST(render(fail(ec::fenced)).starts_with("fenced: another holder"));
}

// contract 89, 105
BOOST_AUTO_TEST_CASE(errors_match_by_either_code_and_by_family) {
  auto err = fail(ec::lease_window_exhausted, {}, ec::lease_expired);
  BOOST_TEST(matches(err, ec::lease_window_exhausted));
  BOOST_TEST(matches(err, ec::lease_expired));
  BOOST_TEST(!matches(err, ec::fenced));
  BOOST_TEST(matches(fail(ec::pool_empty_work_id), ec::config_invalid));
  BOOST_TEST(!matches(caf::error{}, ec::fenced));
}

BOOST_AUTO_TEST_CASE(errors_of_the_framework_mean_that_nobody_knows) {
  caf::error timeout = caf::sec::request_timeout;
  BOOST_TEST((code_of(timeout) == ec::unknown_outcome));
  BOOST_TEST((also_of(timeout) == ec::none));
  BOOST_TEST(detail_of(timeout) == "");
}

// contract 88
BOOST_AUTO_TEST_CASE(a_stores_code_is_the_code_that_callers_match) {
  for (unsigned raw = 1; raw <= static_cast<unsigned>(internal::last_ec);
       ++raw) {
    backend::outcome got;
    BOOST_TEST_REQUIRE(from_integer(static_cast<std::uint8_t>(raw), got.code));
    BOOST_TEST((code_of(internal::to_error(got)) == got.code));
    BOOST_TEST((internal::to_error(got) == got.code));
  }
}

BOOST_AUTO_TEST_CASE(what_crosses_the_network_arrives_whole_or_not_at_all) {
  check_wire(some_token());
  check_wire(token{});
  check_wire(some_prior());
  check_wire(prior{});
  check_wire(some_operation());
  check_wire(backend::operation{});
  check_wire(some_outcome());
  check_wire(backend::outcome{});
  check_wire(some_row());
  check_wire(backend::row{});
  check_wire(backend::list_query{"pre", "w", "after", 7, true});
  check_wire(backend::listing{
    ec::unavailable, ec::unknown_outcome, 1, {some_row(), {}}, "x"});
  check_wire(backend::listing{});
  check_wire(backend::sweep_query{duration{-1}, true});
  check_wire(backend::sweep_result{ec::cancelled, ec::retire, 1ull << 63, "x"});
  check_wire<2>(store_request{{some_operation(), {}}, -1});
  check_wire<2>(store_request{});
  check_wire<1>(store_reply{{some_outcome(), {}}});
  check_wire<1>(store_reply{});
  check_wire<2>(list_request{{"pre", "w", "after", 7, true}, 8});
  check_wire<2>(sweep_request{{duration{9}, true}, 10});
  check_wire(internal::changes_request{{"pre", 1, 2}, 3}, [](auto& a, auto& b) {
    return members<3>(a.query) == members<3>(b.query)
           && a.not_after == b.not_after;
  });
  check_wire<3>(
    internal::changes{{ec::none, ec::none, 1, {some_row()}, "x"}, 2, 3});
  check_wire<2>(internal::report_request{internal::store_question::space, 7});
  check_wire<11>(internal::store_report{ec::unavailable, ec::cancelled, "a",
                                        ec::store_failed, ec::schema_outdated,
                                        "b", "c", 1, 2, "d", 3});
}

BOOST_AUTO_TEST_CASE(the_fields_of_fleets_and_histories_arrive_too) {
  auto op = some_operation();
  op.reason = release_reason::pause;
  op.contact = "host:1";
  op.due = {duration{1}, duration{2}, 3, 4, 5};
  check_wire<2>(store_request{{op, some_operation(), op}, 1});
  auto got = some_outcome();
  got.previous.reason = release_reason::handover;
  check_wire(got);
  auto row = some_row();
  row.details = {"host:1", release_reason::stop, 1, 2};
  check_wire(row);
  check_wire(backend::list_query{"pre", "w", "after", 7, false, true});
  // Those of the history, with the others and without.
  for (auto x : {op, some_operation()}) {
    x.note = "exit=3";
    check_wire(x);
  }
  for (auto x : {row, some_row()}) {
    x.history = "";
    check_wire(x);
  }
  check_wire(backend::list_query{"pre", "w", "after", 7, true, true, true});
  check_wire(backend::list_query{.only_small_states = true});
  check_wire(backend::list_query{"pre", "w", "after", 7, true, true});
}

BOOST_AUTO_TEST_CASE(what_stays_in_the_process_could_be_read_back_too) {
  auto tok = some_token();
  check_wire<0>(get_token{});
  check_wire<18>(acquire_request{"w",
                                 true,
                                 duration{1},
                                 duration{2},
                                 duration{3},
                                 false,
                                 1ull << 63,
                                 duration{4},
                                 duration{5},
                                 {duration{6}},
                                 true,
                                 3});
  check_wire<2>(cancel_acquire{3, true});
  check_wire<1>(keep_request{tok});
  check_wire<1>(stop_request{tok});
  const run_note note{
    run_ending::lost, 1, 2, run_progress{3, 4}, "d", "b", "r", "p",
    duration{5},      6, 7, duration{8}};
  check_wire<2>(read_request{tok});
  note_request start{tok, note};
  start.standing = "token=1";
  check_wire<3>(start);
  check_wire<3>(checkpoint_request{tok, "state"});
  check_wire<3>(checkpoint_request{tok, ""});
  check_wire<3>(checkpoint_request{tok, std::nullopt});
  check_wire<2>(renew_request{tok});
  check_wire<7>(release_request{tok, exit_mode::retired, release_reason::stop,
                                note, nullptr, "token=1", true});
  check_wire<2>(forget_request{tok});
  check_wire<1>(confirmation{-4});
  check_wire<4>(internal::drop_hold{5, ec::fenced, ec::lease_expired, "x"});
  for (auto exit : {exit_mode::none, exit_mode::retired})
    check_wire<6>(
      work_result{ec::work_failed, "x", "", release_reason::stop, note, exit});
  check_wire<1>(internal::slot_stop{stop_mode::now});
  check_wire<11>(run_work{"w", true, duration{1}, duration{2}, 3, duration{4},
                          5, 6, "day", true, fleet::missed_mode::all});
  check_wire<2>(stop_runs{4, stop_mode::now});
  check_wire<2>(run_result{exit_mode::retired, 5});
  check_wire<5>(elect{"w", true, duration{1}, duration{2}, 3});
  check_wire<2>(resign{4, stop_mode::drain});
  check_wire<3>(replace_work_ids{{"v", "w"}, stop_mode::now, 7});
  check_wire<2>(replaced_work_ids{2, 3});
  check_wire<1>(internal::remove_work{{"v", "w"}});
  check_wire<0>(run_pool{});
  check_wire<2>(pool_result{6, 7});
  check_wire<1>(stop_pool{stop_mode::drain});
  check_wire<0>(get_active_slots{});
  check_wire<1>(active_slots{{"v", "", "w"}});
  check_wire<0>(sweep_now{});
  check_wire<1>(swept{8});
  check_wire<3>(lock_request{duration{14}, 15});
  check_wire<3>(lock_request{});
  check_wire<0>(unlock_request{});
  check_wire<0>(unlocked{});
  check_wire<1>(cancel_lock{16});
  check_wire<2>(close_lock{true, true});
  check_wire<0>(internal::flush{});
  check_wire<0>(internal::wake{});
  check_wire<2>(internal::slot_recall{ec::paused, "w"});
  check_wire<4>(internal::slot_is{11, internal::unit_phase::dead});
  check_wire<5>(internal::slot_sleeps{12, duration{13}, ec::not_due});
  // A RUNNER adds the sequel to the report that it has got.
  check_wire<9>(internal::run_report{tok, ec::fenced, ec::lease_expired, "x",
                                     exit_mode::retired, ec::fenced,
                                     ec::cancelled, release_reason::stop});
}

BOOST_AUTO_TEST_CASE(what_is_asked_of_a_fleet_arrives_whole) {
  using namespace fleet;
  const wish wanted{wish_kind::drain,      "s", "by", "why", 1, 2, true,
                    {{"w", {"a", 3, "b"}}}};
  check_wire(wanted);
  check_wire(member{"id", 1, "p", "h", "c",  "v",          2,  3,  4,  5, 6,
                    7,    8, 9,   10,  true, duration{11}, 12, 13, "r"});
  check_wire(member{.stopping = true,
                    .late_after = duration{1},
                    .only_triggered = true,
                    .own_failures = 2,
                    .is_succeeding = true,
                    .places = 3,
                    .list = 4,
                    .removals = 5,
                    .problems = {{"t", "p", "w"}},
                    .has_offers = true});
  check_wire(transfer{"a", 1, "b", 2, true});
  check_wire(unit_standing{.crashes = {1},
                           .crashed_attempts = {2},
                           .spent_attempts = 3,
                           .had_given_up = true,
                           .quarantine_limit = 4,
                           .failed_on = 5,
                           .failed_after = duration{6},
                           .missed_us = 7,
                           .is_named = true});
  check_wire(run_note{.given_up_us = 1, .every = duration{2}});
  check_wire(run_note{.is_afresh = true,
                      .list = 1,
                      .is_removed = true,
                      .is_place = true,
                      .is_lock = true,
                      .discarded_us = 2});
  check_wire<3>(view{1, {member{"id"}}, {wanted}});
  check_wire<0>(get_view{});
  check_wire<1>(find_holder{"w"});
  check_wire<8>(pause_request{"eu-", "by", "why", duration{1}, true,
                              duration{2}, duration{3}, true});
  check_wire<3>(running_unit{"w", "a", true});
  check_wire(pause_report{wanted, 1, {{"w"}}}, [](auto& a, auto& b) {
    return a.written == b.written && a.stopped == b.stopped
           && a.running.size() == b.running.size();
  });
  check_wire<2>(resume_request{"eu-", "a"});
  check_wire<2>(resume_report{{wanted}, {wanted, wanted}});
  check_wire<8>(handover_request{
    {"w"}, "a", "b", "by", "why", duration{1}, duration{2}, duration{3000}});
  check_wire<10>(trigger_request{
    "w", "by", "why", true, duration{1}, {"v"}, "p", "t", true, true});
  check_wire<6>(reset_request{"w", "by", "why", {"u", "v"}, "p", true});
  check_wire<3>(
    reset_report{true, 1, {{"w", ec::lease_held, "held", true, 2}}});
  check_wire<6>(trigger_report{
    "a",
    1,
    true,
    run_ending::failed,
    {.attempt = 2,
     .output = "x",
     .standing = unit_standing{.failures = 3, .settled = {{4, 5}}}},
    {{"w", ec::paused, "why", "a", 1, true}}});
  check_wire<6>(reset_request{"w", "by", "why"});
  check_wire<3>(reset_report{true, 1});
  check_wire<5>(
    handed_unit{"w", handover_result::lapsed, "a", "b", duration{1}});
  check_wire<3>(internal::slot_give_back{1, ec::paused, "x"});
  check_wire<3>(internal::slot_interrupt{1, ec::paused, "x"});
}

BOOST_AUTO_TEST_CASE(what_carries_a_window_cannot_be_written) {
  std::string bytes;
  BOOST_TEST(!internal::to_binary(grant{}, bytes));
  BOOST_TEST(!internal::to_binary(lock_grant{}, bytes));
  BOOST_TEST(!internal::to_binary(internal::keep{}, bytes));
}

BOOST_AUTO_TEST_CASE(values_that_an_enum_does_not_have_are_refused) {
  std::string bytes;
  BOOST_TEST_REQUIRE(internal::to_binary(
    release_request{some_token(), static_cast<exit_mode>(99)}, bytes));
  release_request request;
  BOOST_TEST(!internal::from_binary(bytes, request));
  bytes.clear();
  backend::outcome outcome;
  outcome.code = static_cast<ec>(200);
  BOOST_TEST_REQUIRE(internal::to_binary(outcome, bytes));
  BOOST_TEST(!internal::from_binary(bytes, outcome));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace messages_test
