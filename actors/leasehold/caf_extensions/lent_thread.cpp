// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/lent_thread.hpp"

#include "leasehold/caf_extensions/job_group.hpp"
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/caf_extensions/threads.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

// Enough for a call, and for passing a lock on to the next local waiter.
constexpr int messages_of_call = 64;

thread_local lent_thread* innermost_lent = nullptr;

} // namespace

lent_thread::lent_thread(std::chrono::nanoseconds limit) noexcept
  : lent_thread(limit > std::chrono::nanoseconds::zero() ? lending::for_calls
                                                         : lending::never,
                messages_of_call, std::min(limit, longest_wait)) {
  if (kind_ == lending::for_calls)
    signals_.emplace();
}

lent_thread::lent_thread(lending kind, int messages,
                         std::chrono::nanoseconds limit) noexcept
  : kind_(kind), messages_left_(messages), limit_(limit),
    outer_(std::exchange(innermost_lent, this)) {
  // nop
}

lent_thread lent_thread::for_one_message() noexcept {
  return {lending::for_one_message, 1, {}};
}

lent_thread::~lent_thread() {
  for (std::size_t next = 0; next < queue_.size() || store_.job != nullptr;)
    run(next < queue_.size() ? std::exchange(queue_[next++], {})
                             : std::exchange(store_, {}));
  innermost_lent = outer_;
  if (kind_ == lending::for_calls && sys_ != nullptr)
    forget_system();
}

lent_thread* lent_thread::current() noexcept {
  return innermost_lent;
}

bool lent_thread::take(caf::actor_system& sys, caf::resumable* job,
                       lending kind, const placement_ptr& home) {
  if (std::min(kind, lending::for_calls) != kind_
      || (sys_ != nullptr && sys_ != &sys))
    return false;
  if (kind != lending::for_store_calls)
    queue_.emplace_back(job, home);
  else if (!std::exchange(has_taken_store_, true))
    store_ = {job, home};
  else
    return false;
  sys_ = &sys;
  return true;
}

void lent_thread::run(const woken& x) {
  for (is_sent_home_ = false; !is_sent_home_ && messages_left_ > 0;) {
    --messages_left_;
    if (x.job->resume(scheduler_of(*sys_), 1) != caf::resumable::resume_later)
      return caf::intrusive_ptr_release(x.job);
  }
  go_home(x);
}

void lent_thread::go_home(const woken& x) {
  if (x.home)
    x.home->run(x.job);
  else
    schedule_job(*sys_, x.job);
}

} // namespace leasehold::internal
