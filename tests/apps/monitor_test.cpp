// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/client.hpp"
#include "leasehold/http/fleet_page.hpp"
#include "leasehold/http/page.hpp"
#include "leasehold/http/server.hpp"
#include "leasehold/http/unit_page.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/metrics/metrics.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/metrics/session_board.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/store/query.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

using namespace leasehold;
using namespace leasehold::app;
using namespace std::chrono_literals;

namespace {

token token_of(std::string work_id, std::int64_t number) {
  return internal::token_access::make(std::move(work_id), "a", number, 1);
}

result_info failure(ec code) {
  result_info result;
  result.code = code;
  return result;
}

config::pool pool_named(std::string name, std::vector<std::string> work = {}) {
  config::pool result;
  result.name = std::move(name);
  result.work = std::move(work);
  result.ttl = 10s;
  result.margin = 100ms;
  return result;
}

struct monitor_fixture {
  logger log{log_level::error, log_format::text};
  outage_log outages{log};
  monitor watch{"a", "store", log, outages};

  std::vector<held_lease> held() const {
    return watch.held().held_at(std::chrono::steady_clock::now());
  }
};

struct pool_fixture : monitor_fixture {
  pool_watch pool = watch.add_pool(pool_named("p", {"w", "x"}));
  event_stream& events = *pool.events;
  token first = token_of("w", 1);

  unit_status unit(std::size_t index = 0) const {
    return watch.status().pools.at(0).units.at(index);
  }

  void grant(const token& tok) {
    events.on_event({.kind = event_kind::acquire, .tok = tok});
    events.on_event({.kind = event_kind::slot_acquired,
                     .tok = tok,
                     .found = {"state", exit_mode::expired, "b"}});
  }
};

struct election_fixture : monitor_fixture {
  event_stream_ptr events = watch.add_election(pool_named("e")).events;

  election_status election() const {
    return watch.status().elections.at(0);
  }
};

/// Answers whatever the test says, and does nothing.
struct told_session : backend::store {
  std::function<ec()> answer;

  explicit told_session(std::function<ec()> f) : answer(std::move(f)) {
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    std::vector<backend::outcome> result(ops.size());
    result.back().code = answer();
    return result;
  }

  backend::listing list(const backend::list_query&) override {
    backend::listing result;
    result.code = answer();
    return result;
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    backend::sweep_result result;
    result.code = answer();
    return result;
  }
};

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(pool_board_suite, pool_fixture)

BOOST_AUTO_TEST_CASE(a_unit_goes_through_its_phases) {
  BOOST_TEST((unit().phase == shown_phase::acquiring));
  events.on_event({.kind = event_kind::acquire,
                   .work_id = "w",
                   .result = failure(ec::lease_held)});
  BOOST_TEST((unit().phase == shown_phase::elsewhere));
  grant(first);
  BOOST_TEST((unit().phase == shown_phase::running));
  BOOST_TEST(unit().number == 1);
  BOOST_TEST(unit().prior_holder == "b");
  BOOST_TEST(unit().state_bytes.value() == 5u);
  BOOST_TEST(!unit().stored_at);
  events.on_event(
    {.kind = event_kind::checkpoint, .tok = first, .state_bytes = 7});
  BOOST_TEST(unit().state_bytes.value() == 7u);
  BOOST_TEST(unit().stored_at.has_value());
  events.on_event(
    {.kind = event_kind::release, .tok = first, .exit = exit_mode::abandoned});
  events.on_event({.kind = event_kind::slot_released,
                   .tok = first,
                   .exit = exit_mode::abandoned});
  events.on_event({.kind = event_kind::slot_backoff,
                   .tok = first,
                   .work_id = "w",
                   .result = {.code = ec::work_failed, .detail = "it broke"},
                   .span = 1s});
  BOOST_TEST((unit().phase == shown_phase::backoff));
  BOOST_TEST(unit().number == 0);
  BOOST_TEST(unit().problem == "it broke");
  BOOST_TEST((unit(1).phase == shown_phase::acquiring));
}

BOOST_AUTO_TEST_CASE(what_the_store_gave_to_others_is_not_held) {
  grant(first);
  events.on_event({.kind = event_kind::release,
                   .tok = first,
                   .result = failure(ec::unavailable),
                   .exit = exit_mode::finished});
  BOOST_TEST(unit().number == 1);
  events.on_event({.kind = event_kind::acquire,
                   .work_id = "w",
                   .result = failure(ec::lease_held)});
  BOOST_TEST(unit().number == 0);
}

BOOST_AUTO_TEST_CASE(failures_of_the_store_are_not_those_of_the_work) {
  events.on_event({.kind = event_kind::slot_backoff,
                   .work_id = "w",
                   .result = {.code = ec::unavailable, .detail = "no store"},
                   .span = 1s});
  BOOST_TEST(unit().failures_in_a_row == 0u);
  events.on_event({.kind = event_kind::slot_backoff,
                   .tok = first,
                   .work_id = "w",
                   .result = {.code = ec::work_failed, .detail = "it broke"},
                   .span = 1s});
  BOOST_TEST(unit().failures_in_a_row == 1u);
}

BOOST_AUTO_TEST_CASE(an_answer_to_an_older_token_changes_nothing) {
  grant(first);
  auto second = token_of("w", 2);
  grant(second);
  events.on_event({.kind = event_kind::lost, .tok = first});
  events.on_event(
    {.kind = event_kind::release, .tok = first, .exit = exit_mode::finished});
  BOOST_TEST(unit().number == 2);
  BOOST_TEST((unit().phase == shown_phase::running));
}

BOOST_AUTO_TEST_CASE(a_lease_that_could_not_be_released_is_still_held) {
  grant(first);
  events.on_event({.kind = event_kind::release,
                   .tok = first,
                   .result = failure(ec::unavailable),
                   .exit = exit_mode::finished});
  BOOST_TEST(unit().number == 1);
  events.on_event({.kind = event_kind::release,
                   .tok = first,
                   .result = failure(ec::fenced),
                   .exit = exit_mode::finished});
  BOOST_TEST(unit().number == 0);
}

BOOST_AUTO_TEST_CASE(units_that_stay_keep_what_is_known_of_them) {
  grant(first);
  watch.set_work("p", {"new", "w"});
  BOOST_TEST(unit(0).work_id == "new");
  BOOST_TEST((unit(1).phase == shown_phase::running));
  // Of one that left.
  events.on_event({.kind = event_kind::acquire,
                   .work_id = "x",
                   .result = failure(ec::lease_held)});
  BOOST_TEST(watch.status().pools.at(0).units.size() == 2u);
}

BOOST_AUTO_TEST_CASE(status_and_exit_report_agree_on_what_is_held) {
  grant(first);
  grant(token_of("x", 1));
  BOOST_TEST(held().size() == 2u);
  // No release follows a final checkpoint that was fenced.
  events.on_event({.kind = event_kind::checkpoint,
                   .tok = first,
                   .result = failure(ec::fenced),
                   .state_bytes = 7});
  BOOST_TEST(unit(0).number == 0);
  BOOST_TEST(unit(1).number == 1);
  BOOST_TEST_REQUIRE(held().size() == 1u);
  BOOST_TEST(held()[0].tok.work_id() == "x");
}

BOOST_AUTO_TEST_CASE(a_loss_that_a_checkpoint_found_first_stops_the_unit) {
  grant(first);
  events.on_event({.kind = event_kind::checkpoint,
                   .tok = first,
                   .result = failure(ec::fenced),
                   .state_bytes = 7});
  events.on_event(
    {.kind = event_kind::lost, .tok = first, .result = {ec::fenced}});
  BOOST_TEST((unit().phase == shown_phase::stopping));
  BOOST_TEST(unit().problem == to_string(ec::fenced));
}

BOOST_AUTO_TEST_CASE(a_renewal_moves_the_window_from_before_its_request) {
  events.on_event({.kind = event_kind::acquire,
                   .tok = first,
                   .work_id = "w",
                   .result = {.took = 5s}});
  auto before = std::chrono::steady_clock::now();
  BOOST_TEST((unit().window_end <= before + 4900ms));
  events.on_event({.kind = event_kind::renew,
                   .tok = first,
                   .result = failure(ec::unavailable),
                   .attempt = 1,
                   .window_left = 4s});
  BOOST_TEST((unit().window_end <= before + 4900ms));
  events.on_event(
    {.kind = event_kind::renew, .tok = first, .attempt = 2, .window_left = 4s});
  BOOST_TEST((unit().window_end >= before + 9900ms));
}

BOOST_AUTO_TEST_CASE(a_failed_release_is_reported_wherever_its_unit_went) {
  grant(first);
  events.on_event({.kind = event_kind::release,
                   .tok = first,
                   .result = {.code = ec::unavailable, .detail = "no store"},
                   .exit = exit_mode::finished});
  events.on_event({.kind = event_kind::fleet_elsewhere, .work_id = "w"});
  BOOST_TEST((unit().phase == shown_phase::elsewhere));
  BOOST_TEST(unit().number == 0);
  watch.remove_pool("p");
  BOOST_TEST_REQUIRE(held().size() == 1u);
  BOOST_TEST(held()[0].pool == "p");
  BOOST_TEST(held()[0].problem == "no store");
}

BOOST_AUTO_TEST_CASE(a_lease_counts_only_for_the_pool_that_acquired_it) {
  grant(first);
  watch.remove_pool("p");
  watch.add_pool(pool_named("q", {"w"}));
  BOOST_TEST(unit().number == 0);
}

BOOST_AUTO_TEST_CASE(a_removed_pool_leaves_no_series) {
  watch.add_pool(pool_named("q"));
  watch.remove_pool("p");
  grant(first);
  auto text = watch.render_metrics();
  BOOST_TEST(text.find("pool=\"p\"") == text.npos);
  BOOST_TEST(text.find("\"granted\",pool=\"q\"") != text.npos);
}

BOOST_AUTO_TEST_CASE(names_in_metrics_are_escaped_and_bounded) {
  watch.add_pool(pool_named("\x1b"));
  watch.add_election(pool_named("\r"));
  watch.add_pool(pool_named(std::string(600, 'x')));
  auto text = watch.render_metrics();
  BOOST_TEST(text.find_first_of("\x1b\r") == text.npos);
  BOOST_TEST(text.find(std::string(100, 'x')) == text.npos);
  BOOST_TEST(text.find("TYPE leasehold_losses")
             == text.rfind("TYPE leasehold_losses"));
}

BOOST_AUTO_TEST_CASE(readers_get_each_event_in_their_order) {
  std::string seen;
  auto reader = [&seen](const char* name) {
    return [&seen, name](const event_view& x) {
      seen.append(name).append(x.work_id);
    };
  };
  auto stream = stream_events_to({reader(" 1"), reader(" 2")});
  stream->on_event({.kind = event_kind::overrun,
                    .tok = first,
                    .result = {.code = ec::fenced}});
  stream->on_event({.kind = event_kind::slot_dead,
                    .work_id = "x",
                    .result = {.code = ec::work_permanent}});
  stream->on_event({.kind = event_kind::fleet_elsewhere, .work_id = "y"});
  BOOST_TEST(seen == " 1w 2w 1x 2x 1y 2y");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_FIXTURE_TEST_SUITE(election_board_suite, election_fixture)

BOOST_AUTO_TEST_CASE(a_term_ends_with_its_lease) {
  auto first = token_of("e", 1);
  events->on_event({.kind = event_kind::elected, .tok = first});
  BOOST_TEST(election().number == 1);
  // The work failed: nothing but the release tells of it.
  events->on_event(
    {.kind = event_kind::release, .tok = first, .exit = exit_mode::abandoned});
  BOOST_TEST(election().number == 0);
  auto second = token_of("e", 2);
  events->on_event({.kind = event_kind::elected, .tok = second});
  events->on_event(
    {.kind = event_kind::release, .tok = first, .exit = exit_mode::abandoned});
  BOOST_TEST(election().number == 2);
  events->on_event({.kind = event_kind::lost, .tok = second});
  events->on_event({.kind = event_kind::leader_lost,
                    .tok = second,
                    .result = {.code = ec::fenced}});
  BOOST_TEST(election().number == 0);
  BOOST_TEST(election().elected == 2u);
  BOOST_TEST(election().lost == 1u);
}

BOOST_AUTO_TEST_CASE(a_term_that_others_have_ended_is_over) {
  events->on_event({.kind = event_kind::elected, .tok = token_of("e", 1)});
  events->on_event({.kind = event_kind::release,
                    .tok = token_of("e", 1),
                    .result = failure(ec::fenced),
                    .exit = exit_mode::abandoned});
  BOOST_TEST(election().number == 0);
  events->on_event({.kind = event_kind::elected, .tok = token_of("e", 3)});
  events->on_event({.kind = event_kind::release,
                    .tok = token_of("e", 3),
                    .result = failure(ec::unavailable),
                    .exit = exit_mode::abandoned});
  events->on_event({.kind = event_kind::acquire,
                    .work_id = "e",
                    .result = failure(ec::lease_held)});
  BOOST_TEST(election().number == 0);
}

BOOST_AUTO_TEST_CASE(nobody_has_to_lead_what_is_done_for_good) {
  events->on_event({.kind = event_kind::elected, .tok = token_of("e", 1)});
  events->on_event({.kind = event_kind::relinquished,
                    .tok = token_of("e", 1),
                    .exit = exit_mode::retired});
  BOOST_TEST(!contains(watch.render_metrics(), "leasehold_leader{"));
}

BOOST_AUTO_TEST_CASE(metrics_tell_who_leads) {
  events->on_event({.kind = event_kind::elected, .tok = token_of("e", 1)});
  auto text = watch.render_metrics();
  BOOST_TEST(contains(text, "leasehold_leader{election=\"e\"} 1"));
  BOOST_TEST(contains(text, "leasehold_leader_changes_total{change=\"elected\","
                            "election=\"e\"} 1"));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(session_board_suite)

BOOST_AUTO_TEST_CASE(sessions_are_counted_by_what_they_do) {
  using counts = session_board::counts; // idle, busy, down
  session_board board;
  auto answer = ec::none;
  auto session = board.watch(std::make_unique<told_session>([&] {
    BOOST_TEST((board.count() == counts{1, 1, 0}));
    return answer;
  }));
  auto other
    = board.watch(std::make_unique<told_session>([] { return ec::none; }));
  BOOST_TEST((board.count() == counts{2, 0, 0}));
  std::vector<backend::operation> ops(2);
  session->execute(ops);
  BOOST_TEST((board.count() == counts{2, 0, 0}));
  // A store that refuses is there.
  answer = ec::lease_held;
  session->execute(ops);
  BOOST_TEST((board.count() == counts{2, 0, 0}));
  answer = ec::unknown_outcome;
  session->execute(ops);
  BOOST_TEST((board.count() == counts{1, 0, 1}));
  answer = ec::none;
  session->list({});
  BOOST_TEST((board.count() == counts{2, 0, 0}));
  answer = ec::unavailable;
  session->sweep({});
  BOOST_TEST((board.count() == counts{1, 0, 1}));
  // A session that is not used again is no longer down once the store is back.
  other->list({});
  BOOST_TEST((board.count() == counts{2, 0, 0}));
  session->sweep({});
  session.reset();
  other.reset();
  BOOST_TEST((board.count() == counts{}));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(health_suite)

BOOST_AUTO_TEST_CASE(a_process_is_ready_once_the_store_was_seen_well) {
  process_status x;
  BOOST_TEST(!is_ready(check_health(x)));
  x.store.known = true;
  BOOST_TEST(is_ready(check_health(x)));
  x.outage = true;
  BOOST_TEST(!is_ready(check_health(x)));
  x.outage = false;
  x.draining = true;
  BOOST_TEST(!is_ready(check_health(x)));
}

BOOST_AUTO_TEST_CASE(a_good_look_at_the_store_ends_an_outage) {
  logger log{log_level::error, log_format::text};
  outage_log outages{log, 1500ms};
  monitor watch{"a", "store", log, outages};
  outages.read({.kind = event_kind::renew, .result = failure(ec::unavailable)});
  BOOST_TEST(watch.status().outage);
  // Not before all sessions may be back.
  store_status good;
  watch.note_store(good);
  BOOST_TEST(watch.status().outage);
  auto end = std::chrono::steady_clock::now() + 30s;
  while (watch.status().outage && std::chrono::steady_clock::now() < end)
    watch.note_store(good);
  BOOST_TEST(!watch.status().outage);
}

BOOST_AUTO_TEST_CASE(a_missing_table_is_told_from_a_store_that_is_down) {
  process_status x;
  x.store.known = true;
  x.store.code = ec::store_failed;
  x.store.also = ec::schema_missing;
  for (auto& check : check_health(x))
    BOOST_TEST(check.good == (check.name != "schema"), check.name);
  x.store.code = ec::unavailable;
  x.store.also = ec::none;
  for (auto& check : check_health(x))
    BOOST_TEST(check.good == (check.name != "store"), check.name);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(http_suite)

BOOST_AUTO_TEST_CASE(nothing_in_an_id_is_markup) {
  BOOST_TEST(http::html{"<a href=\"x\" b='c'>&"}.source()
             == "&lt;a href=&quot;x&quot; b=&#39;c&#39;&gt;&amp;");
  BOOST_TEST(http::html{"a\nb\x1b"}.source() == "a\\nb\\u001b");
}

BOOST_AUTO_TEST_CASE(only_the_pattern_is_markup) {
  using http::markup;
  std::string text = "<{}>";
  BOOST_TEST(
    markup("<b>{}{}{}</b>", text, std::string_view{text}, "<{}>").source()
    == "<b>&lt;{}&gt;&lt;{}&gt;&lt;{}&gt;</b>");
  BOOST_TEST((markup("<br>") + text + "&").source() == "<br>&lt;{}&gt;&amp;");
  // A fragment is not escaped again.
  BOOST_TEST(markup("<p>{} {:.1f}</p>", markup("<b>{}</b>", "&"), 0.5).source()
             == "<p><b>&amp;</b> 0.5</p>");
}

BOOST_AUTO_TEST_CASE(hostile_text_stays_text_on_the_pages_of_the_fleet) {
  std::string evil = "\"'><script>";
  constexpr std::int64_t now_us = 1'000'000'000;
  auto all = std::make_shared<fleet::overview>();
  all->fleet.now_us = now_us;
  all->fleet.members.push_back(
    {.pool = evil, .holder_id = evil, .version = evil});
  all->fleet.wishes.push_back({.subject = evil, .by = evil, .reason = evil});
  // Enough units for the map and a second page, in every condition.
  for (std::size_t i = 10; i < 70; ++i) {
    auto& unit = all->units.emplace_back();
    unit.work_id = evil + std::to_string(i);
    unit.pool = evil;
    unit.condition
      = static_cast<fleet::unit_condition>(i % fleet::unit_condition_count);
    unit.runs.push_back({evil, 3, run_ending::running, now_us - 1000});
    unit.runs.push_back(
      {evil, 2, run_ending::failed, now_us - 3000, now_us - 2000});
    unit.runs.back().note.detail = evil;
    unit.runs.push_back(
      {evil + "2", 1, run_ending::crashed, now_us - 5000, now_us - 4000});
  }
  fleet_snapshot seen{all, {ec::unavailable, ec::none, evil}, evil};
  http::holder_colors colors;
  seen.holders = std::make_shared<run_holders>(
    run_holders{{evil, true}, {evil + "2", false}});
  colors.update(seen);
  auto check = [](const std::string& page) {
    BOOST_TEST(contains(page, "&quot;&#39;&gt;&lt;script&gt;"));
    BOOST_TEST(!contains(page, "<script"));
    BOOST_TEST(!contains(page, "\"'"));
    // Neither markup nor links are escaped twice.
    BOOST_TEST(!contains(page, "&lt;/"));
    BOOST_TEST(!contains(page, "&amp;amp;"));
  };
  for (auto& query :
       std::vector<http::page_query>{{},
                                     {.holder = evil},
                                     {.text = evil, .is_searching = true},
                                     {.failure = "failed"}})
    check(http::make_fleet_page({}, seen, colors, query));
  for (auto& id : {evil + "10", evil})
    check(http::make_unit_page({}, seen, colors, {.id = id}).body);
}

BOOST_AUTO_TEST_CASE(a_page_escapes_all_that_others_may_choose) {
  process_status x;
  auto evil = std::string{"<script>"};
  x.version = x.holder_id = x.store_name = evil;
  x.store.known = true;
  x.store.code = ec::unavailable;
  x.store.detail = evil;
  x.events = {evil};
  unit_status unit;
  unit.work_id = unit.problem = unit.prior_holder = evil;
  pool_status pool{evil, 0, 10s, {}};
  for (std::size_t i = 0; i < unit_phase_names.size(); ++i) {
    unit.phase = static_cast<shown_phase>(i);
    pool.units.push_back(unit);
  }
  x.pools.push_back(pool);
  election_status election;
  election.name = election.prior_holder = evil;
  election.number = 1;
  x.elections.push_back(election);
  BOOST_TEST(!contains(http::make_page(x), evil));
}

BOOST_AUTO_TEST_CASE(a_clock_that_is_far_off_is_worth_a_word) {
  auto warning = [](duration off) {
    backend::store_options options;
    options.clock
      = [off, ours = system_store_clock()] { return ours() + off.count(); };
    return clock_warning(std::get<backend::store_source>(
      backend::store_source::parse("memory:", options)));
  };
  BOOST_TEST(warning(0s) == "");
  BOOST_TEST(warning(1s) == "");
  BOOST_TEST(contains(warning(90s), "its clock is 1m30s ahead of ours"));
  BOOST_TEST(contains(warning(-1h), "its clock is 1h behind ours"));
}

BOOST_AUTO_TEST_CASE(endpoints_are_read_with_care) {
  auto good = http::parse_endpoint("http://[::1]:9470/");
  BOOST_TEST_REQUIRE(good.has_value());
  BOOST_TEST(good->host == "::1");
  BOOST_TEST(good->port == 9470);
  for (auto* bad : {"", "x", ":1", "h:", "h:65536", "h:0", "u:p@h:1",
                    "https://h:1", "h/x:1", "h:1x"})
    BOOST_TEST(!http::parse_endpoint(bad), bad);
}

BOOST_AUTO_TEST_CASE(a_probe_does_not_wait_for_a_document) {
  std::promise<void> probed;
  auto is_probed = probed.get_future().share();
  http::server server{{"127.0.0.1:0", {}, {"/probe"}},
                      [&](const http::request& x) -> http::response {
                        if (x.path != "/probe")
                          is_probed.wait();
                        return {200, "text/plain", x.path + '|' + x.query};
                      }};
  auto at = http::parse_endpoint(server.address());
  auto slow = std::async(std::launch::async,
                         [&] { return http::get(*at, "/slow?a=b", 60s); });
  BOOST_TEST(http::get(*at, "/probe", 60s).body == "/probe|");
  probed.set_value();
  BOOST_TEST(slow.get().body == "/slow|a=b");
}

BOOST_AUTO_TEST_CASE(a_server_ends_while_somebody_waits) {
  std::promise<void> asked;
  std::promise<void> gone;
  std::optional<http::server> server;
  server.emplace(http::server_options{"127.0.0.1:0", {}, {}},
                 [&](const http::request&) -> http::response {
                   asked.set_value();
                   gone.get_future().wait();
                   return {};
                 });
  auto at = http::parse_endpoint(server->address());
  auto asker = std::async(std::launch::async, [&] {
    auto got = http::get(*at, "/", 60s);
    gone.set_value();
    return got.status;
  });
  asked.get_future().wait();
  server.reset();
  BOOST_TEST(asker.get() == 0);
}

BOOST_AUTO_TEST_CASE(a_handler_that_throws_is_an_answer) {
  http::server server{{"127.0.0.1:0", {}, {}},
                      [](const http::request&) -> http::response {
                        throw std::runtime_error{"it broke"};
                      }};
  auto got = http::get(*http::parse_endpoint(server.address()), "/", 60s);
  BOOST_TEST(got.status == 500);
  BOOST_TEST(got.body == "it broke\n");
}

BOOST_AUTO_TEST_SUITE_END()
