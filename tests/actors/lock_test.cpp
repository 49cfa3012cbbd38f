// SPDX-License-Identifier: Apache-2.0
//
// Locks for ordinary threads, so these cases run on real time. They wait for
// events, never for a time to pass. What a lock does in time is shown in
// virtual time in lock_actor_test.
#include "leasehold/backend/memory.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/lock.hpp"
#include "leasehold/protocol/invariant.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <condition_variable>
#include <future>
#include <latch>
#include <mutex>
#include <shared_mutex>
#include <thread>
#include <vector>

namespace lock_test {

using namespace leasehold;
using namespace std::chrono_literals;

// Only reached when something is broken.
constexpr auto patience = 30s;

/// What a loss callback was told, for another thread.
struct losses {
  std::mutex mtx;
  std::condition_variable changed;
  std::vector<blocking::failure> seen;

  void add(const blocking::failure& why) {
    std::lock_guard guard{mtx};
    seen.push_back(why);
    changed.notify_all();
  }

  blocking::failure wait(std::size_t count = 1) {
    std::unique_lock lock{mtx};
    BOOST_TEST_REQUIRE(
      changed.wait_for(lock, patience, [&] { return seen.size() >= count; }));
    return seen.at(count - 1);
  }
};

/// A store in this process, whose rows a test may look at and take.
struct fixture {
  backend::memory_store data;

  blocking::store_factory store() {
    return [this] { return data.share(); };
  }

  lock_manager locks{store()};

  std::vector<backend::row> rows() {
    return data.list({}).rows;
  }

  /// As an operator would.
  void steal(const std::string& name) {
    auto row = rows().at(0);
    auto tok = internal::token_access::make(name, row.holder_id, row.number,
                                            row.expires_us);
    std::vector<backend::operation> ops{
      backend::operation::forget(tok),
      backend::operation::acquire(name, "thief", 1h)};
    for (auto& got : data.execute(ops))
      BOOST_TEST_REQUIRE(got.ok());
  }

  /// The thief has no use for it.
  void bring_back(const std::string& name) {
    auto thief = rows().at(0);
    auto op = backend::operation::forget(internal::token_access::make(
      name, thief.holder_id, thief.number, thief.expires_us));
    BOOST_TEST_REQUIRE(data.execute({&op, 1}).front().ok());
  }

  /// Hears of a theft soon, and does not run out before.
  lock_options watchful() {
    lock_options result;
    result.expiration = 30s;
    result.renew = 20ms;
    return result;
  }

  lock_options watchful(losses& told) {
    auto result = watchful();
    result.on_lost = [&told](const blocking::failure& why) { told.add(why); };
    return result;
  }
};

/// Notes whether it was ever used by the thread that made it.
class homely_store : public backend::memory_store {
public:
  explicit homely_store(std::atomic<bool>& used_at_home) : used_(used_at_home) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    if (std::this_thread::get_id() == home_)
      used_ = true;
    return memory_store::execute(ops);
  }

private:
  const std::thread::id home_ = std::this_thread::get_id();
  std::atomic<bool>& used_;
};

template <class F>
ec code_thrown_by(F f) {
  try {
    f();
  } catch (const blocking::error& x) {
    return x.why().code;
  }
  return ec::none;
}

template <class T>
T get(std::future<T>& x) {
  BOOST_TEST_REQUIRE((x.wait_for(patience) == std::future_status::ready));
  return x.get();
}

BOOST_FIXTURE_TEST_SUITE(lock_suite, fixture)

// contract 249, 253, 255, 257, 290
BOOST_AUTO_TEST_CASE(bad_options_are_refused_and_make_no_object) {
  lock_options bad;
  bad.expiration = 9ms;
  BOOST_TEST((code_thrown_by([&] {
                named_lock{locks, "l", bad};
              })
              == ec::config_invalid));
  // Also where they are only defaults.
  BOOST_TEST((code_thrown_by([&] {
                lock_manager{store(), bad};
              })
              == ec::config_invalid));
  bad = {};
  bad.release_timeout = 0s;
  BOOST_TEST((code_thrown_by([&] {
                named_lock{locks, "l", bad};
              })
              == ec::config_invalid));
  BOOST_TEST((code_thrown_by([&] {
                named_lock{locks, ""};
              })
              == ec::config_invalid));
  BOOST_TEST((code_thrown_by([] { lock_manager{blocking::store_factory{}}; })
              == ec::nil_backend));
  BOOST_TEST(rows().empty());
}

// contract 258, 259, 270, 271, 276
BOOST_AUTO_TEST_CASE(locks_and_releases) {
  named_lock l{locks, "l"};
  BOOST_TEST(!l.locked());
  BOOST_TEST(l.release().ok());
  BOOST_TEST(l.acquire().ok());
  BOOST_TEST(l.locked());
  BOOST_TEST(rows().size() == 1u);
  BOOST_TEST(l.acquire().matches(ec::already_locked));
  BOOST_TEST(l.locked());
  BOOST_TEST(l.release().ok());
  BOOST_TEST(!l.locked());
  BOOST_TEST(rows().empty());
  BOOST_TEST(l.release().ok());
  BOOST_TEST(l.acquire().ok());
}

// contract 256
BOOST_AUTO_TEST_CASE(options_of_a_lock_win_over_those_of_its_manager) {
  lock_options defaults;
  defaults.expiration = 1h;
  defaults.no_wait = true;
  lock_manager strict{store(), defaults};
  named_lock held{strict, "l"};
  held.lock();
  auto left = rows().at(0).expires_us - system_store_clock()();
  BOOST_TEST(left > duration{59min}.count());
  named_lock impatient{strict, "l"};
  BOOST_TEST(impatient.acquire().matches(ec::locked));
  lock_options own;
  own.no_wait = false;
  own.acquire_timeout = 10ms;
  named_lock patient{strict, "l", own};
  BOOST_TEST(std::async(std::launch::async, [&] { return patient.acquire(); })
               .get()
               .matches(ec::deadline_exceeded));
}

BOOST_AUTO_TEST_CASE(is_a_standard_mutex) {
  named_lock one{locks, "one"};
  named_lock two{locks, "two"};
  named_lock other{locks, "one"};
  {
    std::scoped_lock guard{one, two};
    BOOST_TEST((one.locked() && two.locked()));
    BOOST_TEST(!other.try_lock());
    BOOST_TEST(!other.try_lock_for(20ms));
    BOOST_TEST(!other.try_lock_until(std::chrono::steady_clock::now() + 20ms));
    std::unique_lock late{other, std::try_to_lock};
    BOOST_TEST(!late.owns_lock());
  }
  BOOST_TEST((!one.locked() && !two.locked()));
  std::unique_lock guard{other, 10s};
  BOOST_TEST(guard.owns_lock());
  BOOST_TEST((code_thrown_by([&] { other.lock(); }) == ec::already_locked));
}

// contract 264, 272
BOOST_AUTO_TEST_CASE(release_ends_a_wait_of_another_thread) {
  named_lock held{locks, "l"};
  held.lock();
  named_lock waiting{locks, "l"};
  auto call = std::async(std::launch::async, [&] { return waiting.acquire(); });
  // Either it waits already, or it has not begun: then it is released later.
  while (call.wait_for(1ms) != std::future_status::ready)
    BOOST_TEST(waiting.release().ok());
  BOOST_TEST(get(call).matches(ec::released));
  BOOST_TEST(held.locked());
}

// contract 298
BOOST_AUTO_TEST_CASE(a_stop_token_ends_a_wait) {
  named_lock held{locks, "l"};
  held.lock();
  named_lock waiting{locks, "l"};
  std::stop_source stop;
  auto call = std::async(std::launch::async,
                         [&] { return waiting.acquire(stop.get_token()); });
  stop.request_stop();
  BOOST_TEST(get(call).matches(ec::cancelled));
  BOOST_TEST(waiting.acquire(stop.get_token()).matches(ec::cancelled));
}

// contract 266, 299
BOOST_AUTO_TEST_CASE(managers_contend_on_one_store_and_not_on_two) {
  lock_manager same{store()};
  lock_manager other{"memory:"};
  lock_options impatient;
  impatient.no_wait = true;
  named_lock first{locks, "l", impatient};
  named_lock second{same, "l", impatient};
  named_lock third{other, "l", impatient};
  BOOST_TEST(first.acquire().ok());
  BOOST_TEST(second.acquire().matches(ec::locked));
  BOOST_TEST(third.acquire().ok());
}

// contract 279, 283, 286
BOOST_AUTO_TEST_CASE(a_loss_is_told_once_and_the_callback_may_lock_again) {
  losses told;
  std::promise<ec> again;
  named_lock* self = nullptr;
  auto options = watchful();
  std::atomic<bool> was_locked{true};
  options.on_lost = [&](const blocking::failure& why) {
    was_locked = self->locked();
    told.add(why);
    (void)self->release();
    again.set_value(self->try_lock() ? ec::none : ec::locked);
  };
  named_lock l{locks, "l", options};
  self = &l;
  l.lock();
  steal("l");
  auto why = told.wait();
  BOOST_TEST(why.matches(ec::lost));
  BOOST_TEST(why.matches(ec::fenced));
  BOOST_TEST(!was_locked);
  auto got = again.get_future();
  BOOST_TEST((get(got) == ec::locked));
  BOOST_TEST(told.seen.size() == 1u);
}

// contract 254
BOOST_AUTO_TEST_CASE(a_loss_that_nobody_wants_to_hear_of_is_seen_all_the_same) {
  named_lock l{locks, "l", watchful()};
  l.lock();
  steal("l");
  while (l.locked())
    std::this_thread::yield();
  BOOST_TEST(l.release().matches(ec::lost));
  BOOST_TEST(l.release().ok());
  BOOST_TEST(rows().size() == 1u);
}

// contract 271
BOOST_AUTO_TEST_CASE(a_loss_that_only_the_release_finds_is_told_too) {
  static losses logged;
  internal::log_taker = [](const std::string& line) {
    logged.add({ec::lost, ec::none, line});
    return true;
  };
  auto lose = [this](named_lock& l) -> named_lock& {
    if (!rows().empty())
      bring_back("l");
    l.lock();
    steal("l");
    return l;
  };
  losses told;
  named_lock heard{locks, "l", {.on_lost = [&](auto& why) { told.add(why); }}};
  BOOST_TEST(lose(heard).release().matches(ec::lost));
  lose(heard).unlock();
  BOOST_TEST(told.wait().matches(ec::fenced));
  {
    named_lock unheard{locks, "l"};
    lose(unheard).unlock();
    BOOST_TEST(logged.wait().detail.starts_with("the lock \"l\" was lost"));
    lose(unheard);
  }
  logged.wait(2);
  internal::log_taker = nullptr;
  BOOST_TEST(told.seen.size() == 1u);
}

// contract 285
BOOST_AUTO_TEST_CASE(a_second_loss_is_told_too) {
  losses told;
  named_lock l{locks, "l", watchful(told)};
  for (std::size_t i = 1; i <= 3; ++i) {
    l.lock();
    steal("l");
    told.wait(i);
    bring_back("l");
  }
  BOOST_TEST(told.seen.size() == 3u);
}

BOOST_AUTO_TEST_CASE(a_lock_is_released_that_goes_just_before_its_manager) {
  for (int i = 0; i < 20; ++i) {
    {
      lock_manager brief{store()};
      named_lock l{brief, "l"};
      l.lock();
    }
    BOOST_TEST(rows().empty());
  }
}

BOOST_AUTO_TEST_CASE(a_callback_may_own_the_manager) {
  auto place = std::make_shared<std::promise<std::thread::id>>();
  auto ended = place->get_future();

  struct witness {
    std::shared_ptr<std::promise<std::thread::id>> place;

    ~witness() {
      place->set_value(std::this_thread::get_id());
    }
  };

  {
    lock_manager own{store()};
    lock_options options;
    options.on_lost
      = [own, seen = std::shared_ptr<witness>{new witness{place}}](auto&) {};
    named_lock l{own, "l", options};
    l.lock();
  }
  // An actor that destroyed it would wait for its own end.
  BOOST_TEST((get(ended) == std::this_thread::get_id()));
}

// contract 284
BOOST_AUTO_TEST_CASE(no_loss_is_told_of_a_release_or_a_close) {
  std::atomic<int> calls{0};
  auto options = watchful();
  options.on_lost = [&](const blocking::failure&) { ++calls; };
  {
    named_lock released{locks, "a", options};
    named_lock closed{locks, "b", options};
    named_lock destroyed{locks, "c", options};
    released.lock();
    closed.lock();
    destroyed.lock();
    released.unlock();
    BOOST_TEST(locks.close().ok());
  }
  BOOST_TEST(calls == 0);
}

// contract 265, 287, 288, 289
BOOST_AUTO_TEST_CASE(a_closed_manager_has_released_all_and_refuses_all) {
  named_lock held{locks, "l"};
  held.lock();
  lock_manager other{store()};
  named_lock waiting{locks, "l"};
  auto call = std::async(std::launch::async, [&] { return waiting.acquire(); });
  BOOST_TEST(locks.close().ok());
  BOOST_TEST(locks.closed());
  BOOST_TEST(get(call).matches(ec::closed));
  BOOST_TEST(!held.locked());
  BOOST_TEST(rows().empty());
  BOOST_TEST(held.acquire().matches(ec::closed));
  BOOST_TEST((code_thrown_by([&] { named_lock{locks, "x"}; }) == ec::closed));
  BOOST_TEST(locks.close().ok());
  // The store is as it was.
  named_lock next{other, "l"};
  BOOST_TEST(next.acquire().ok());
}

BOOST_AUTO_TEST_CASE(a_lock_that_is_destroyed_is_released) {
  {
    named_lock l{locks, "l"};
    l.lock();
  }
  named_lock next{locks, "l"};
  BOOST_TEST(next.acquire().ok());
}

// contract 291, 292, 293
BOOST_AUTO_TEST_CASE(the_default_manager_is_set_once_and_before_its_first_use) {
  BOOST_CHECK_THROW(named_lock{"default"}, blocking::error);
  BOOST_TEST(set_default_lock_manager(locks).ok());
  BOOST_TEST(set_default_lock_manager(lock_manager{"memory:"})
               .matches(ec::config_invalid));
  lock_options impatient;
  impatient.no_wait = true;
  named_lock one{"default", impatient};
  named_lock two{"default", impatient};
  BOOST_TEST(one.acquire().ok());
  BOOST_TEST(two.acquire().matches(ec::locked));
  BOOST_TEST(rows().size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_free_lock_is_taken_without_waking_another_thread) {
  std::atomic<bool> used{false};
  lock_manager own{[&] { return std::make_unique<homely_store>(used); }};
  named_lock l{own, "l"};
  // At first the actors may still be at work elsewhere.
  for (int i = 0; i < 10'000 && !used; ++i)
    std::scoped_lock guard{l};
  BOOST_TEST(used);
}

// contract 266
BOOST_AUTO_TEST_CASE(many_threads_never_overlap_and_none_is_left_behind) {
  constexpr int threads = 16;
  constexpr int rounds = 200;
  std::atomic<int> inside{0};
  std::atomic<int> overlaps{0};
  int unguarded = 0;
  auto work = [&] {
    named_lock l{locks, "l"};
    for (int i = 0; i < rounds; ++i) {
      std::scoped_lock guard{l};
      if (++inside != 1)
        ++overlaps;
      ++unguarded;
      --inside;
    }
  };
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < threads; ++i)
      all.emplace_back(work);
  }
  BOOST_TEST(overlaps == 0);
  BOOST_TEST(unguarded == threads * rounds);
  BOOST_TEST(rows().empty());
}

BOOST_AUTO_TEST_CASE(who_takes_it_again_after_a_loss_unlocks_that) {
  losses told;
  named_lock l{locks, "l", watchful(told)};
  std::unique_lock guard{l};
  steal("l");
  told.wait();
  bring_back("l");
  BOOST_TEST(l.acquire().ok());
  guard.unlock();
  BOOST_TEST(!l.locked());
  BOOST_TEST(rows().empty());
}

// contract 268
BOOST_AUTO_TEST_CASE(a_late_unlock_is_of_the_lock_that_was_lost) {
  losses told;
  named_lock l{locks, "l", watchful(told)};
  std::unique_lock first{l};
  steal("l");
  told.wait();
  bring_back("l");
  std::unique_lock<named_lock> second;
  std::thread{[&] { second = std::unique_lock{l}; }}.join();
  first.unlock();
  BOOST_TEST(l.locked());
  // It may be unlocked by another thread than that which locked it.
  second.unlock();
  BOOST_TEST(!l.locked());
  BOOST_TEST(rows().empty());
}

// contract 464
BOOST_AUTO_TEST_CASE(threads_poll_quickly_at_first) {
  // Each wait ends before the first slow poll. Load can only make it fail.
  auto can_succeed = [this](auto wait) {
    for (int i = 0; i < 50; ++i) {
      named_lock holder{locks, "l"};
      holder.lock();
      auto got = std::async(std::launch::async, wait);
      got.wait_for(50ms);
      holder.unlock();
      if (got.get())
        return true;
    }
    return false;
  };
  lock_manager other{store()};
  blocking::client leases{store(), {.holder_id = "b"}};
  BOOST_TEST(can_succeed([&] {
    return named_lock{other, "l"}.try_lock_for(240ms);
  }));
  BOOST_TEST(can_succeed(
    [&] { return leases.acquire("l", {.wait = true, .timeout = 1s}).ok(); }));
}

BOOST_AUTO_TEST_CASE(a_manager_may_have_a_holder_prefix) {
  lock_manager web{store(), {.holder_prefix = "web-"}};
  named_lock one{web, "x"};
  BOOST_TEST(one.acquire().ok());
  BOOST_TEST(rows().at(0).holder_id.starts_with("web-"));
  BOOST_CHECK_THROW(lock_manager(store(), {.holder_prefix = "\xff"}),
                    blocking::error);
}

// contract 506
BOOST_AUTO_TEST_CASE(threads_read_together_through_one_object) {
  named_lock one{locks, "x"};
  std::latch inside{4};
  std::latch done{1};
  std::atomic<int> at_work{0};
  std::vector<std::jthread> readers(4);
  for (auto& x : readers)
    x = std::jthread{[&] {
      const std::shared_lock held{one};
      at_work += one.locked() ? 1 : 0;
      inside.count_down();
      done.wait();
      --at_work;
    }};
  inside.wait();
  BOOST_TEST(at_work == 4);
  BOOST_TEST(!one.try_lock());
  done.count_down();
  BOOST_TEST(one.try_lock_for(patience));
  BOOST_TEST(at_work == 0);
  one.unlock();
  readers.clear();
  BOOST_TEST((rows().empty() && !one.locked()));
}

// contract 506
BOOST_AUTO_TEST_CASE(a_thread_holds_an_object_in_one_way_at_a_time) {
  named_lock one{locks, "x"};
  std::shared_lock reading{one, patience};
  BOOST_TEST((one.acquire().why().code == ec::already_locked));
  std::jthread{[moved = std::move(reading)]() mutable {
    moved.unlock();
  }}.join();
  const std::scoped_lock writing{one};
  BOOST_TEST((one.acquire_shared().why().code == ec::already_locked));
  BOOST_TEST(!std::async([&] { return one.try_lock_shared(); }).get());
}

// contract 541
BOOST_AUTO_TEST_CASE(a_thread_never_waits_for_itself) {
  named_lock outer{locks, "l"};
  named_lock inner{locks, "l"};
  {
    const std::scoped_lock writing{outer};
    BOOST_TEST(inner.acquire().matches(ec::locked));
    BOOST_TEST(inner.acquire_shared().matches(ec::locked));
  }
  std::shared_lock reading{outer};
  BOOST_TEST(inner.acquire().matches(ec::locked));
  auto writer = std::async(std::launch::async, [&] {
    named_lock own{locks, "l"};
    return own.acquire().ok();
  });
  while (rows().size() < 3)
    std::this_thread::yield();
  {
    const std::shared_lock again{outer};
    const std::shared_lock other{inner};
  }
  BOOST_TEST(outer.locked());
  reading.unlock();
  BOOST_TEST(writer.get());
}

// contract 502, 506
BOOST_AUTO_TEST_CASE(a_reader_hears_of_its_loss) {
  losses told;
  named_lock one{locks, "x", {.expiration = 3s, .on_lost = [&](auto& why) {
                                told.add(why);
                              }}};
  one.lock_shared();
  steal("x");
  BOOST_TEST((told.wait().also == ec::lost));
  BOOST_TEST((!one.locked() && one.release_shared().matches(ec::lost)));
}

BOOST_AUTO_TEST_CASE(a_close_ends_the_readers) {
  named_lock one{locks, "x"};
  one.lock_shared();
  BOOST_TEST((locks.close().ok() && rows().empty() && !one.locked()));
  BOOST_TEST((one.acquire_shared().why().code == ec::closed));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lock_test
