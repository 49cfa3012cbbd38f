// SPDX-License-Identifier: Apache-2.0
//
// Child actors that are busy when their lease moves, tested on real threads.
#include "leasehold/leasehold.hpp"
#include "leasehold/run_history.hpp"

#include <boost/test/unit_test.hpp>

#include <latch>
#include <thread>

namespace busy_children_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;

struct tally {
  std::latch at_work{1};
  std::atomic<int> begun{0};
  std::atomic<bool> has_successor{false};
  std::atomic<int> begun_late{0};
  std::atomic<int> ended_late{0};
};

/// An actor with a backlog that never runs out, and `depth` levels of children.
caf::behavior toil(plain* self, const assignment& job, tally* seen, int depth) {
  for (int i = 0; i < 2 * depth; ++i)
    spawn_worker_child(self, job, toil, job, seen, depth - 1);
  for (int i = 0; i < 50; ++i)
    post_anon(caf::actor{self}, i);
  return {[=](int n) {
    seen->begun_late += seen->has_successor ? 1 : 0;
    seen->begun += depth == 0 ? 1 : 0;
    std::this_thread::sleep_for(2ms);
    post_anon(caf::actor{self}, n);
  }};
}

struct fair_threads : internal::config_base<caf::id_block::leasehold> {
  fair_threads() {
    BOOST_TEST_REQUIRE(
      !apply({"caf.scheduler.max-threads=64", "caf.scheduler.policy=sharing",
              "caf.scheduler.max-throughput=1"}));
  }
};

struct world {
  runner_actor start(const std::string& id, worker_factory work,
                     lease_actor lease) {
    runner_options options;
    options.lease = std::move(lease);
    options.work = std::move(work);
    options.grace = grace;
    auto runner = *spawn_runner(sys, options);
    post_anon(runner, run_work{id});
    return runner;
  }

  lease_actor holder(duration ttl) {
    return *spawn_lease(
      sys, store, {.holder_id = "a", .ttl = ttl, .renew = 1h, .margin = 1s});
  }

  /// Returns an actor that ends when it has got the lease.
  caf::actor succeed(const std::string& id, tally& seen) {
    return sys.spawn([&seen, id, lease = next](plain* me) {
      post(me, acquire_request{id, true, 10ms})
        .request(lease, caf::infinite)
        .then([&seen](const grant&) { seen.has_successor = true; });
    });
  }

  /// What the history says of the run before the current holder's.
  std::string detail_of_predecessor(const std::string& id) {
    std::string result;
    list_request request;
    request.query = {.work_id = id, .with_details = true, .with_history = true};
    post(self, request)
      .request(store, caf::infinite)
      .receive(
        [&](const backend::listing& got) {
          result = runs_of(got.rows.at(0), got.now_us).at(1).note.detail;
        },
        [](const caf::error& why) { BOOST_ERROR(render(why)); });
    return result;
  }

  ~world() {
    for (const auto& lease : {lapsing, lasting, next})
      caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
  }

  duration grace = runner_options{}.grace;
  fair_threads cfg;
  caf::actor_system sys{cfg};
  caf::scoped_actor self{sys};
  backend_actor store = *open_backend(sys, backend::store_source{"memory:"});
  lease_actor lapsing = holder(6s);
  lease_actor lasting = holder(1h);
  lease_actor next = *spawn_lease(sys, store, {.holder_id = "b"});
};

BOOST_AUTO_TEST_SUITE(busy_children_suite)

// contract 390
BOOST_AUTO_TEST_CASE(no_child_begins_a_handler_beside_its_successor) {
  // Units with even numbers are handed over, and the leases of the others
  // lapse.
  std::vector<tally> all(1000 / LEASEHOLD_TEST_SLOWDOWN);
  {
    world own;
    auto work = worker_from([&all](plain* self, const assignment& job) {
      spawn_worker_child(self, job, toil, job,
                         &all[std::stoul(job.tok.work_id())], 1);
      return caf::behavior{[](int) {}};
    });
    std::vector<runner_actor> runners(all.size());
    std::vector<caf::actor> successors(all.size());
    for (std::size_t i = 0; i < all.size(); ++i)
      runners[i] = own.start(std::to_string(i), work,
                             i % 2 == 0 ? own.lasting : own.lapsing);
    // On a slow machine, a lease may lapse before its work begins.
    auto limit = std::chrono::steady_clock::now() + 30s;
    for (std::size_t i = 0; i < all.size(); ++i) {
      while (all[i].begun == 0 && std::chrono::steady_clock::now() < limit)
        std::this_thread::sleep_for(1ms);
      successors[i] = own.succeed(std::to_string(i), all[i]);
      if (i % 2 == 0)
        post_anon(runners[i], stop_runs{});
    }
    own.self->wait_for(successors);
  }
  auto unused
    = std::ranges::count_if(all, [](auto& x) { return x.begun == 0; });
  BOOST_TEST(unused < std::ssize(all) / 2, unused << " runs had no work");
  for (auto& x : all) {
    BOOST_TEST(x.has_successor);
    BOOST_TEST(x.begun_late == 0);
  }
}

// contract 390, 453
BOOST_AUTO_TEST_CASE(the_release_waits_for_a_handler_that_is_running) {
  for (auto is_entity : {false, true}) {
    tally seen;
    auto linger = [&seen](const assignment& job) {
      seen.at_work.count_down();
      job.control->wait_for(1h);
      std::this_thread::sleep_for(300ms);
      seen.ended_late += seen.has_successor ? 1 : 0;
    };
    auto work = worker_from([&](plain* self, const assignment& job) {
      spawn_worker_child<caf::detached>(self, job, linger, job);
      spawn_worker_child(self, job, [](caf::blocking_actor* me) {
        me->receive([](const caf::exit_msg&) {});
      });
      seen.at_work.wait();
    });
    {
      world own;
      entity_options type{"n", own.lasting, work, 1};
      own.grace = type.timeout = 1s;
      auto region = *spawn_entities(own.sys, type);
      auto runner
        = is_entity ? runner_actor{} : own.start("w", work, own.lasting);
      if (is_entity)
        post_anon(entity(region, "x", 5min), 1);
      seen.at_work.wait();
      own.self->wait_for(
        own.succeed(is_entity ? "leasehold.entity/n:x" : "w", seen));
      if (!is_entity)
        BOOST_TEST(own.detail_of_predecessor("w").starts_with(
          "its children still had work"));
    }
    BOOST_TEST(seen.has_successor);
    BOOST_TEST(seen.ended_late == 0);
  }
}

// contract 413
BOOST_AUTO_TEST_CASE(children_with_threads_write_all_rows_of_a_success) {
  std::atomic<int> written{0};
  world own;
  auto load = [&](caf::blocking_actor* self, const assignment& job) {
    auto write = [&written, job](int) {
      std::this_thread::sleep_for(1ms);
      ++written;
    };
    auto detached = spawn_worker_child<caf::detached>(
      self, job, [write] { return caf::behavior{write}; });
    auto blocking
      = spawn_worker_child(self, job, [write](caf::blocking_actor* me) {
          for (auto goes_on = true; goes_on;)
            me->receive(write, [&](const caf::exit_msg&) { goes_on = false; });
        });
    for (int row = 0; row < 100; ++row)
      post_anon(row % 2 == 0 ? detached : blocking, row);
    finish(self, job, retired("100"));
  };
  runner_options options;
  options.lease = own.lasting;
  options.work = worker_from(load);
  options.grace = options.cleanup = 1h;
  auto runner = *spawn_runner(own.sys, options);
  post(own.self, run_work{"w"})
    .request(runner, caf::infinite)
    .receive(
      [&](const run_result& x) {
        BOOST_TEST((x.exit == exit_mode::retired));
        BOOST_TEST(written == 100);
      },
      [](const caf::error& why) { BOOST_ERROR(render(why)); });
}

// contract 391
BOOST_AUTO_TEST_CASE(a_running_child_hands_its_state_over_after_a_stop) {
  std::latch at_work{1};
  world own;
  auto child
    = [&](plain* self, const assignment& job, const caf::actor& parent) {
        at_work.count_down();
        caf::scoped_actor {
          self->system()
          } -> wait_for(parent);
        finish(self, job, succeeded("so far"));
      };
  auto work = worker_from([child](plain* self, const assignment& job) {
    spawn_worker_child<caf::detached>(self, job, child, job, self);
    return caf::behavior{[](int) {}};
  });
  auto runner = own.start("w", work, own.lasting);
  at_work.wait();
  post_anon(runner, stop_runs{});
  post(own.self, acquire_request{"w", true, 10ms})
    .request(own.next, caf::infinite)
    .receive(
      [](const grant& x) {
        BOOST_TEST(x.found.state.value_or("") == "so far");
      },
      [](const caf::error& why) { BOOST_ERROR(render(why)); });
}

BOOST_AUTO_TEST_CASE(a_child_that_is_stuck_keeps_no_lease_past_the_time_limit) {
  tally seen;
  std::latch enough{1};
  world own;
  runner_options options;
  options.lease
    = *spawn_lease(own.sys, own.store, {.holder_id = "c", .ttl = 3s});
  options.time_limit = 2s;
  options.grace = 10ms;
  options.work = worker_from([&](plain* self, const assignment& job) {
    spawn_worker_child(self, job, [&] {
      seen.at_work.count_down();
      enough.wait();
    });
    seen.at_work.wait();
  });
  auto runner = *spawn_runner(own.sys, options);
  post_anon(runner, run_work{"w"});
  seen.at_work.wait();
  own.self->wait_for(own.succeed("w", seen));
  BOOST_TEST(seen.has_successor);
  BOOST_TEST(own.detail_of_predecessor("w").ends_with("its time limit of 2s"));
  enough.count_down();
}

// contract 454
BOOST_AUTO_TEST_CASE(a_hang_stays_in_the_history_whenever_the_result_comes) {
  for (auto finishes_first : {false, true}) {
    tally seen;
    std::latch enough{1};
    world own;
    runner_options options;
    options.lease
      = *spawn_lease(own.sys, own.store, {.holder_id = "c", .ttl = 3s});
    options.time_limit = 1s;
    options.grace = 10ms;
    options.work = worker_from([&](plain* self, const assignment& job) {
      if (finishes_first)
        finish(self, job, completed(""));
      seen.at_work.count_down();
      enough.wait();
      if (!finishes_first)
        finish(self, job, completed(""));
    });
    auto runner = *spawn_runner(own.sys, options);
    auto caller = own.sys.spawn([runner](plain* me) {
      post(me, run_work{"w"})
        .request(runner, caf::infinite)
        .then([](const run_result&) {}, [](const caf::error&) {});
    });
    seen.at_work.wait();
    own.self->wait_for(own.succeed("w", seen));
    enough.count_down();
    own.self->wait_for(caller);
    BOOST_TEST(
      own.detail_of_predecessor("w").ends_with("its time limit of 1s"));
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace busy_children_test
