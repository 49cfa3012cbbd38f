// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/placement.hpp"

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/job_group.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <limits>
#include <mutex>
#include <vector>

namespace leasehold::internal {

namespace {

thread_local bool is_thread_lent = false;

/// Hands the actors that a job wakes to the scheduler.
executor* scheduler_of(caf::actor_system& sys) {
#if LEASEHOLD_CAF_017
  return sys.dummy_execution_unit();
#else
  return &sys.scheduler();
#endif
}

void run_until_idle(caf::resumable* job, executor* context) {
  while (job->resume(context, std::numeric_limits<std::size_t>::max())
         == caf::resumable::resume_later)
    ;
  caf::intrusive_ptr_release(job);
}

/// The context of an actor whose wakes of other actors are grouped.
///
/// CAF counts a collected actor as scheduled, so no other sender can wake it,
/// not even with a down message. A timer therefore schedules the collected
/// actors if the handler that woke them blocks, as in a user's observer.
class wake_collector final
  : public job_receiver,
    public std::enable_shared_from_this<wake_collector> {
public:
  explicit wake_collector(caf::actor_system& sys)
    : job_receiver(&sys), sys_(sys) {
    // nop
  }

  /// Runs `job` until it is idle, and takes over one reference to it.
  void run(caf::resumable* job) {
    running = this;
    is_first_wake_ = true;
    for (auto has_more = true; has_more; flush())
      has_more = job->resume(this, most) == caf::resumable::resume_later;
    running = nullptr;
    caf::intrusive_ptr_release(job);
  }

  void receive(caf::resumable* what) override {
    // An actor keeps its context, which another thread may use to deliver one
    // of the actor's promises. And a lone wake is not worth a timer.
    if (running != this
        || (std::exchange(is_first_wake_, false) && !has_timer_))
      return schedule_together(sys_, {what});
    if (add(what) == most)
      flush();
    if (!has_timer_.exchange(true))
      call_after(sys_, longest_delay, [weak = weak_from_this()] {
        if (auto self = weak.lock()) {
          self->has_timer_ = false;
          self->flush();
        }
      });
  }

private:
  /// Limits how many messages, and how many other wakes, a wake can wait for.
  static constexpr std::size_t most = 64;
  static constexpr auto longest_delay = std::chrono::milliseconds{10};

  static inline thread_local const wake_collector* running = nullptr;

  /// Returns the number of collected jobs.
  std::size_t add(caf::resumable* job) {
    std::lock_guard guard{mtx_};
    woken_.push_back(job);
    return woken_.size();
  }

  void flush() {
    std::unique_lock guard{mtx_};
    auto jobs = std::exchange(woken_, {});
    guard.unlock();
    schedule_together(sys_, std::move(jobs));
  }

  caf::actor_system& sys_;
  bool is_first_wake_ = true;
  std::atomic<bool> has_timer_{false};
  /// Guards `woken_`, which the clock's thread also empties.
  std::mutex mtx_;
  std::vector<caf::resumable*> woken_;
};

class on_senders_thread : public placement {
public:
  explicit on_senders_thread(caf::actor_system& sys) : sys_(sys) {
    // nop
  }

  void run(caf::resumable* job, executor* sender) override {
    run_until_idle(job, caller_runs::takes_jobs(sender) ? sender
                                                        : scheduler_of(sys_));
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
    : sys_(sys), wakes_(std::move(wakes)) {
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

  void run(caf::resumable* job, executor* sender) override {
    if (caller_runs::takes_jobs(sender)) {
      caller_runs::add(job, this);
      return;
    }
    // Copy the pointer: the actor may end, and destroy this object, before this
    // call returns.
    auto slot = slot_;
    if (std::exchange(is_thread_lent, false)
        && job->resume(scheduler_of(sys_), 1) != caf::resumable::resume_later)
      return caf::intrusive_ptr_release(job);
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
  caf::actor_system& sys_;
  /// Outlives the thread, because the actor still refers to its context.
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

lent_thread::lent_thread() noexcept {
  is_thread_lent = true;
}

lent_thread::~lent_thread() {
  is_thread_lent = false;
}

placement::~placement() = default;

void placement::close() {
  // nop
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
