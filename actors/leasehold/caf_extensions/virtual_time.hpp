// SPDX-License-Identifier: Apache-2.0
//
// An actor system that runs step by step, on CAF's own test scheduler.
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/duration.hpp"

#if LEASEHOLD_CAF_017
#  include <caf/scheduler/test_coordinator.hpp>
#else
#  include <caf/actor_registry.hpp>
#  include <caf/detail/actor_system_access.hpp>
#  include <caf/test/context.hpp>
#  include <caf/test/fixture/deterministic.hpp> // link CAF::test
#  include <caf/test/reporter.hpp>
#endif

#include <cstdint>
#include <exception>
#include <optional>
#include <vector>

namespace leasehold::detail {

#if LEASEHOLD_CAF_017

template <class... Blocks>
class test_engine {
public:
  test_engine()
    : sys(prepare(cfg_)),
      sched_(dynamic_cast<caf::scheduler::test_coordinator&>(sys.scheduler())) {
    // nop
  }

  caf::actor_clock::time_point now() {
    return sched_.clock().current_time;
  }

  bool step() {
    return sched_.try_run_once();
  }

  /// Runs one step of any actor that has a message; `pick` selects the actor.
  bool step(std::uint64_t pick) {
    auto& jobs = sched_.jobs;
    if (jobs.size() > 1)
      std::swap(jobs.front(), jobs[pick % jobs.size()]);
    return step();
  }

  bool has_job() {
    return sched_.has_job();
  }

  /// Whether `find_jobs` works.
  static constexpr bool knows_jobs = true;

  /// Returns the values of `pick` for `step` that select the ready actors which
  /// `wanted` accepts.
  template <class Predicate>
  std::vector<std::uint64_t> find_jobs(Predicate wanted) {
    std::vector<std::uint64_t> result;
    for (std::size_t i = 0; i < sched_.jobs.size(); ++i)
      if (wanted(sched_.jobs[i]))
        result.push_back(i);
    return result;
  }

  std::optional<caf::actor_clock::time_point> next_timer() {
    auto& timers = sched_.clock().schedule();
    if (timers.empty())
      return std::nullopt;
    return timers.begin()->first;
  }

  void fire_next_timer() {
    sched_.trigger_timeout();
  }

  void set_time(caf::actor_clock::time_point t) {
    sched_.clock().current_time = t;
  }

  void drop_timers() {
    sched_.clock().cancel_all();
  }

  /// How many actors there are.
  std::size_t alive() {
    return sys.registry().running();
  }

private:
  static caf::actor_system_config& prepare(caf::actor_system_config& cfg) {
    cfg.set("scheduler.policy", caf::atom("testing"));
    cfg.set("logger.inline-output", true);
    return cfg;
  }

  internal::config_base<Blocks...> cfg_;

public:
  caf::actor_system sys;

private:
  caf::scheduler::test_coordinator& sched_;
};

#else

// CAF's test fixture needs a reporter, which CAF's own test runner normally
// installs. This class installs one if there is none.
struct reporter_setup {
  reporter_setup() {
    static auto ptr = [] {
      auto result = caf::test::reporter::make_default();
      // The reporter refuses to hear of an exception in an actor unless a test
      // has begun.
      result->begin_test(std::make_shared<caf::test::context>(), "leasehold");
      return result;
    }();
    try {
      caf::test::reporter::instance();
    } catch (const std::exception&) {
      caf::test::reporter::instance(ptr.get());
    }
  }
};

template <class... Blocks>
class test_engine : private type_setup<Blocks...>,
                    private reporter_setup,
                    private caf::test::fixture::deterministic {
public:
  using caf::test::fixture::deterministic::sys;

  test_engine() {
    // CAF's printer is an actor with its own thread. At shutdown it reads the
    // fixture's unguarded queue while the fixture clears it. The fixture prints
    // without that actor, so we end it now.
    caf::detail::actor_system_access{sys}.printer(nullptr);
  }

  caf::actor_clock::time_point now() {
    return sys.clock().now();
  }

  bool step() {
    return dispatch_message();
  }

  /// Ignores the pick, because CAF's fixture runs actors in a fixed order.
  bool step(std::uint64_t) {
    return step();
  }

  bool has_job() {
    return mail_count() > 0;
  }

  static constexpr bool knows_jobs = false;

  template <class Predicate>
  std::vector<std::uint64_t> find_jobs(Predicate) {
    return {};
  }

  std::optional<caf::actor_clock::time_point> next_timer() {
    if (!has_pending_timeout())
      return std::nullopt;
    return next_timeout();
  }

  void fire_next_timer() {
    trigger_timeout();
  }

  void set_time(caf::actor_clock::time_point t) {
    caf::test::fixture::deterministic::set_time(t);
  }

  void drop_timers() {
    // The destructor of CAF's fixture drops the timers.
  }

  std::size_t alive() {
    return sys.registry().running();
  }
};

#endif

template <class... Blocks>
class virtual_time : public test_engine<Blocks...> {
public:
  using span = caf::actor_clock::duration_type;

  /// The time since construction.
  span elapsed() {
    return this->now() - start_;
  }

  /// Handles messages until all mailboxes are empty; time stands still.
  void run() {
    run_for([] { return false; }, span{-1});
  }

  /// Lets time pass. Each timer fires at its own time, when all earlier
  /// messages are handled. Returns how many have fired.
  std::size_t advance(span time) {
    auto before = fired_;
    run_for([] { return false; }, time);
    return fired_ - before;
  }

  /// Lets time pass as `advance` does, but returns true right after the message
  /// that makes `is_done` true. Returns false after `limit`.
  template <class Predicate>
  bool run_until(Predicate is_done, duration limit = std::chrono::hours{1}) {
    return run_for(is_done, std::min(limit, internal::max_duration));
  }

protected:
  /// Called when the actors seem to be in an endless loop of messages, so that
  /// virtual time cannot advance. May be null.
  void (*on_standstill_)() = nullptr;

  /// `on_standstill_` is called after this many messages at one virtual time.
  std::uint64_t most_steps_ = 5'000'000;

private:
  /// Handles messages and fires timers until `is_done`, or until `limit` has
  /// passed. With a negative limit, no timer fires, not even one that is due.
  template <class Predicate>
  bool run_for(Predicate is_done, span limit) {
    auto end = this->now() + limit;
    for (std::uint64_t steps = 0; !is_done(); ++steps) {
      if (steps == most_steps_ && on_standstill_ != nullptr)
        on_standstill_();
      if (this->step())
        continue;
      auto due = limit < span::zero() ? std::nullopt : this->next_timer();
      if (!due || *due > end) {
        if (end > this->now())
          this->set_time(end);
        return is_done();
      }
      if (*due > this->now())
        steps = 0;
      this->fire_next_timer();
      ++fired_;
    }
    return true;
  }

  caf::actor_clock::time_point start_ = this->now();
  std::size_t fired_ = 0;
};

} // namespace leasehold::detail
