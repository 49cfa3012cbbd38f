// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/placement.hpp"

#include "leasehold/caf_extensions/wake_collector.hpp"

#include <condition_variable>
#include <limits>
#include <mutex>

namespace leasehold::internal {

namespace {

void run_until_idle(caf::resumable* job, executor* context) {
  while (job->resume(context, std::numeric_limits<std::size_t>::max())
         == caf::resumable::resume_later)
    ;
  caf::intrusive_ptr_release(job);
}

class on_senders_thread : public placement {
public:
  explicit on_senders_thread(caf::actor_system& sys) : sys_(sys) {
    // nop
  }

  void run(caf::resumable* job) override {
    run_until_idle(job, scheduler_of(sys_));
  }

private:
  caf::actor_system& sys_;
};

/// Passes jobs from the senders to the thread of an actor. An actor is never
/// scheduled twice at a time, so there is one job at most.
struct job_slot {
  void close() {
    {
      std::lock_guard guard{mtx};
      is_closed = true;
    }
    changed.notify_one();
  }

  /// Waits for the next job. Returns null once the slot is closed.
  caf::resumable* take() {
    std::unique_lock guard{mtx};
    changed.wait(guard, [this] { return job != nullptr || is_closed; });
    return std::exchange(job, nullptr);
  }

  std::mutex mtx;
  std::condition_variable changed;
  caf::resumable* job = nullptr;
  bool is_closed = false;
};

class on_own_thread : public placement {
public:
  /// `wakes` may be null.
  on_own_thread(caf::actor_system& sys, std::shared_ptr<wake_collector> wakes)
    : wakes_(std::move(wakes)) {
    // Run the loop in a detached actor, so that the actor system knows the
    // thread and waits for it.
    sys.spawn<caf::detached + caf::hidden>(
      [&sys, slot = slot_, collector = wakes_] {
        while (auto* job = slot->take())
          if (collector)
            collector->run(job);
          else
            run_until_idle(job, scheduler_of(sys));
      });
  }

  // Closes the slot also if the actor's constructor threw, since `close` is
  // never called then.
  ~on_own_thread() override {
    slot_->close();
  }

  void run(caf::resumable* job) override {
    // Copy `slot_`, because the actor may end, and destroy this object, before
    // this call returns.
    auto slot = slot_;
    {
      std::lock_guard guard{slot->mtx};
      slot->job = job;
    }
    slot->changed.notify_one();
  }

  void close() override {
    slot_->close();
  }

private:
  /// Keeps the collector alive after the thread has ended, because the actor
  /// still points to it as its execution context.
  std::shared_ptr<wake_collector> wakes_;
  std::shared_ptr<job_slot> slot_ = std::make_shared<job_slot>();
};

} // namespace

bool has_virtual_time(caf::actor_system& sys) {
  using real_clock = caf::actor_clock::clock_type;
  auto before = real_clock::now();
  auto shown = sys.clock().now();
  return shown < before || shown > real_clock::now();
}

executor* scheduler_of(caf::actor_system& sys) {
#if LEASEHOLD_CAF_017
  return sys.dummy_execution_unit();
#else
  return &sys.scheduler();
#endif
}

placement_ptr own_thread(caf::actor_system& sys) {
  return std::make_shared<on_own_thread>(sys, nullptr);
}

placement_ptr own_thread_with_grouped_wakes(caf::actor_system& sys) {
  return std::make_shared<on_own_thread>(sys,
                                         std::make_shared<wake_collector>(sys));
}

placement_ptr senders_thread(caf::actor_system& sys) {
  return std::make_shared<on_senders_thread>(sys);
}

} // namespace leasehold::internal
