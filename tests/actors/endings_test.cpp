// SPDX-License-Identifier: Apache-2.0
//
// The end of a run loses no checkpoint, and hides neither a hang nor the work
// that a child has left.
#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/run_history.hpp"
#include "leasehold/state_trail.hpp"
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

namespace endings_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;

/// The README's worker, which ends with `last`.
caf::behavior do_steps(plain* self, const assignment& job,
                       const work_result& last, std::string* steps) {
  for (auto n = std::stoi(job.found.state.value_or("0")); n < 6;)
    post(self, ++n).send(caf::actor{self});
  return {[=](int step) {
    *steps += std::to_string(step);
    if (step == 6)
      return finish(self, job, last);
    checkpoint(self, job, std::to_string(step)).await([](confirmation) {});
  }};
}

/// A worker that ends with `last` when it is asked to stop.
caf::behavior end_at_stop(plain* self, const assignment& job,
                          const work_result& last) {
  return exit_aware(
    self, [=](caf::exit_msg&) { finish(self, job, last); },
    [](int n) { return n; });
}

struct fixture {
  pool_options nightly(const std::string& id, worker_factory work) {
    pool_options options;
    options.lease = kit.lease();
    options.work_ids = {id};
    options.work = std::move(work);
    options.timing.rerun = options.timing.backoff = 24h;
    return options;
  }

  pool_actor start(const pool_options& options) {
    auto pool = kit.track(*spawn_pool(kit.sys, options));
    post_anon(pool, run_pool{});
    return pool;
  }

  /// Starts the work of `pooled` in a pool, a runner or a leader.
  void start_in(const std::string& way, const pool_options& pooled) {
    auto like_pool = [&pooled](auto options) {
      options.lease = pooled.lease;
      options.work = pooled.work;
      options.progress_within = pooled.progress_within;
      options.policy.explains_losses = true;
      return options;
    };
    auto& id = pooled.work_ids.front();
    auto running = like_pool(runner_options{});
    running.time_limit = pooled.failures.time_limit;
    if (way.starts_with("pool"))
      start(pooled);
    else if (way.starts_with("runner"))
      post_anon(kit.track(*spawn_runner(kit.sys, running)), run_work{id});
    else
      post_anon(kit.track(*spawn_leader(kit.sys, like_pool(leader_options{}))),
                elect{id});
  }

  /// Starts work on the unit `way`, with the limit that its name says.
  void start_limited(const std::string& way, worker_factory work) {
    auto options = nightly(way, std::move(work));
    (way.ends_with("time") ? options.failures.time_limit
                           : options.progress_within)
      = 5s;
    start_in(way, options);
  }

  run_record last_run(const std::string& id) {
    list_request request;
    request.query = {.work_id = id, .with_details = true, .with_history = true};
    auto got = kit.ask<backend::listing>(kit.store(), request).value();
    return runs_of(got.rows.at(0), got.now_us).at(0);
  }

  /// A worker that sends a row to a child, and ends. The child does what the
  /// work ID says.
  worker_factory hand_to_child() {
    // It answers after as many seconds as it is told.
    auto slow = kit.track(kit.sys.spawn([](plain* self) {
      auto answer = std::make_shared<caf::response_promise>();
      return caf::behavior{
        [=](int seconds) {
          *answer = self->make_response_promise();
          post(self, true).delay(seconds * 1s).send(caf::actor{self});
        },
        [=](bool) { answer->deliver(0); }};
    }));
    auto child = [slow, this](plain* me, const assignment& job) {
      return caf::behavior{[=, this, id = job.tok.work_id()](int row) {
        auto ask = [&](int seconds) {
          post(me, seconds).request(slow, 1h).then([this](int) { ++rows; });
        };
        if (id.ends_with("loops") && ++rows < 1000)
          post(me, row).send(caf::actor{me});
        if (id.ends_with("echoes") && ++rows < 1000)
          post_anon(caf::actor{me}, row);
        if (id.ends_with("ticks"))
          post(me, row).delay(1ms).send(caf::actor{me});
        if (id.ends_with("asks"))
          ask(9);
        if (id.ends_with("hangs"))
          ask(11);
        if (id.ends_with("fails"))
          finish(me, job, failed("disk full"));
        if (id.ends_with("awaits"))
          checkpoint(me, job, "row").await([this](confirmation) { ++rows; });
      }};
    };
    return worker_from([child](plain* self, const assignment& job) {
      post(self, 1).send(
        spawn_worker_child<caf::linked>(self, job, child, job));
      finish(self, job, succeeded("done"));
    });
  }

  const std::vector<std::string> limited_ways{"pool time", "pool progress",
                                              "runner time", "runner progress",
                                              "leader progress"};
  int rows = 0;
  test_kit<> kit;
};

BOOST_FIXTURE_TEST_SUITE(endings_suite, fixture)

// contract 135
BOOST_AUTO_TEST_CASE(a_deploy_at_any_step_repeats_one_step_at_most) {
  for (const auto& last : {completed(""), succeeded("")}) {
    for (std::size_t done = 0; done <= 6; ++done) {
      std::string steps;
      auto id = to_string(last.exit) + std::to_string(done);
      auto options = nightly(id, worker_from(do_steps, last, &steps));
      auto old_pool = start(options);
      kit.run_until([&] { return kit.record(id) && steps.size() >= done; });
      post_anon(old_pool, stop_pool{});
      kit.advance(20s);
      auto new_pool = start(options);
      kit.advance(1min);
      post_anon(new_pool, stop_pool{});
      auto may_repeat = last.exit == exit_mode::none;
      BOOST_TEST((steps == "123456" || (may_repeat && steps == "1234566")),
                 id << ": " << steps);
      BOOST_TEST(!kit.state(id));
    }
  }
}

// contract 135
BOOST_AUTO_TEST_CASE(
  a_success_past_a_limit_stores_its_state_unless_it_is_empty) {
  for (const auto& way : limited_ways) {
    for (std::string last : {"", "6"}) {
      auto id = std::string{way}.insert(way.find(' '), last);
      kit.set_state(id, "5");
      auto result = succeeded(last);
      result.note.detail = "40 rows";
      start_limited(id, worker_from(end_at_stop, result));
      kit.advance(20s);
      BOOST_TEST(to_string(last_run(id).ending) == "failed", id);
      BOOST_TEST(last_run(id).note.detail.ends_with("; 40 rows"), id);
      BOOST_TEST(kit.state(id).value_or("") == (last.empty() ? "5" : "6"), id);
    }
  }
}

// contract 135, 146
BOOST_AUTO_TEST_CASE(a_stopped_runner_keeps_the_checkpoint_unless_it_is_done) {
  kit.set_state("w", "5");
  const auto& run = kit.start("w", worker_from(end_at_stop, succeeded("")));
  BOOST_TEST(kit.stop(run));
  BOOST_TEST(code_of(run.error) == ec::cancelled);
  BOOST_TEST(kit.record("w")->exit == exit_mode::abandoned);
  BOOST_TEST(kit.state("w").value_or("") == "5");
  const auto& next = kit.start("w", worker_from(end_at_stop, completed("")));
  BOOST_TEST(kit.stop(next));
  BOOST_TEST((!next.error && next.exit == exit_mode::finished));
  BOOST_TEST(!kit.state("w"));
}

// contract 135
BOOST_AUTO_TEST_CASE(a_stopped_singleton_stores_even_an_empty_state) {
  kit.set_state("w", "5");
  auto pool
    = start(nightly("w", reachable(worker_from(end_at_stop, succeeded("")))));
  kit.advance(10s);
  post_anon(pool, stop_pool{});
  kit.advance(20s);
  BOOST_TEST(!kit.state("w"));
}

// contract 453
BOOST_AUTO_TEST_CASE(children_get_the_whole_grace_period_for_their_work) {
  auto work = hand_to_child();
  for (const auto& [id, expected] : std::map<std::string, int>{{"loops", 1000},
                                                               {"echoes", 1000},
                                                               {"asks", 1},
                                                               {"awaits", 1},
                                                               {"ticks", 0}}) {
    BOOST_TEST_INFO_SCOPE(id);
    const auto& run = kit.start(id, work);
    BOOST_TEST((kit.await(run, id == "asks" ? 9001ms : 1ms) && !run.error));
    BOOST_TEST(std::exchange(rows, 0) == expected);
    BOOST_TEST(kit.state(id).value_or("") == "done");
  }
}

// contract 453
BOOST_AUTO_TEST_CASE(work_that_a_child_has_left_fails_the_run) {
  auto work = hand_to_child();
  for (const auto& [id, left] : std::map<std::string, std::string>{
         {"hangs", "still had work at the end of the grace period"},
         {"fails", "disk full"}}) {
    BOOST_TEST_INFO_SCOPE(id);
    const auto& run = kit.start(id, work);
    BOOST_TEST((kit.await(run) && code_of(run.error) == ec::work_failed));
    BOOST_TEST(to_string(last_run(id).ending) == "failed");
    BOOST_TEST(last_run(id).note.detail.find(left) != std::string::npos);
    BOOST_TEST(!kit.state(id));
  }
}

// contract 454
BOOST_AUTO_TEST_CASE(work_that_cannot_end_has_failed_for_its_limit) {
  for (const auto& way : limited_ways) {
    BOOST_TEST_INFO_SCOPE(way);
    // An inbox serves as a stuck worker, because no message ends it.
    auto stuck = internal::inbox::make(kit.sys, [](auto&&...) {});
    start_limited(
      way, [stuck](auto&&...) { return caf::actor_cast<caf::actor>(stuck); });
    auto check_history = [&] {
      kit.advance(2min);
      auto run = last_run(way);
      BOOST_TEST(to_string(run.ending) == "failed");
      BOOST_TEST(run.note.detail.starts_with(
                   way.ends_with("time")
                     ? "it did not end within its time limit of 5s"
                     : "no checkpoint within 5s"),
                 run.note.detail);
    };
    check_history();
    internal::inbox::close(stuck);
    check_history();
  }
}

BOOST_AUTO_TEST_CASE(the_exit_reason_of_a_worker_that_throws_reads_as_that) {
  std::string said;
  kit.await(kit.start("w", worker_from([&](plain* self, const assignment&) {
                        self->attach_functor(
                          [&](const caf::error& why) { said = render(why); });
                        throw std::runtime_error{"disk full"};
                      })));
  BOOST_TEST(said.find("thrown an exception") != said.npos, said);
  BOOST_TEST(said.find("disk full") != said.npos, said);
}

// contract 563
BOOST_AUTO_TEST_CASE(a_worker_without_a_result_fails_and_is_not_repeated) {
  auto runs = 0;
  auto options
    = nightly("w", worker_from([&runs](const assignment&) { ++runs; }));
  options.timing = {};
  start(options);
  kit.advance(1h);
  BOOST_TEST(runs == 1);
  BOOST_TEST(to_string(last_run("w").ending) == "failed");
  BOOST_TEST(last_run("w").note.detail.contains("call finish"));
}

// contract 563
BOOST_AUTO_TEST_CASE(a_worker_that_just_quits_at_a_stop_has_not_failed) {
  const auto& run
    = kit.start("w", worker_from([](plain* self, const assignment&) {
                  return exit_aware(
                    self, [self](caf::exit_msg&) { self->quit(); }, [](int) {});
                }));
  BOOST_TEST(kit.stop(run));
  BOOST_TEST(code_of(run.error) == ec::cancelled);
  BOOST_TEST(to_string(last_run("w").ending) == "stopped");
}

// contract 145
BOOST_AUTO_TEST_CASE(a_factory_that_throws_is_released_after_its_children) {
  auto held_at_end = false;
  const auto& run = kit.start(
    "w", [&](caf::actor_system& sys, const assignment& job) -> caf::actor {
      auto child = spawn_worker_child(
        &sys, job, [](plain*) -> caf::behavior { return {[](int) {}}; });
      child->attach_functor([&held_at_end, hold = job.hold] {
        held_at_end
          = !internal::is_gone(caf::actor_cast<caf::strong_actor_ptr>(hold));
      });
      throw std::runtime_error{"no thread"};
    });
  BOOST_TEST((kit.await(run) && code_of(run.error) == ec::work_threw));
  BOOST_TEST(held_at_end);
  BOOST_TEST(to_string(last_run("w").ending) == "failed");
}

// contract 145
BOOST_AUTO_TEST_CASE(
  a_worker_that_its_factory_has_not_returned_keeps_the_lease) {
  auto inner = worker_from(end_at_stop, succeeded());
  // Without a handle, CAF 1.x would end the idle worker at once.
  caf::actor worker;
  const auto& run = kit.start(
    "w", [&](caf::actor_system& sys, const assignment& job) -> caf::actor {
      worker = kit.track(inner(sys, job));
      throw std::runtime_error{"no thread"};
    });
  BOOST_TEST((kit.await(run) && code_of(run.error) == ec::work_threw));
  BOOST_TEST(kit.record("w")->exit == exit_mode::none);
}

// contract 564
BOOST_AUTO_TEST_CASE(a_singleton_does_not_retire_without_its_last_commit) {
  start(
    nightly("w", reachable(worker_from([](plain* self, const assignment& job) {
              internal::token_access::trail_of(job.tok).note_offer("all");
              finish(self, job, retired());
            }))));
  kit.advance(10s);
  BOOST_TEST(to_string(last_run("w").ending) == "failed");
}

// contract 564
BOOST_AUTO_TEST_CASE(only_the_last_transaction_of_a_run_must_be_committed) {
  // A capital letter is a plain checkpoint. A small one is offered to a
  // transaction, which "!" commits. "?" is a state from the user's own SQL.
  const std::map<std::string, bool> succeeds{
    {"a", false},   {"a!", true},    {"a!b", false},
    {"ab!", true},  {"Ab", false},   {"aB", true},
    {"a!b?", true}, {"a!bc", false}, {"a!Bc", false}};
  for (const auto& [script, is_success] : succeeds) {
    BOOST_TEST_INFO_SCOPE(script);
    assignment job;
    const auto& run
      = kit.start(script, worker_from([&](plain* self, assignment own) {
                    job = std::move(own);
                    return caf::behavior{
                      [self, &job](int) { finish(self, job, completed()); }};
                  }));
    kit.run();
    std::string offered;
    for (auto c : script) {
      if (c == '!' || c == '?') {
        auto op = backend::operation::checkpoint(job.tok, 30s,
                                                 c == '!' ? offered : "own");
        kit.ask<store_reply>(kit.store(), store_request{{op}}).value();
      } else if (c >= 'a') {
        offered = c;
        internal::token_access::trail_of(job.tok).note_offer(offered);
      } else {
        kit
          .ask<confirmation>(job.lease,
                             checkpoint_request{job.tok, std::string{c}})
          .value();
      }
    }
    post_anon(run.worker, 0);
    BOOST_TEST(kit.await(run));
    BOOST_TEST(code_of(run.error) == (is_success ? ec::none : ec::work_failed));
    BOOST_TEST(last_run(script).note.detail.contains("never committed")
               != is_success);
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace endings_test
