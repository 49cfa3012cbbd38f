// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/job_group.hpp"
#include "leasehold/caf_extensions/placement.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// An execution context for one actor. It collects the other actors which that
/// actor wakes, and schedules them together.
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
    // Schedule `what` at once in two cases. One is a call from another thread,
    // which uses this context to deliver a response for the actor. The other is
    // the first actor woken during `run` while no timer is set, since one actor
    // is not worth a timer.
    if (running != this
        || (std::exchange(is_first_wake_, false) && !has_timer_))
      return schedule_job(sys_, what);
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
  /// The woken actors are scheduled at the latest when this many are collected,
  /// or when the actor that woke them has handled this many messages.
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

} // namespace leasehold::internal
