// SPDX-License-Identifier: Apache-2.0
//
// The guarantees that hold while workers occupy all scheduler threads, tested
// on real threads.
#include "leasehold/backend/memory.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/leasehold.hpp"

#include "support/observer.hpp"
#include "support/run_to_end.hpp"

#include <boost/test/unit_test.hpp>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <future>
#include <latch>
#include <thread>

namespace busy_scheduler_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// Refuses renewals while `is_cut`.
class cut_store : public backend::memory_store {
public:
  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    if (!is_cut || ops.front().kind != backend::op_kind::renew)
      return memory_store::execute(ops);
    backend::outcome none;
    none.code = ec::unavailable;
    return {ops.size(), none};
  }

  std::atomic<bool> is_cut{false};
};

struct counts : test::observer {
  void hear(const event_view& x) override {
    if (x.kind == event_kind::lost)
      ++lost;
    else if (x.kind == event_kind::overrun)
      (x.tok.work_id() == "deaf" ? deaf_overruns : other_overruns) += 1;
  }

  std::atomic<int> lost{0};
  std::atomic<int> deaf_overruns{0};
  std::atomic<int> other_overruns{0};
};

template <class Predicate>
bool eventually(Predicate is_done) {
  for (int i = 0; i < 60'000 && !is_done(); ++i)
    std::this_thread::sleep_for(1ms);
  return is_done();
}

struct four_threads : internal::config_base<caf::id_block::leasehold> {
  four_threads() {
    BOOST_TEST_REQUIRE(!apply({"caf.scheduler.max-threads=4"}));
  }
};

struct fixture {
  fixture() {
    auto own = std::make_unique<cut_store>();
    data = own.get();
    store = spawn_backend(sys, std::move(own));
    who.holder_id = "a";
    who.ttl = 2s;
    who.renew = 500ms;
    who.margin = 500ms;
    who.observer = seen;
  }

  ~fixture() {
    for (auto& x : to_end)
      caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  }

  pool_options options_for(std::vector<std::string> units,
                           worker_factory work) {
    pool_options options;
    options.lease = *spawn_lease(sys, store, who);
    to_end.push_back(options.lease.address());
    options.work_ids = std::move(units);
    options.work = std::move(work);
    options.timing.backoff = 1h;
    return options;
  }

  void start(std::vector<std::string> units, worker_factory work) {
    auto pool
      = *spawn_pool(sys, options_for(std::move(units), std::move(work)));
    to_end.push_back(pool.address());
    post(self, run_pool{}).request(pool, caf::infinite);
  }

  static std::vector<std::string> numbers(std::size_t count) {
    std::vector<std::string> result;
    while (result.size() < count)
      result.push_back(std::to_string(result.size()));
    return result;
  }

  four_threads cfg;
  caf::actor_system sys{cfg};
  caf::scoped_actor self{sys};
  cut_store* data;
  backend_actor store;
  std::shared_ptr<counts> seen = std::make_shared<counts>();
  lease_options who;
  std::vector<caf::actor_addr> to_end;
};

/// A worker with a long mailbox, which only end_with protects.
class closed_worker final : public caf::event_based_actor {
public:
  closed_worker(caf::actor_config& cfg, const assignment& job,
                std::function<void()> step)
    : caf::event_based_actor(cfg), step_(std::move(step)) {
    end_with(this, job.hold);
  }

protected:
  caf::behavior make_behavior() override {
    for (int i = 0; i < 100; ++i)
      post(this, i).send(caf::actor{this});
    return {[this](int) { step_(); }};
  }

private:
  std::function<void()> step_;
};

BOOST_FIXTURE_TEST_SUITE(busy_scheduler_suite, fixture)

// contract 344, 345
BOOST_AUTO_TEST_CASE(a_thousand_backlogs_end_before_their_successors_begin) {
  constexpr std::size_t count = 1000 / LEASEHOLD_TEST_SLOWDOWN;

  struct tally {
    std::array<std::atomic<bool>, count> has_successor{};
    std::atomic<std::size_t> started{0};
    std::atomic<std::size_t> handled{0};
    std::atomic<std::size_t> late{0};
    std::atomic<std::size_t> ended_by_the_loss{0};
    std::array<caf::actor_addr, count> workers;
  };

  auto all = std::make_shared<tally>();
  caf::scoped_actor asked{sys};
  who.ttl = 4s;
  who.margin = 1s;
  start(numbers(count),
        worker_from([all, other = caf::actor{asked}](caf::event_based_actor* me,
                                                     const assignment& job) {
          auto unit = std::stoul(job.tok.work_id());
          auto step = [all, unit](int) {
            all->late += all->has_successor[unit] ? 1 : 0;
            ++all->handled;
            std::this_thread::sleep_for(5ms);
          };
          me->attach_functor([all](const caf::error& why) {
            all->ended_by_the_loss += why == ec::lease_window_exhausted ? 1 : 0;
          });
          if (unit % 2 == 0)
            post(me, 0).request(other, caf::infinite).await(step);
          all->workers[unit] = me->address();
          ++all->started;
          return caf::behavior{step};
        }));
  BOOST_TEST_REQUIRE(eventually([&] { return all->started == count; }));
  std::vector<caf::response_promise> replies;
  while (replies.size() < count / 2)
    asked->receive([&](int) {
      return replies.emplace_back(asked->make_response_promise());
    });
  for (auto& addr : all->workers)
    for (int i = 0; i < 1000; ++i)
      post_anon(caf::actor_cast<caf::actor>(addr), i);
  data->is_cut = true;
  lease_options other;
  other.holder_id = "b";
  auto successor = *spawn_lease(sys, store, other);
  to_end.push_back(successor.address());
  auto waiter = sys.spawn<caf::detached>([=](caf::event_based_actor* me) {
    for (std::size_t unit = 0; unit < count; ++unit)
      post(me, acquire_request{std::to_string(unit), true})
        .request(successor, caf::infinite)
        .then([=](const grant&) { all->has_successor[unit] = true; });
  });
  self->wait_for(waiter);
  for (auto& x : replies)
    x.deliver(0);
  BOOST_TEST(eventually([&] { return all->ended_by_the_loss == count; }));
  BOOST_TEST(
    std::ranges::all_of(all->has_successor, [](auto& x) { return x.load(); }));
  BOOST_TEST(all->handled > 0u);
  BOOST_TEST(all->late == 0u);
}

// contract 347
BOOST_AUTO_TEST_CASE(workers_that_block_for_three_ttls_lose_no_lease) {
  // By default only 8 workers block, because all 64 would take a minute and a
  // half.
  auto blockers = std::make_shared<std::atomic<int>>(
    std::getenv("LEASEHOLD_TEST_ALL_BLOCK") != nullptr ? 64 : 8);
  auto work = worker_from(
    [blockers](caf::event_based_actor* me, const assignment& job) {
      if (--*blockers >= 0)
        std::this_thread::sleep_for(6s);
      finish(me, job, retired("done"));
    });
  // The store is reached through a ROUTER, whose sessions share the same data.
  store = internal::spawn_backends(
    sys, [this, keep = store] { return data->share(); }, 2);
  auto options = options_for(numbers(64), work);
  options.timing.backoff = 1s;
  auto left = blockers->load() - 64;
  BOOST_TEST(test::run_to_end(sys, options).value().retired == 64u);
  BOOST_TEST(seen->lost == 0);
  BOOST_TEST(*blockers == left, "each ran once");
}

// contract 346, 347
BOOST_AUTO_TEST_CASE(a_handler_that_runs_is_told_and_else_named) {
  auto busy = std::make_shared<std::atomic<int>>(0);
  auto told = std::make_shared<std::atomic<int>>(0);
  auto enough = std::make_shared<std::latch>(1);
  auto block = [=](int) {
    ++*busy;
    enough->wait();
  };
  auto callbacks = [told](const assignment& job) {
    return std::make_shared<std::stop_callback<std::function<void()>>>(
      job.control->stop_token(), [told] { ++*told; });
  };
  auto started = std::make_shared<std::atomic<int>>(0);
  auto deaf = std::make_shared<caf::actor_addr>();
  start({"deaf", "idle"},
        worker_from([=](caf::event_based_actor* me, const assignment& job) {
          if (job.tok.work_id() == "deaf")
            *deaf = me->address();
          caf::behavior result{
            [block, own = callbacks(job)](int x) { block(x); }};
          ++*started;
          return result;
        }));
  BOOST_TEST_REQUIRE(eventually([&] { return *started == 2; }));
  post_anon(caf::actor_cast<caf::actor>(*deaf), 0);
  for (int i = 0; i < 3; ++i)
    sys.spawn([block] { block(0); });
  BOOST_TEST(eventually([&] { return *busy == 4; }));
  data->is_cut = true;
  BOOST_TEST(
    eventually([&] { return *told == 2 && seen->deaf_overruns == 1; }));
  BOOST_TEST(seen->other_overruns == 0);
  enough->count_down();
}

// contract 346
BOOST_AUTO_TEST_CASE(a_function_that_outlasts_its_window_is_an_event) {
  auto told = std::make_shared<std::promise<std::pair<std::string, ec>>>();
  auto heard = told->get_future();
  who.observer = stream_events_to({[told](const event_view& x) {
    if (x.kind == event_kind::overrun)
      told->set_value({std::string{x.work_id}, x.result.code});
  }});
  auto enough = std::make_shared<std::latch>(1);
  data->is_cut = true;
  start({"deaf"}, internal::run_function([enough](internal::work_context&) {
          enough->wait();
          return succeeded();
        }));
  auto [work_id, cause] = heard.get();
  enough->count_down();
  BOOST_TEST(work_id == "deaf");
  BOOST_TEST((cause == ec::lease_window_exhausted));
}

// contract 346
BOOST_AUTO_TEST_CASE(work_is_named_also_after_its_lease_was_given_up_or_ended) {
  auto enough = std::make_shared<std::latch>(1);
  auto count = 0;
  for (auto ends_lease : {false, true}) {
    start({"deaf"},
          worker_from([=](caf::event_based_actor*, const assignment& job) {
            if (ends_lease)
              caf::anon_send_exit(job.lease, caf::exit_reason::user_shutdown);
            else
              post_anon(job.lease, stop_request{job.tok});
            enough->wait();
          }));
    ++count;
    BOOST_TEST(eventually([&] { return seen->deaf_overruns == count; }));
  }
  enough->count_down();
}

// contract 345
BOOST_AUTO_TEST_CASE(a_final_class_gets_its_down_message_ahead_of_its_mailbox) {
  auto steps = std::make_shared<std::atomic<int>>(0);
  auto has_ended = std::make_shared<std::atomic<bool>>(false);
  auto work
    = worker_of<closed_worker>(std::function<void()>{[steps, seen = seen] {
        if (++*steps == 10)
          eventually([&] { return seen->lost == 1; });
      }});
  data->is_cut = true;
  start({"w"}, [=](caf::actor_system& system, assignment job) {
    auto worker = work(system, std::move(job));
    worker->attach_functor([has_ended] { *has_ended = true; });
    return worker;
  });
  BOOST_TEST_REQUIRE(eventually([&] { return has_ended->load(); }));
  // CAF 0.17 checks for urgent messages after every third normal one.
  BOOST_TEST(*steps < 13);
}

BOOST_AUTO_TEST_CASE(a_caller_that_blocks_on_its_grant_holds_up_no_session) {
  struct waiting_store : backend::memory_store {
    bool may_wait() const noexcept override {
      return true;
    }
  };

  auto lease = *spawn_lease(
    sys, spawn_backend(sys, std::make_unique<waiting_store>()), who);
  to_end.push_back(lease.address());
  auto was_renewed = std::make_shared<std::promise<bool>>();
  auto answer = was_renewed->get_future();
  sys.spawn([=](caf::event_based_actor* me) {
    post(me, acquire_request{"w"})
      .request(lease, caf::infinite)
      .then([=](const grant& got) {
        auto first = got.window->end();
        was_renewed->set_value(
          eventually([&] { return got.window->end() > first; }));
      });
  });
  BOOST_TEST(answer.get());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(abort_on_overrun_suite)

// contract 346
BOOST_AUTO_TEST_CASE(the_process_names_the_unit_and_aborts) {
  std::array<int, 2> line{};
  BOOST_TEST_REQUIRE(pipe(line.data()) == 0);
  auto child = fork();
  if (child == 0) {
    const rlimit no_core{0, 0};
    setrlimit(RLIMIT_CORE, &no_core);
    std::signal(SIGABRT, SIG_DFL);
    dup2(line[1], STDERR_FILENO);
    fixture own;
    own.who.abort_on_overrun = true;
    own.data->is_cut = true;
    own.start({"deaf"},
              worker_from([](caf::event_based_actor*, const assignment&) {
                std::this_thread::sleep_for(1min);
              }));
    std::this_thread::sleep_for(1min);
    _exit(0);
  }
  close(line[1]);
  auto status = 0;
  waitpid(child, &status, 0);
  std::string text(1000, '\0');
  BOOST_TEST(read(line[0], text.data(), text.size()) > 0);
  close(line[0]);
  BOOST_TEST((WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT));
  BOOST_TEST(text.starts_with("leasehold: the work on \"deaf\""), text);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace busy_scheduler_test
