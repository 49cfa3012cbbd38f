// SPDX-License-Identifier: Apache-2.0
//
// A pool as a service: its list changes, retired work stays retired, and only
// work that was done counts as done.
#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

namespace service_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;
using names = std::vector<std::string>;

/// A store that ignores the request to skip retired units, as a user's own
/// store may.
struct plain_store : backend::memory_store {
  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    std::vector<backend::operation> known{ops.begin(), ops.end()};
    for (auto& op : known)
      op.skips_retired = false;
    return memory_store::execute(known);
  }
};

struct fixture {
  /// Units named "once..." retire after a second, and all others go on.
  caf::behavior work(plain* self, const assignment& job) {
    begun.push_back(job.tok.work_id());
    jobs[job.tok.work_id()] = job;
    if (job.tok.work_id().starts_with("once"))
      post(self, 0).delay(1s).send(caf::actor{self});
    return {[=](int) { finish(self, job, retired()); }};
  }

  pool_options service(const std::string& holder = "a") {
    pool_options options;
    options.lease = kit.lease(holder);
    options.work = worker_from(
      [this](plain* self, const assignment& job) { return work(self, job); });
    options.fleet.name = "service";
    options.outlives_units = true;
    options.observer = events;
    return options;
  }

  /// Returns the options for a runner or a leader.
  template <class Options>
  Options single(const lease_actor& lease) {
    Options options;
    options.lease = lease;
    options.work = service().work;
    return options;
  }

  pool_actor start(const pool_options& options) {
    auto pool = kit.track(*spawn_pool(kit.sys, options));
    post_anon(pool, run_pool{});
    return pool;
  }

  replaced_work_ids replace(const pool_actor& pool, names ids) {
    auto got = kit.ask<replaced_work_ids>(work_list_of(pool),
                                          replace_work_ids{std::move(ids)});
    BOOST_TEST_REQUIRE(static_cast<bool>(got));
    return *got;
  }

  names active(const pool_actor& pool) {
    kit.advance(5s);
    auto got = kit.ask<active_slots>(pool, get_active_slots{})->work_ids;
    std::ranges::sort(got);
    return got;
  }

  ~fixture() {
    jobs.clear();
  }

  names begun;
  std::map<std::string, assignment> jobs;
  std::map<event_kind, names> seen;
  event_stream_ptr events = stream_events_to({[this](const event_view& x) {
    seen[x.kind].push_back(std::string{x.work_id}
                           + std::string{x.result.detail});
  }});
  test_kit<> kit;
};

BOOST_FIXTURE_TEST_SUITE(service_suite, fixture)

// -- changes to the pool's list of units --------------------------------------

// contract 414, 415
BOOST_AUTO_TEST_CASE(a_service_starts_empty_and_follows_each_list) {
  auto pool = start(service());
  BOOST_TEST(active(pool).empty());
  BOOST_TEST(replace(pool, {"a", "b", "a"}).added == 2u);
  BOOST_TEST(active(pool) == (names{"a", "b"}));
  auto change = replace(pool, {"b", "c"});
  BOOST_TEST((change.added == 1 && change.removed == 1));
  BOOST_TEST(kit.record("a")->exit == exit_mode::abandoned);
  BOOST_TEST(!kit.ask<replaced_work_ids>(work_list_of(pool),
                                         replace_work_ids{{"d", ""}}));
  BOOST_TEST(active(pool) == (names{"b", "c"}));
  for (const auto& ids : {names{}, names{"once"}, names{"once", "a"}}) {
    replace(pool, ids);
    kit.advance(1min);
  }
  BOOST_TEST(begun == (names{"a", "b", "c", "once", "a"}));
  post_anon(work_list_of(pool), replace_work_ids{});
  post_anon(work_list_of(pool), replace_work_ids{{"a"}});
  BOOST_TEST(active(pool) == names{"a"});
  replace(pool, {"once"});
  kit.advance(1min);
  BOOST_TEST(code_of(kit.ask<pool_result>(pool, run_pool{}).error())
             == ec::pool_running);
}

// contract 416
BOOST_AUTO_TEST_CASE(a_unit_that_is_added_after_the_end_runs_or_is_refused) {
  auto options = service();
  options.outlives_units = false;
  options.work_ids = {"once 1"};
  auto pool = kit.track(*spawn_pool(kit.sys, options));
  auto list = work_list_of(pool);
  BOOST_TEST(kit.ask<pool_result>(pool, run_pool{})->retired == 1u);
  post_anon(list, replace_work_ids{{"once 1", "once 2"}});
  kit.advance(1min);
  BOOST_TEST(begun.size() == 2u);
  post_anon(list, replace_work_ids{{"once 1", "once 2", "once 3"}});
  kit.run();
  BOOST_TEST(kit.ask<pool_result>(pool, run_pool{})->retired == 3u);
  post_anon(pool, stop_pool{});
  kit.run();
  post_anon(list, replace_work_ids{{"once 1", "once 2", "once 3", "once 4"}});
  kit.advance(1min);
  BOOST_TEST(begun.size() == 3u);
  BOOST_TEST(kit.ask<pool_result>(pool, run_pool{})->retired == 4u);
  BOOST_TEST(begun.size() == 4u);
  caf::anon_send_exit(options.lease, caf::exit_reason::user_shutdown);
  kit.advance(1min);
  BOOST_TEST(
    code_of(
      kit.ask<replaced_work_ids>(list, replace_work_ids{{"late"}}).error())
    == ec::cancelled);
}

// -- retired work -------------------------------------------------------------

// contract 417
BOOST_AUTO_TEST_CASE(a_member_that_stands_by_never_acquires_retired_work) {
  for (auto kind : {"greedy", "even", "alone", "schedule", "triggered"}) {
    BOOST_TEST_INFO_SCOPE(kind);
    auto id = std::string{"once "} + kind;
    const auto& first = kit.start(id, service().work, "first");
    auto options = service();
    options.work_ids = {id};
    options.outlives_units = false;
    options.fleet.enabled = !id.ends_with("alone");
    options.fleet.only_triggered = id.ends_with("triggered");
    options.fleet.weight = id.ends_with("even") ? 1 : 0;
    if (id.ends_with("schedule"))
      options.fleet.schedule.emplace("* * * * *");
    auto number = kit.record(id)->number;
    auto pool = kit.track(*spawn_pool(kit.sys, options));
    BOOST_TEST(kit.ask<pool_result>(pool, run_pool{}).value().retired == 1u);
    BOOST_TEST(first.exit == exit_mode::retired);
    BOOST_TEST(kit.record(id)->number == number);
    BOOST_TEST(std::exchange(begun, {}).size() == 1u);
    BOOST_TEST(std::exchange(seen[event_kind::slot_retired], {}) == names{id});
  }
}

// contract 417
BOOST_AUTO_TEST_CASE(retired_units_in_a_list_cost_no_acquire) {
  names ids{"open"};
  for (int i = 0; i < 2500; ++i)
    kit.set_state(ids.emplace_back("old " + std::to_string(i)), "",
                  exit_mode::retired);
  kit.lease("a", {.observer = events});
  auto options = service();
  options.max_held = 1;
  auto pool = start(options);
  replace(pool, ids);
  BOOST_TEST(active(pool) == names{"open"});
  BOOST_TEST(seen[event_kind::slot_retired].size() == 2500u);
  BOOST_TEST(seen[event_kind::acquire] == names{"open"});
}

// contract 417, 418
BOOST_AUTO_TEST_CASE(runs_and_elections_skip_retired_work_on_any_store) {
  auto older
    = kit.track(spawn_backend(kit.sys, std::make_unique<plain_store>()));
  for (const auto& lease :
       {kit.lease(),
        kit.track(*spawn_lease(kit.sys, older, {.holder_id = "a"}))}) {
    auto running = single<runner_options>(lease);
    auto leading = single<leader_options>(lease);
    auto runner = kit.track(*spawn_runner(kit.sys, running));
    auto leader = kit.track(*spawn_leader(kit.sys, leading));
    auto first = *kit.ask<run_result>(runner, run_work{"once"});
    for (auto got : {kit.ask<run_result>(runner, run_work{"once"}),
                     kit.ask<run_result>(leader, elect{"once"})}) {
      BOOST_TEST(got.value().exit == exit_mode::retired);
      BOOST_TEST((got->number == first.number) == (lease == kit.lease()));
    }
    // A place is no unit of work, and so is never retired.
    run_work in_place{.work_id = "once of one", .places = 1};
    first = *kit.ask<run_result>(runner, in_place);
    BOOST_TEST(kit.ask<run_result>(runner, in_place).value().number
               > first.number);
    BOOST_TEST(std::exchange(begun, {}).size() == 3u);
    BOOST_TEST(kit.ask<grant>(lease, acquire_request{"once"})->found.exit
               == exit_mode::retired);
  }
}

// -- what counts as done ------------------------------------------------------

// contract 419
BOOST_AUTO_TEST_CASE(the_normal_end_of_a_linked_actor_ends_no_work) {
  const auto& run = kit.start("w", service().work);
  kit.run();
  kit.sys.spawn([&](plain* self) {
    self->link_to(kit.lease());
    self->link_to(jobs["w"].hold);
  });
  kit.advance(5min);
  BOOST_TEST(!run.has_ended);
  BOOST_TEST(kit.record("w")->exit == exit_mode::none);
}

// contract 412
BOOST_AUTO_TEST_CASE(a_worker_that_follows_its_hold_has_not_succeeded) {
  auto options = service();
  options.afresh = true;
  options.work_ids = {"w"};
  kit.set_state("w", "40000");
  start(options);
  kit.run_until([&] { return !begun.empty(); });
  post_anon(options.lease, stop_request{jobs["w"].tok});
  kit.run_until([&] { return begun.size() == 2; });
  BOOST_TEST(jobs["w"].found.exit == exit_mode::abandoned);
  BOOST_TEST(jobs["w"].found.state.value_or("") == "40000");
}

// contract 368
BOOST_AUTO_TEST_CASE(a_final_state_is_progress_only_if_it_is_stored) {
  kit.lease("a", {.max_state_bytes = 10});
  auto options = service();
  options.work_ids = {"fits", "too large"};
  options.failures.quarantine_after = 3;
  std::map<std::string, int> runs;
  options.work = worker_from([&](plain* self, const assignment& job) {
    auto& id = job.tok.work_id();
    finish(self, job, failed("no", id + ' ' + std::to_string(++runs[id])));
  });
  start(options);
  kit.advance(1min);
  BOOST_TEST(runs["fits"] > 20);
  BOOST_TEST(runs["too large"] == 3);
  BOOST_TEST(seen[event_kind::slot_gave_up].size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_result_takes_a_codec) {
  struct even_only {
    static codec_result<std::string> encode(int n) {
      if (n % 2 != 0)
        return codec_error{ec::invalid_argument, "it is odd"};
      return std::to_string(n);
    }
  };

  auto done = completed().with_state(2, even_only{});
  BOOST_TEST((done.exit == exit_mode::finished && done.state == "2"));
  auto odd = completed().with_state(3, even_only{});
  BOOST_TEST((odd.code == ec::work_failed && odd.exit == exit_mode::none));
  BOOST_TEST((!odd.state && odd.detail.ends_with("it is odd")));
}

// -- progress -----------------------------------------------------------------

// contract 420
BOOST_AUTO_TEST_CASE(work_without_progress_fails_however_it_was_started) {
  auto pooled = service();
  pooled.work_ids = {"pool"};
  pooled.timing.backoff = 1h;
  auto running = single<runner_options>(kit.lease());
  auto leading = single<leader_options>(kit.lease());
  leading.observer = events;
  pooled.progress_within = running.progress_within = leading.progress_within
    = 20s;
  start(pooled);
  post_anon(kit.track(*spawn_runner(kit.sys, running)), run_work{"run"});
  post_anon(kit.track(*spawn_leader(kit.sys, leading)), elect{"term"});
  auto expect = [this](exit_mode exit) {
    BOOST_TEST(jobs.size() == 3u);
    for (auto& [id, job] : jobs)
      BOOST_TEST(kit.record(id)->exit == exit, id);
  };
  auto store = [this](const std::string& state, bool is_past_the_lease) {
    for (auto& [id, job] : jobs)
      if (is_past_the_lease)
        post_anon(
          kit.store(),
          store_request{{backend::operation::checkpoint(job.tok, 30s, state)}});
      else
        post_anon(job.lease, checkpoint_request{job.tok, state});
  };
  for (int i = 0; i < 10; ++i) {
    kit.advance(19s);
    store(i < 5 ? std::to_string(i) : "the same", i < 5);
  }
  kit.advance(15s);
  kit.take_store_away();
  kit.advance(6s);
  kit.bring_store_back();
  kit.advance(5s);
  expect(exit_mode::none);
  store("the last", false);
  kit.advance(19s);
  expect(exit_mode::none);
  kit.advance(2s);
  expect(exit_mode::abandoned);
  std::string why
    = "no checkpoint within 20s (progress.within), so it was stopped";
  BOOST_TEST(seen[event_kind::slot_backoff] == names{"pool" + why});
  BOOST_TEST(seen[event_kind::term_failed] == names{"term" + why});
}

// contract 420
BOOST_AUTO_TEST_CASE(another_member_takes_over_from_a_worker_that_cannot_end) {
  auto options = service();
  options.work_ids = {"1", "2"};
  options.fleet.share = fleet::share_mode::move;
  auto healthy = options;
  healthy.lease = kit.lease("b");
  options.lease = kit.lease("hung", {.ttl = 3s});
  options.progress_within = 5s;
  options.timing.grace = 1s;
  // An inbox serves as a stuck worker, because no message ends it.
  caf::strong_actor_ptr stuck;
  options.work = [&](caf::actor_system& sys, const assignment&) {
    stuck = internal::inbox::make(sys, [](auto&&...) {});
    return caf::actor_cast<caf::actor>(stuck);
  };
  auto pools = {start(options), start(healthy)};
  kit.run_until([&] { return !seen[event_kind::slot_stuck].empty(); });
  BOOST_TEST(begun.size() == 1u);
  BOOST_TEST(kit.run_until([&] { return begun.size() == 2; }, 20s));
  for (const auto& each : pools)
    post_anon(each, stop_pool{});
  internal::inbox::close(stuck);
  kit.run();
}

// contract 421
BOOST_AUTO_TEST_CASE(a_leader_alone_says_that_its_store_is_away) {
  names lines;
  auto options = single<leader_options>(kit.lease());
  options.observer = log_events(
    {.write = [&](bool, const std::string& line) { lines.push_back(line); }});
  options.policy.repeat = [](auto&&...) { return 1s; };
  kit.take_store_away();
  auto leader = *spawn_leader(kit.sys, options);
  post_anon(leader, elect{.name = "boss", .wait = true});
  kit.advance(1min);
  caf::anon_send_exit(leader, caf::exit_reason::kill);
  kit.run();
  BOOST_TEST_REQUIRE(!lines.empty());
  BOOST_TEST(lines[0].starts_with(internal::printable("boss")
                                  + " could not be contested: unavailable"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace service_test
