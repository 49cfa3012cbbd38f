// SPDX-License-Identifier: Apache-2.0
//
// The processes that targets.py starts. They use the default settings.
#pragma once

#include "ordinary/actor_ways.hpp"
#include "support/observer.hpp"

#include <mutex>

namespace leasehold::ordinary {

/// The current time, on the same clock as Python's time.monotonic.
inline std::string seconds_now() {
  std::chrono::duration<double> now
    = std::chrono::steady_clock::now().time_since_epoch();
  return std::to_string(now.count());
}

inline caf::behavior counter(caf::event_based_actor* self,
                             const assignment& job) {
  return {[=, n = std::stoi(job.found.state.value_or("0"))](int add) mutable {
    n += add;
    return store_then(self, job, std::to_string(n), n);
  }};
}

inline void counters(const orders& todo) {
  host here;
  auto region
    = *spawn_entities(here.sys, {.type = "counter",
                                 .lease = here.lease,
                                 .make = worker_from(counter),
                                 .observer = std::make_shared<alerts>()});
  todo.await_stop();
  here.end(region);
}

/// Sends requests to counter entities, on one thread for each unit. If the
/// unit's name begins with "new", each request goes to a new entity.
inline void counter_callers(const orders& todo) {
  host here;
  auto region
    = *spawn_entities(here.sys, {.type = "counter", .lease = here.lease});
  todo.for_each_unit([&](const std::string& unit) {
    for (auto i = 0; !todo.stop.stop_requested(); ++i) {
      auto id = unit.starts_with("new") ? unit + '-' + std::to_string(i) : unit;
      auto sent = seconds_now();
      if (auto count = ask(here, unit, entity(region, id), 1))
        note(unit, "reply " + seconds_now() + ' ' + std::to_string(count));
      else
        note(unit, "unanswered " + sent + ' ' + seconds_now());
      std::this_thread::sleep_for(2 * look_interval);
    }
  });
}

/// An observer that buffers its notes until the end, so that they cost the
/// LEASE little time.
class lease_notes : public leasehold::test::observer {
public:
  void hear(const event_view& x) override {
    if (x.kind == event_kind::renew) {
      add(x.tok, x.result.code == ec::none ? "renewed " : "not_renewed ");
    } else if (x.kind == event_kind::release) {
      if (x.result.code == ec::none)
        add(x.tok, "released ");
    }
  }

  void write() {
    std::lock_guard guard{mtx_};
    for (const auto& [unit, what] : notes_)
      note(unit, what);
  }

private:
  void add(const token& tok, const char* what) {
    std::lock_guard guard{mtx_};
    notes_.emplace_back(tok.work_id(), what + seconds_now());
  }

  std::mutex mtx_;
  std::vector<std::pair<std::string, std::string>> notes_;
};

/// Runs all units in one pool. Those whose names begin with "ends" finish when
/// the test opens the gate `end`.
inline void crowd(const orders& todo) {
  std::mutex mtx;
  std::vector<caf::actor> ending;
  auto notes = std::make_shared<lease_notes>();
  host here{notes};
  auto work = [&](caf::event_based_actor* self, const assignment& job) {
    std::lock_guard guard{mtx};
    if (job.tok.work_id().starts_with("ends"))
      ending.emplace_back(self);
    note(job.tok.work_id(), "began " + seconds_now());
    return caf::behavior{[=](int) { finish(self, job, succeeded("last")); }};
  };
  auto options = pool_for(here, "crowd", worker_from(work));
  options.work_ids = todo.units;
  std::jthread ender{[&] {
    await_gate("crowd", "end", todo.stop);
    std::lock_guard guard{mtx};
    for (const auto& worker : ending)
      post_anon(worker, 0);
  }};
  here.call<pool_result>(todo, "crowd", *spawn_pool(here.sys, options),
                         run_pool{});
  ender.join();
  ending.clear();
  notes->write();
}

} // namespace leasehold::ordinary
