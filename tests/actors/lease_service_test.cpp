// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/actor_port.hpp"
#include "leasehold/backend/memory.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/service/list_follower.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <condition_variable>
#include <csignal>
#include <future>
#include <mutex>
#include <semaphore>
#include <set>
#include <thread>

namespace lease_service_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// Texts that threads report, and that the test waits for.
class notes {
public:
  void add(std::string text) {
    std::lock_guard guard{mtx_};
    all_.insert(std::move(text));
    changed_.notify_all();
  }

  bool await(const std::string& text, std::size_t times = 1) {
    std::unique_lock guard{mtx_};
    return changed_.wait_for(guard, 2min,
                             [&] { return all_.count(text) >= times; });
  }

  std::size_t count(const std::string& text) {
    std::lock_guard guard{mtx_};
    return all_.count(text);
  }

private:
  std::mutex mtx_;
  std::condition_variable changed_;
  std::multiset<std::string> all_;
};

struct fixture {
  /// A worker that notes its begin and its end, and waits for a stop.
  worker_factory patient() {
    return internal::run_function([this](internal::work_context& job) {
      seen.add("+" + job.tok.work_id());
      job.control->wait_for(1h);
      seen.add("-" + job.tok.work_id());
      return succeeded();
    });
  }

  static worker_factory ending_with(const work_result& result) {
    return internal::run_function(
      [result](internal::work_context&) { return result; });
  }

  static pool_options pool_of(worker_factory work) {
    pool_options options;
    options.work_ids = {"w"};
    options.work = std::move(work);
    return options;
  }

  static leader_options election_of(worker_factory work) {
    leader_options options;
    options.work = std::move(work);
    return options;
  }

  /// Notes each release, and each failure of a unit or a term.
  event_stream_ptr observer() {
    return stream_events_to({[this](const event_view& x) {
      if (x.kind == event_kind::release && x.result.code == ec::none)
        seen.add("released " + std::string{x.work_id});
      if (x.kind == event_kind::slot_backoff
          || x.kind == event_kind::term_failed)
        seen.add("failed " + std::string{x.work_id});
      if (x.kind == event_kind::fleet_view)
        seen.add("view");
      if (x.kind == event_kind::slot_dead)
        seen.add("dead " + std::string{x.work_id});
    }});
  }

  /// Waits until the members have published exactly these problems.
  bool problems_become(const std::string& wanted) {
    auto store = caf::actor_cast<backend_actor>(
      fleet::facts_of(service.lease())->store_address);
    caf::scoped_actor self{sys};
    for (int i = 0; i < 12'000; ++i, std::this_thread::sleep_for(10ms)) {
      std::string text;
      post(self, list_request{fleet::view_query()})
        .request(store, caf::infinite)
        .receive(
          [&text](const backend::listing& got) {
            for (auto& who : fleet::to_view(got).members)
              for (auto& x : who.problems)
                text += x.pool + ": " + x.text;
          },
          [&text](const caf::error& why) { text = render(why); });
      if (text == wanted)
        return true;
    }
    return false;
  }

  notes seen;
  lease_system<> sys;
  lease_service service{sys, {.url = "memory:", .observer = observer()}};
};

BOOST_FIXTURE_TEST_SUITE(lease_service_suite, fixture)

// contract 475
BOOST_AUTO_TEST_CASE(a_signal_stops_workers_before_the_entities_they_call) {
  auto echo = service.add_entities(
    {.type = "echo",
     .make = worker_from([](caf::event_based_actor*, const assignment&) {
       return caf::behavior{[](int x) { return x; }};
     }),
     .shards = 1,
     .timeout = 2min});
  auto work = internal::run_function([&, echo](internal::work_context& job) {
    caf::scoped_actor self{sys};
    auto ask = [&](const std::string& mark) {
      post(self, 1)
        .request(entity(echo, job.tok.work_id() + mark), caf::infinite)
        .receive([&](int) { seen.add(mark); }, [](const caf::error&) {});
    };
    ask("before");
    job.control->wait_for(1h);
    ask("after");
    return succeeded();
  });
  service.add_pool(pool_of(work));
  service.add_election("boss", election_of(work));
  std::jthread sender{[this] {
    seen.await("before", 2);
    std::raise(SIGTERM);
  }};
  BOOST_TEST(service.run() == 0);
  BOOST_TEST(seen.count("after") == 2u);
  BOOST_TEST(seen.count("released w") == 1u);
  BOOST_TEST(seen.count("released boss") == 1u);
  BOOST_TEST((std::signal(SIGTERM, SIG_DFL) == SIG_DFL));
}

// contract 475
BOOST_AUTO_TEST_CASE(start_and_stop_leave_the_signals_alone) {
  service.add_pool(pool_of(patient()));
  service.start();
  BOOST_TEST(seen.await("+w"));
  // A part may also come after the start.
  service.add_election("boss", election_of(patient()));
  BOOST_TEST(seen.await("+boss"));
  BOOST_TEST((std::signal(SIGTERM, SIG_DFL) == SIG_DFL));
  BOOST_TEST(service.is_running());
  BOOST_TEST(service.stop() == 0);
  BOOST_TEST(!service.is_running());
  BOOST_TEST(seen.count("released w") + seen.count("released boss") == 2u);
  BOOST_TEST(!service.add_pool(pool_of(patient())));
  BOOST_TEST(service.run() == 0);
}

// contract 475
BOOST_AUTO_TEST_CASE(a_second_stop_skips_the_grace_and_the_time_to_finish) {
  auto options = pool_of(patient());
  options.timing.finish = 1h;
  service.add_pool(options);
  service.start();
  BOOST_TEST(seen.await("+w"));
  auto first = std::async(std::launch::async, [&] { return service.stop(); });
  BOOST_TEST((first.wait_for(300ms) == std::future_status::timeout));
  BOOST_TEST(seen.count("-w") == 0u);
  BOOST_TEST(service.stop(stop_mode::now) == 1);
  BOOST_TEST(first.get() == 1);
}

// contract 475
BOOST_AUTO_TEST_CASE(run_returns_when_all_parts_are_done) {
  service.add_pool(pool_of(ending_with(retired())));
  service.add_election("boss", election_of(ending_with(retired())));
  service.add_entities({.type = "elsewhere"});
  BOOST_TEST(service.run() == 0);
  BOOST_TEST(seen.count("released w") + seen.count("released boss") == 2u);
}

// contract 475
BOOST_AUTO_TEST_CASE(a_dead_unit_or_election_gives_1) {
  auto dies = ending_with(failed_for_good("no"));
  service.add_pool(pool_of(dies));
  BOOST_TEST(service.run() == 1);
  lease_service other{sys, {.url = "memory:"}};
  other.add_election("boss", election_of(dies));
  BOOST_TEST(other.run() == 1);
}

// contract 475
BOOST_AUTO_TEST_CASE(a_dead_unit_spoils_only_the_stop_of_its_first_process) {
  auto store = spawn_backend(sys, backend::memory_store{}.share());
  auto options = pool_of(ending_with(failed_for_good("no")));
  for (std::size_t round = 1; round <= 3; ++round) {
    lease_service own{sys, {.observer = observer()}};
    lease_options terms;
    terms.holder_id = std::to_string(round);
    options.lease = *spawn_lease(sys, store, terms);
    options.timing.backoff = 1ms;
    options.outlives_units = round < 3;
    own.add_pool(options);
    own.start();
    BOOST_TEST(seen.await("dead w", round));
    BOOST_TEST((round < 3 ? own.stop() : own.run()) == (round == 2 ? 0 : 1));
  }
}

// contract 488
BOOST_AUTO_TEST_CASE(a_list_that_fails_is_a_problem_of_its_member) {
  std::atomic<bool> fails{true};
  auto options = pool_of(patient());
  options.fleet.name = "p";
  options.fleet.poll = 20ms;
  service.add_pool(
    options,
    [&fails]() -> std::vector<std::string> {
      if (fails)
        throw std::runtime_error{"password=secret"};
      return {"a"};
    },
    10ms);
  service.start();
  // Before the first list, and after it.
  for (auto is_broken : {true, false, true, false}) {
    fails = is_broken;
    BOOST_TEST(problems_become(
      is_broken ? "p: the function that lists its units has failed; its log "
                  "says why"
                : ""));
    BOOST_TEST((is_broken || seen.await("+a")));
  }
  BOOST_TEST(service.stop() == 0);
}

// contract 488
BOOST_AUTO_TEST_CASE(a_list_that_hangs_is_a_problem_until_it_returns) {
  std::binary_semaphore gate{0};
  internal::list_follower list{{"p",
                                [&gate] {
                                  gate.acquire();
                                  return std::vector<std::string>{};
                                },
                                1h, 10ms}};
  std::jthread thread{[&](const std::stop_token& stop) {
    list.follow(
      stop,
      [this](const auto&, std::int64_t due_us) {
        seen.add(due_us == 7 ? "answer" : "list");
      },
      [this] { seen.add("problem"); });
  }};
  BOOST_TEST(seen.await("problem"));
  BOOST_TEST(list.problems().at(0).text.find("not returned within 10ms")
             != std::string::npos);
  gate.release();
  BOOST_TEST(seen.await("list"));
  BOOST_TEST(list.problems().empty());
  // contract 586
  list.read_for(7);
  gate.release();
  BOOST_TEST(seen.await("answer"));
}

// contract 585
BOOST_AUTO_TEST_CASE(pools_that_run_after_each_other_give_1) {
  auto options = pool_of(patient());
  options.fleet.name = "one";
  options.fleet.after = "two";
  BOOST_TEST(static_cast<bool>(service.add_pool(options)));
  std::swap(options.fleet.name, options.fleet.after);
  BOOST_TEST(!service.add_pool(options));
  BOOST_TEST(service.run() == 1);
}

// contract 475
BOOST_AUTO_TEST_CASE(work_that_does_not_stop_gives_1) {
  auto gate = std::make_shared<std::counting_semaphore<>>(0);
  auto deaf = internal::run_function([this, gate](internal::work_context& job) {
    seen.add("+" + job.tok.work_id());
    gate->acquire();
    seen.add("freed");
    return succeeded();
  });
  auto pool = pool_of(deaf);
  auto election = election_of(deaf);
  pool.timing.grace = election.grace = 1ms;
  lease_service other{sys, {.url = "memory:"}};
  service.add_pool(pool);
  other.add_election("boss", election);
  service.start();
  other.start();
  BOOST_TEST((seen.await("+w") && seen.await("+boss")));
  BOOST_TEST(service.stop() == 1);
  BOOST_TEST(other.stop() == 1);
  gate->release(2);
  BOOST_TEST(seen.await("freed", 2));
}

BOOST_AUTO_TEST_CASE(one_observer_hears_all_parts_and_failed_work_runs_again) {
  service.add_pool(pool_of(ending_with(failed("no"))));
  service.add_election("boss", election_of(ending_with(failed("no"))));
  service.start();
  for (const auto* text : {"failed w", "failed boss", "released w", "view"})
    BOOST_TEST(seen.await(text, 2), text);
  BOOST_TEST(service.stop() == 0);
}

// contract 476
BOOST_AUTO_TEST_CASE(a_mistake_in_one_part_lets_none_run) {
  service.add_pool(pool_of(patient()));
  service.add_election("", election_of(patient()));
  BOOST_TEST(!service.is_running());
  BOOST_TEST(service.run() == 1);
  lease_service other{sys, {.url = "nonsense://"}};
  BOOST_TEST(!other.add_pool(pool_of(patient())));
  BOOST_TEST(other.run() == 1);
  BOOST_TEST(seen.count("+w") == 0u);
}

// contract 477
BOOST_AUTO_TEST_CASE(a_pool_follows_its_list_and_outlasts_a_bad_one) {
  std::atomic<int> stage{0};
  auto list = [&]() -> std::vector<std::string> {
    auto now = stage.load();
    seen.add("list " + std::to_string(now));
    if (now == 0 || now == 2)
      throw std::runtime_error{"no list"};
    return {now == 1 ? "a" : now == 3 ? "" : "b"};
  };
  service.add_pool(pool_of(patient()), list, 10ms);
  service.start();
  BOOST_TEST(seen.await("list 0", 5));
  BOOST_TEST(seen.count("view") == 0u);
  stage = 1;
  BOOST_TEST(seen.await("+a"));
  for (auto bad : {2, 3}) {
    stage = bad;
    BOOST_TEST(seen.await("list " + std::to_string(bad), 5));
  }
  BOOST_TEST(seen.count("-a") == 0u);
  stage = 4;
  BOOST_TEST((seen.await("-a") && seen.await("+b")));
  BOOST_TEST(service.stop() == 0);
  BOOST_TEST(seen.count("+w") == 0u);
}

BOOST_AUTO_TEST_CASE(a_list_may_stop_its_service) {
  service.add_pool(pool_of(patient()), [this] {
    service.stop();
    return std::vector<std::string>{};
  });
  BOOST_TEST(service.run() == 0);
  BOOST_TEST(service.stop(stop_mode::now) == 0);
}

BOOST_AUTO_TEST_CASE(a_pool_that_is_killed_gives_1) {
  auto pool = service.add_pool(pool_of(patient()));
  std::jthread killer{[&] {
    seen.await("+w");
    caf::anon_send_exit(pool, caf::exit_reason::kill);
  }};
  BOOST_TEST(service.run() == 1);
  BOOST_TEST(seen.await("-w"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lease_service_test
