// SPDX-License-Identifier: Apache-2.0
#include "leasehold/conversation/outage.hpp"
#include "leasehold/conversation/task.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>
#include <set>
#include <stdexcept>
#include <string>

namespace conversation_test {

using namespace leasehold;
using namespace std::chrono_literals;
using internal::awaited;
using internal::task;

/// Calls a function when the frame that has it is destroyed.
struct at_end : internal::immovable {
  explicit at_end(std::function<void()> f) : then(std::move(f)) {
    // nop
  }

  ~at_end() {
    then();
  }

  std::function<void()> then;
};

struct fixture {
  /// Waits for `reply`, and throws if that gives a negative number.
  task<int> ask() {
    const at_end guard{[this] { log += "~ask "; }};
    awaited<int> answer;
    reply = answer.callback();
    auto number = co_await answer;
    log += "answered ";
    if (number < 0)
      throw std::runtime_error{"negative"};
    co_return number;
  }

  task<std::unique_ptr<int>> add_two() {
    const at_end guard{[this] { log += "~add "; }};
    auto first = co_await ask();
    auto second = co_await ask();
    co_return std::make_unique<int>(first + second);
  }

  task<> store_sum() {
    auto got = co_await add_two();
    sum = *got;
  }

  /// The callback may replace `reply` while it runs.
  void answer(int number) {
    std::exchange(reply, nullptr)(number);
  }

  std::string log;
  int sum = 0;
  std::function<void(int)> reply;
  internal::task_set tasks;
};

task<> wait_for(awaited<> signal, std::function<void()> then) {
  co_await signal;
  then();
}

BOOST_FIXTURE_TEST_SUITE(task_suite, fixture)

BOOST_AUTO_TEST_CASE(a_task_runs_from_its_start_and_within_its_callbacks) {
  auto x = store_sum();
  BOOST_TEST(!reply);
  tasks.start(std::move(x));
  answer(1);
  BOOST_TEST(tasks.size() == 1u);
  answer(2);
  BOOST_TEST(sum == 3);
  BOOST_TEST(log == "answered ~ask answered ~ask ~add ");
  BOOST_TEST(tasks.size() == 0u);
}

BOOST_AUTO_TEST_CASE(only_the_first_answer_counts_even_if_it_comes_early) {
  awaited<int> early;
  early.callback()(7);
  early.callback()(8);
  tasks.start(
    [](awaited<int> x, int& to) -> task<> { to = co_await x; }(early, sum));
  BOOST_TEST(sum == 7);
}

BOOST_AUTO_TEST_CASE(closing_destroys_nested_tasks_and_resumes_none) {
  tasks.start(store_sum());
  tasks.close();
  BOOST_TEST(log == "~ask ~add ");
  answer(1);
  tasks.start(store_sum());
  BOOST_TEST(log == "~ask ~add ");
  BOOST_TEST(tasks.size() == 0u);
}

BOOST_AUTO_TEST_CASE(a_value_may_outlive_its_task_and_the_set) {
  const awaited<> signal;
  internal::task_set{}.start(wait_for(signal, [this] { log += "resumed"; }));
  signal.callback()();
  BOOST_TEST(log.empty());
}

BOOST_AUTO_TEST_CASE(a_destructor_resumes_no_task_of_a_closing_set) {
  const awaited<> before;
  const awaited<> after;
  auto note = [this] { log += "resumed"; };
  tasks.start(wait_for(before, note));
  tasks.start([](std::function<void()> wake) -> task<> {
    const at_end guard{std::move(wake)};
    const awaited<> never;
    co_await never;
  }([&] {
                before.callback()();
                after.callback()();
              }));
  tasks.start(wait_for(after, note));
  tasks.close();
  BOOST_TEST(log.empty());
}

BOOST_AUTO_TEST_CASE(a_task_that_closes_its_set_is_destroyed_when_it_ends) {
  const awaited<> signal;
  tasks.start(store_sum());
  tasks.start([](task<> inner, std::string& to) -> task<> {
    co_await std::move(inner);
    to += "caller ";
  }(wait_for(signal,
                                                [this] {
                                                  tasks.close();
                                                  log += "closed ";
                                                }),
                                                log));
  signal.callback()();
  BOOST_TEST(log == "closed ~ask ~add ");
  BOOST_TEST(tasks.size() == 0u);
}

BOOST_AUTO_TEST_CASE(the_argument_of_a_task_may_be_the_last_owner_of_its_set) {
  const awaited<> signal;
  auto own = std::make_shared<internal::task_set>();
  const std::weak_ptr weak{own};
  own->start(wait_for(signal, [own] {}));
  own.reset();
  signal.callback()();
  BOOST_TEST(weak.expired());
}

BOOST_AUTO_TEST_CASE(a_task_may_start_and_resume_others) {
  const awaited<> signal;
  tasks.start(wait_for(signal, [this] {
    tasks.start(store_sum());
    answer(1);
    answer(2);
  }));
  signal.callback()();
  BOOST_TEST(sum == 3);
  BOOST_TEST(tasks.size() == 0u);
}

BOOST_AUTO_TEST_CASE(an_exception_reaches_the_task_that_awaits) {
  tasks.start([](task<> inner, std::string& to) -> task<> {
    try {
      co_await std::move(inner);
    } catch (const std::runtime_error& why) {
      to += why.what();
    }
  }(store_sum(), log));
  answer(-1);
  BOOST_TEST(log == "answered ~ask ~add negative");
}

BOOST_AUTO_TEST_CASE(an_uncaught_exception_reaches_whoever_ran_the_task) {
  tasks.start(store_sum());
  BOOST_CHECK_THROW(answer(-1), std::runtime_error);
  const awaited<> done;
  done.callback()();
  BOOST_CHECK_THROW(tasks.start(wait_for(done, [] { throw 1; })), int);
  BOOST_TEST(tasks.size() == 0u);
}

using addresses = std::set<const void*>;

[[gnu::noinline]] void note_stack(addresses& all) {
  all.insert(__builtin_frame_address(0));
}

task<> turn(addresses& all, std::function<void()>* wake) {
  const awaited<> signal;
  if (wake != nullptr)
    *wake = signal.callback();
  else
    signal.callback()();
  co_await signal;
  note_stack(all);
}

task<> many_turns(addresses& all, std::function<void()>* wake) {
  for (int i = 0; i < 100'000; ++i)
    co_await turn(all, wake);
}

BOOST_AUTO_TEST_CASE(a_long_loop_keeps_its_stack_whether_or_not_it_waits) {
  addresses all;
  tasks.start(many_turns(all, nullptr));
  BOOST_TEST(all.size() == 1u);
  all.clear();
  std::function<void()> wake;
  tasks.start(many_turns(all, &wake));
  while (wake)
    std::exchange(wake, nullptr)();
  BOOST_TEST(all.size() == 1u);
  BOOST_TEST(tasks.size() == 0u);
}

BOOST_AUTO_TEST_SUITE_END()

struct outage_fixture {
  /// An attempt that began at that time fails a second later.
  bool repeats(ec code, duration began) {
    return so_far.calls_for_repeat({code, ec::none, "why"}, how, began,
                                   began + 1s);
  }

  internal::patience how;
  internal::outage<duration> so_far;
};

BOOST_FIXTURE_TEST_SUITE(outage_rule_suite, outage_fixture)

BOOST_AUTO_TEST_CASE(a_call_without_patience_is_not_repeated) {
  BOOST_TEST(!repeats(ec::unknown_outcome, 0s));
}

BOOST_AUTO_TEST_CASE(an_answer_of_the_store_is_no_outage) {
  how.limit = 1h;
  BOOST_TEST(!repeats(ec::none, 0s));
  BOOST_TEST(!repeats(ec::fenced, 0s));
  BOOST_TEST(so_far.failures() == 0);
}

BOOST_AUTO_TEST_CASE(the_limit_counts_from_the_first_attempt) {
  how.limit = 10s;
  BOOST_TEST(repeats(ec::unavailable, 100s));
  BOOST_TEST(repeats(ec::unavailable, 108s));
  BOOST_TEST(!repeats(ec::unavailable, 109s));
  BOOST_TEST(so_far.failures() == 3);
}

BOOST_AUTO_TEST_CASE(a_doubt_lasts_for_the_rest_of_the_outage) {
  how = {.limit = 10s, .needs_doubt = true};
  BOOST_TEST(!repeats(ec::unavailable, 0s));
  BOOST_TEST(repeats(ec::unknown_outcome, 1s));
  BOOST_TEST(repeats(ec::unavailable, 2s));
  BOOST_TEST(so_far.is_in_doubt());
}

BOOST_AUTO_TEST_CASE(a_caller_may_change_its_mind_during_the_outage) {
  internal::consent later;
  how = {.limit = 10s, .overruled_by = &later};
  BOOST_TEST(repeats(ec::unavailable, 0s));
  later = [](const internal::failure&) { return false; };
  BOOST_TEST(!repeats(ec::unavailable, 1s));
  later = [](const internal::failure& why) { return why.detail == "why"; };
  BOOST_TEST(repeats(ec::unavailable, 1h));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace conversation_test
