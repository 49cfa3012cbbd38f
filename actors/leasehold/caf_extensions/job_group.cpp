// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/job_group.hpp"

#if !LEASEHOLD_CAF_017
#  include <caf/detail/cleanup_and_release.hpp>
#endif

#include <atomic>
#include <cstddef>
#include <utility>

namespace leasehold::internal {

namespace {

/// Cleans `job` up without running it, as a stopped scheduler does with the
/// jobs in its queue.
void discard_job(caf::resumable* job) {
#if LEASEHOLD_CAF_017
  caf::scheduler::abstract_coordinator::cleanup_and_release(job);
#else
  caf::detail::cleanup_and_release(job);
#endif
}

/// A scheduler job that runs several other jobs. Several threads may resume it
/// at once, and each takes the next job that has not started. The group counts
/// its references itself, because the thread sanitizer sees no synchronization
/// inside CAF's library.
class job_group final : public caf::resumable {
public:
  job_group(caf::actor_system& sys, std::vector<caf::resumable*> jobs)
    : sys_(sys), jobs_(std::move(jobs)) {
    // nop
  }

  // Jobs are left over only if the scheduler has stopped. The scheduler may
  // still hold its lock, so `discard_job` ends their actors without scheduling
  // the actors that monitor them.
  ~job_group() override {
    for (auto i = next_.load(); i < jobs_.size(); ++i)
      discard_job(jobs_[i]);
  }

  /// Puts the group into the scheduler's queue, unless it is there already.
  void offer() {
    if (is_queued_.exchange(true))
      return;
    ref();
    schedule_job(sys_, this);
  }

  resume_result resume(detail::executor* context,
                       std::size_t max_messages) override {
    // The atomic read pairs with the write in `offer`. It shows the thread
    // sanitizer that the constructor has finished before this call.
    if (is_queued_)
      is_queued_ = false;
    for (auto i = next_++; i < jobs_.size(); i = next_++) {
      if (i + 1 < jobs_.size())
        offer();
      if (jobs_[i]->resume(context, max_messages) == resume_later)
        schedule_job(sys_, jobs_[i]);
      else
        caf::intrusive_ptr_release(jobs_[i]);
    }
    return done;
  }

#if LEASEHOLD_CAF_017
  void intrusive_ptr_add_ref_impl() override {
    ref();
  }

  void intrusive_ptr_release_impl() override {
    deref();
  }
#else
  void ref_resumable() const noexcept override {
    ref();
  }

  void deref_resumable() const noexcept override {
    deref();
  }
#endif

private:
  void ref() const noexcept {
    ++references_;
  }

  void deref() const noexcept {
    if (--references_ == 0)
      delete this;
  }

  caf::actor_system& sys_;
  const std::vector<caf::resumable*> jobs_;
  /// The index of the first job that no thread has taken.
  std::atomic<std::size_t> next_{0};
  /// The group is in the scheduler's queue, where an idle thread finds it.
  std::atomic<bool> is_queued_{false};
  mutable std::atomic<std::size_t> references_{0};
};

} // namespace

void schedule_job(caf::actor_system& sys, caf::resumable* job) {
#if LEASEHOLD_CAF_017
  sys.scheduler().enqueue(job);
#else
  sys.scheduler().schedule(job);
#endif
}

void schedule_together(caf::actor_system& sys,
                       std::vector<caf::resumable*> jobs) {
  if (jobs.size() == 1)
    schedule_job(sys, jobs.front());
  else if (!jobs.empty())
    (new job_group{sys, std::move(jobs)})->offer();
}

} // namespace leasehold::internal
