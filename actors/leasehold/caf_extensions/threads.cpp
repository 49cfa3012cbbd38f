// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/threads.hpp"

#include "leasehold/caf_extensions/job_group.hpp"
#include "leasehold/caf_extensions/placement.hpp"

#include <utility>

namespace leasehold::internal {

void forget_system() {
#if LEASEHOLD_CAF_017
  caf::logger::set_current_actor_system(nullptr);
#else
  caf::logger::current_logger(nullptr);
#endif
}

#if LEASEHOLD_CAF_017

void caller_runs::add(caf::resumable* job, placement* home) {
  turn_->jobs_.emplace_back(job, home);
}

void caller_runs::exec_later(caf::resumable* job) {
  if (takes_jobs(this))
    add(job);
  else
    schedule_job(system(), job);
}

caller_runs::turn::turn(caller_runs& unit, caf::scoped_actor& self)
  : turn(unit, self.ptr()) {
  waiter_ = self.ptr();
}

caller_runs::turn::turn(caller_runs& unit, caf::local_actor* self)
  : unit_(&unit), self_(self), context_(self->context()),
    outer_(std::exchange(turn_, this)) {
  self->context(&unit);
}

caller_runs::turn::~turn() {
  leave();
  if (waiter_ == nullptr)
    self_->context(context_);
}

void caller_runs::turn::run(int more) {
  auto waits = [this] { return waiter_ && !waiter_->has_next_message(); };
  while (!jobs_.empty() && (waits() || more-- > 0)) {
    auto [job, home] = jobs_.front();
    jobs_.pop_front();
    if (job->resume(unit_, 1) == caf::resumable::resume_later)
      jobs_.emplace_back(job, home);
    else
      caf::intrusive_ptr_release(job);
  }
  leave();
}

void caller_runs::turn::leave() {
  if (turn_ == this)
    turn_ = outer_;
  for (auto [job, home] : std::exchange(jobs_, {}))
    if (home != nullptr)
      home->run(job, nullptr);
    else
      schedule_job(unit_->system(), job);
}

#endif

} // namespace leasehold::internal
