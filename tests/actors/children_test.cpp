// SPDX-License-Identifier: Apache-2.0
//
// The children of a worker end when the worker does, or when its lease is lost.
#include "leasehold/run_history.hpp"
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/actor_pool.hpp>

namespace children_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;
using counter = actor_with<caf::result<int>(int)>;

caf::behavior count(plain*, int* steps) {
  return {[steps](int) { return ++*steps; }};
}

struct counting_state {
  counter::behavior_type make_behavior() {
    return {[this](int) { return ++*steps; }};
  }

  explicit counting_state(int* to = nullptr) : steps(to) {
    // nop
  }

  int* steps;
};

struct counting_class : counter::base {
  counting_class(caf::actor_config& cfg, std::unique_ptr<counting_state> own)
    : counter::base(cfg), state(std::move(own)) {
    // nop
  }

  behavior_type make_behavior() override {
    return state->make_behavior();
  }

  std::unique_ptr<counting_state> state;
};

caf::behavior pass_to(plain* self, const caf::actor& child) {
  return {[=](int n) { return post(self, n).delegate(child); }};
}

/// A worker that stores each number that it receives, and retires its unit when
/// the number is 0.
caf::behavior keeper(plain* self, const assignment& job) {
  return {[=](int n) {
    auto result = store_then(self, job, std::to_string(n), n);
    if (n == 0)
      finish(self, job, retired("last"));
    return result;
  }};
}

caf::behavior keepers_parent(plain* self, const assignment& job) {
  return pass_to(self, spawn_worker_child(self, job, keeper, job));
}

caf::behavior keepers_grandparent(plain* self, const assignment& job) {
  return pass_to(self, spawn_worker_child(self, job, keepers_parent, job));
}

struct fixture {
  void spawn_each_form(plain* self, const assignment& job) {
    auto add = [this](const auto& child) {
      children.push_back(caf::actor_cast<caf::actor>(child));
      child->attach_functor([this] { ++ended; });
    };
    auto member = [&] { return spawn_worker_child(self, job, count, &steps); };
    add(member());
    add(spawn_worker_child<caf::linked + caf::lazy_init>(self, job, count,
                                                         &steps));
    add(counter{spawn_worker_child<counting_class>(
      self, job, std::make_unique<counting_state>(&steps))});
    add(counter{spawn_worker_child(
      self, job, [this](counter::stateful_pointer<std::string>) {
        return counter::behavior_type{[this](int) { return ++steps; }};
      })});
    add(spawn_worker_child(self, job, [this, job](plain* me) {
      return pass_to(me, spawn_worker_child(me, job, count, &steps));
    }));
#if LEASEHOLD_CAF_017
    auto* home = self->context();
#else
    auto& home = self->system();
    add(spawn_worker_child(self, job, caf::actor_from_state<counting_state>,
                           &steps));
#endif
    add(caf::actor_pool::make(home, 2, member, caf::actor_pool::round_robin()));
  }

  /// Starts a worker with children. It ignores a request to stop, and ends when
  /// it receives a number: with an error for 0, and with a success otherwise.
  const test_run& start() {
    const auto& run
      = kit.start("w", worker_from([this](plain* self, const assignment& job) {
                    spawn_each_form(self, job);
                    return exit_aware(
                      self, [](caf::exit_msg&) {},
                      [this, self, job](int n) {
                        flood();
                        if (n == 0)
                          self->quit(fail(ec::work_failed));
                        else
                          finish(self, job, succeeded());
                      });
                  }));
    kit.run();
    check_all_serve();
    return run;
  }

  void check_all_serve() {
    for (int n = 0; auto& child : children)
      BOOST_TEST(kit.ask<int>(child, 0).value() == ++n);
    BOOST_TEST(std::exchange(steps, 0) >= 6);
  }

  void flood() {
    for (auto& child : children)
      for (int i = 0; i < 9; ++i)
        post_anon(child, i);
  }

  run_record last_run(const std::string& work_id) {
    auto got = kit.ask<backend::listing>(
      kit.store(), list_request{{.work_id = work_id, .with_history = true}});
    return runs_of(got.value().rows.at(0), got->now_us).at(0);
  }

  int steps = 0;
  std::size_t ended = 0;
  test_kit<> kit;
  std::vector<caf::actor> children;
};

BOOST_FIXTURE_TEST_SUITE(children_suite, fixture)

// contract 390
BOOST_AUTO_TEST_CASE(no_form_of_child_handles_its_backlog_after_a_loss) {
  const auto& run = start();
  flood();
  kit.lose("w");
  BOOST_TEST(code_of(run.error) == ec::fenced);
  BOOST_TEST(steps == 0);
  BOOST_TEST(ended == children.size());
}

// contract 390
BOOST_AUTO_TEST_CASE(children_end_with_their_worker_and_before_the_release) {
  post_anon(start().worker, 0);
  BOOST_TEST(kit.run_until(
    [&] { return kit.record("w")->exit == exit_mode::abandoned; }));
  BOOST_TEST(steps == 0);
  BOOST_TEST(ended == children.size());
}

// contract 413
BOOST_AUTO_TEST_CASE(each_form_of_child_handles_its_backlog_after_a_success) {
  const auto& run = start();
  post_anon(run.worker, 1);
  BOOST_TEST(kit.await(run, 1ms));
  BOOST_TEST(run.exit == exit_mode::finished);
  BOOST_TEST(steps == 9 * std::ssize(children));
  BOOST_TEST(ended == children.size());
}

// contract 413
BOOST_AUTO_TEST_CASE(rows_pass_a_chain_of_children_whoever_has_finished) {
  auto load = [this](plain* self, const assignment& job) {
    auto next = spawn_worker_child<caf::linked>(self, job, [this, job] {
      return caf::behavior{
        [this, job](int) { steps += job.control->stop_requested() ? 0 : 1; }};
    });
    for (int hop = 0; hop < 5; ++hop)
      next = spawn_worker_child<caf::linked>(self, job, pass_to, next);
    for (int row = 0; row < 100; ++row)
      post_anon(next, row);
    finish(self, job, retired("100"));
  };
  auto delegate = [load](plain* self, const assignment& job) {
    spawn_worker_child(self, job, load, job);
    return caf::behavior{[](int) {}};
  };
  for (const auto& work : {worker_from(load), worker_from(delegate)}) {
    kit.set_state("w", "");
    const auto& run = kit.start("w", work);
    BOOST_TEST(kit.await(run, 1ms));
    BOOST_TEST(run.exit == exit_mode::retired);
    BOOST_TEST(std::exchange(steps, 0) == 100);
  }
}

// contract 413
BOOST_AUTO_TEST_CASE(a_success_fails_if_a_child_does_not_get_to_its_messages) {
  auto silent = kit.track(kit.sys.spawn([](plain* self) {
    auto kept = std::make_shared<std::vector<caf::response_promise>>();
    return caf::behavior{
      [=](int) { return kept->emplace_back(self->make_response_promise()); }};
  }));
  auto work = worker_from([silent](plain* self, const assignment& job) {
    auto writer = [silent, throws = job.tok.work_id() == "throws"](plain* me) {
      return caf::behavior{[=](int row) {
        if (throws)
          throw std::runtime_error{"disk full"};
        post(me, row).request(silent, 1h).await([](int) {});
      }};
    };
    auto child = spawn_worker_child(self, job, writer);
    return caf::behavior{[=](int) {
      for (int row = 0; row < 2; ++row)
        post_anon(child, row);
      finish(self, job, retired("2"));
    }};
  });
  for (std::string id : {"waits", "throws", "lost"}) {
    const auto& run = kit.start(id, work);
    post_anon(run.worker, 0);
    kit.advance(9s);
    BOOST_TEST(run.has_ended == (id == "throws"));
    if (id == "lost")
      kit.lose(id);
    BOOST_TEST(kit.await(run, 2s));
    BOOST_TEST(code_of(run.error)
               == (id == "lost" ? ec::fenced : ec::work_failed));
    BOOST_TEST(kit.record(id)->exit != exit_mode::retired);
    BOOST_TEST(!kit.state(id));
  }
  auto region = *spawn_entities(kit.sys, {"n", kit.lease(), work, 1});
  post_anon(entity(region, "x"), 0);
  kit.advance(5min);
  BOOST_TEST(kit.record("leasehold.entity/n:x")->exit == exit_mode::abandoned);
  BOOST_TEST(!kit.state("leasehold.entity/n:x"));
}

// contract 413
BOOST_AUTO_TEST_CASE(
  children_outlast_the_links_of_a_worker_that_one_has_ended) {
  auto work = worker_from([this](plain* self, const assignment& job) {
    // The child sends the rows of a batch to itself, and stores each.
    auto writer = spawn_worker_child<caf::linked>(
      self, job, [=, this](plain* me) {
        return caf::behavior{
          [=](const std::string&) {
            for (int row = 0; row < 10; ++row)
              post(me, row).send(caf::actor{me});
          },
          [=, this](int) {
            checkpoint(me, job, "row").await([this](confirmation) { ++steps; });
          }};
      });
    spawn_worker_child(self, job, [=](plain* me) {
      post_anon(writer, std::string{"batch"});
      finish(me, job, retired("all"));
    });
    return caf::behavior{[](int) {}};
  });
  const auto& run = kit.start("w", work);
  BOOST_TEST(kit.await(run, 1ms));
  BOOST_TEST((run.exit == exit_mode::retired && kit.state("w") == "all"));
  BOOST_TEST(steps == 10);
}

// contract 391, 413
BOOST_AUTO_TEST_CASE(a_child_that_gives_up_spoils_a_success_if_it_drops_rows) {
  for (auto asks_worker : {false, true}) {
    for (auto rows : {1, 2}) {
      auto work = worker_from([=](plain* self, const assignment& job) {
        auto child = spawn_worker_child(
          self, job, [=, parent = caf::actor{self}](plain* me) {
            return caf::behavior{[=](int row) {
              if (asks_worker)
                post(me, row).request(parent, 1h).await([](int) {});
              else
                finish(me, job, failed("disk full"));
            }};
          });
        for (int row = 0; row < rows; ++row)
          post(self, row).send(child);
        finish(self, job, succeeded());
      });
      const auto& run = kit.start("w", work);
      BOOST_TEST(kit.await(run, 1ms));
      BOOST_TEST(code_of(run.error)
                 == (rows == 1 && asks_worker ? ec::none : ec::work_failed));
    }
  }
}

// contract 391
BOOST_AUTO_TEST_CASE(the_first_result_counts_even_if_the_factory_is_slow) {
  struct idle : plain {
    idle(caf::actor_config& cfg, const assignment&) : plain(cfg) {
      // nop
    }

    caf::behavior make_behavior() override {
      return {[](int) {}};
    }
  };

  for (auto is_worker_first : {true, false}) {
    // The worker and its child both report a result before the factory returns.
    auto factory = [&](caf::actor_system& sys, const assignment& job) {
      auto worker = internal::spawn_worker<idle>(sys, job);
      auto* self = caf::actor_cast<plain*>(worker);
      auto child = spawn_worker_child<idle>(self, job, job);
      // Reports a result as `finish` does. `finish` itself can be called only
      // from the actor's own handler.
      auto report = [&](const caf::actor& by, const char* text) {
        auto result = failed(text);
        if (!job.control->takes_result(by.address(), result))
          post(caf::actor_cast<plain*>(by), result).send(job.slot);
        caf::anon_send_exit(by, caf::exit_reason::kill);
      };
      report(is_worker_first ? worker : child, "first");
      report(is_worker_first ? child : worker, "second");
      return worker;
    };
    const auto& run = kit.start("w", factory);
    BOOST_TEST(kit.await(run, 1s));
    BOOST_TEST(detail_of(run.error) == "first");
  }
}

// contract 145
BOOST_AUTO_TEST_CASE(an_exception_is_told_from_an_error_and_both_are_released) {
  auto refuser = [] {
    return caf::behavior{[](int) -> caf::result<int> {
      return caf::make_error(caf::sec::runtime_error, "busy");
    }};
  };
  auto thrower = [] {
    return caf::behavior{[](int) -> int { throw std::runtime_error{"busy"}; }};
  };
  auto work = worker_from([&](plain* self, const assignment& job) {
    auto& id = job.tok.work_id();
    if (id == "own handler")
      self->set_exception_handler([](std::exception_ptr&) {
        return caf::make_error(caf::sec::runtime_error);
      });
    auto whom = id == "child throws"    ? spawn_worker_child(self, job, thrower)
                : id == "child refuses" ? spawn_worker_child(self, job, refuser)
                                        : kit.track(kit.sys.spawn(refuser));
    post(self, 1).request(whom, 1min).then([](int) {});
  });
  for (std::string id :
       {"refused", "child refuses", "child throws", "own handler"}) {
    const auto& run = kit.start(id, work);
    BOOST_TEST(kit.await(run, 1s));
    BOOST_TEST(code_of(run.error)
               == (id.contains("refuse") ? ec::work_failed : ec::work_threw));
    BOOST_TEST(kit.record(id)->exit == exit_mode::abandoned);
  }
}

// contract 390
BOOST_AUTO_TEST_CASE(children_work_during_the_grace_period_and_end_with_it) {
  post_anon(start().runner, stop_runs{});
  kit.advance(9s);
  check_all_serve();
  kit.advance(1s);
  BOOST_TEST(ended == children.size());
  BOOST_TEST(kit.record("w")->exit == exit_mode::abandoned);
}

// contract 487
BOOST_AUTO_TEST_CASE(the_failure_of_a_child_is_in_the_history_of_each_ending) {
  auto work = worker_from([](plain* self, const assignment& job) {
    auto how = job.tok.work_id();
    spawn_worker_child(
      self, job, [](plain* me) { me->quit(caf::exit_reason::user_shutdown); });
    spawn_worker_child(self, job, [how](plain* me) {
      if (how == "retired")
        throw std::runtime_error{"disk full"};
      me->quit(fail(ec::work_failed, "disk full"));
    });
    return caf::behavior{[=](int) {
      finish(self, job, how == "retired" ? retired() : failed("no"));
    }};
  });
  for (std::string how : {"retired", "failed", "stopped"}) {
    const auto& run = kit.start(how, work);
    kit.advance(1s);
    if (how == "stopped")
      post_anon(run.runner, stop_runs{});
    else
      post_anon(run.worker, 0);
    BOOST_TEST(kit.await(run, 1s));
    auto got = last_run(how);
    BOOST_TEST(to_string(got.ending) == how);
    auto& text = how == "stopped" ? got.note.reason : got.note.detail;
    BOOST_TEST(text.find("a child failed") < text.find("disk full"), text);
    BOOST_TEST(text.find("disk full") != text.npos, text);
  }
}

// contract 487
BOOST_AUTO_TEST_CASE(a_child_that_ends_with_its_worker_has_not_failed) {
  const auto& run = start();
  post_anon(run.worker, 0);
  BOOST_TEST(kit.await(run, 1s));
  BOOST_TEST(last_run("w").note.detail.find("child") == std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_child_that_is_spawned_after_the_end_never_begins) {
  const auto& run
    = kit.start("w", worker_from([this](plain* self, const assignment& job) {
                  spawn_worker_child(self, job, [this, job](plain* me) {
                    finish(me, job, failed("the first"));
                    BOOST_TEST(job.control->stop_requested());
                    finish(me, job, succeeded());
                    spawn_worker_child(me, job, [this] { ++steps; });
                  });
                  return count(self, &steps);
                }));
  BOOST_TEST(kit.await(run, 1s));
  BOOST_TEST(detail_of(run.error) == "the first");
  BOOST_TEST(steps == 0);
}

// contract 391
BOOST_AUTO_TEST_CASE(a_grandchild_stores_and_finishes_for_each_kind_of_worker) {
  auto work = worker_from(keepers_grandparent);
  auto region = *spawn_entities(kit.sys, {"n", kit.lease(), work, 1});
  kit.start("single", reachable(work));
  for (const auto& [id, whom] : std::map<std::string, caf::actor>{
         {"w", kit.start("w", work).worker},
         {"single", *reach(kit.sys, kit.lease(), "single")},
         {"leasehold.entity/n:x", entity(region, "x")}}) {
    BOOST_TEST(kit.ask<int>(whom, 7).value() == 7);
    BOOST_TEST(kit.state(id).value() == "7");
    BOOST_TEST(kit.ask<int>(whom, 0).value() == 0);
    kit.run();
    BOOST_TEST(kit.state(id).value() == "last");
    BOOST_TEST(kit.record(id)->exit == exit_mode::retired);
  }
}

BOOST_AUTO_TEST_CASE(a_state_of_a_child_that_is_refused_ends_the_run) {
  kit.lease("a", {.max_state_bytes = 3});
  const auto& run = kit.start("w", worker_from(keepers_parent));
  BOOST_TEST(!kit.ask<int>(run.worker, 1000));
  BOOST_TEST(kit.await(run, 1s));
  BOOST_TEST(code_of(run.error) == ec::state_too_large);
}

BOOST_AUTO_TEST_CASE(a_child_that_cannot_be_built_holds_up_no_release) {
  struct broken : plain {
    explicit broken(caf::actor_config& cfg) : plain(cfg) {
      throw std::runtime_error{"no such file"};
    }
  };

  const auto& run
    = kit.start("w", worker_from([](plain* self, const assignment& job) {
                  spawn_worker_child<broken>(self, job);
                }));
  BOOST_TEST(kit.await(run, 1s));
  BOOST_TEST(detail_of(run.error).ends_with("no such file"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace children_test
