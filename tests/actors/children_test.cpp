// SPDX-License-Identifier: Apache-2.0
//
// The children of a worker share its fate.
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/actor_pool.hpp>

namespace children_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;
using counter = typed_actor<caf::result<int>(int)>;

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

/// Stores each number, and retires its unit at 0.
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

  /// The worker ignores a stop, and ends when it gets a number.
  const test_run& start() {
    const auto& run
      = kit.start("w", worker_from([this](plain* self, const assignment& job) {
                    spawn_each_form(self, job);
                    return exit_aware(
                      self, [](caf::exit_msg&) {},
                      [this, self](int) {
                        flood();
                        self->quit();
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
    [&] { return kit.record("w")->exit == exit_mode::finished; }));
  BOOST_TEST(steps == 0);
  BOOST_TEST(ended == children.size());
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
