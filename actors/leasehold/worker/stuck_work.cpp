// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/stuck_work.hpp"

#include "leasehold/lease_system.hpp"
#include "leasehold/support/log_line.hpp"
#include "leasehold/worker/family.hpp"

#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <utility>

namespace leasehold {

namespace {

/// The work IDs of the stuck runs of each actor system.
struct stuck_runs {
  std::mutex mtx;
  std::condition_variable changed;
  std::multimap<const caf::actor_system*, std::string> work_ids;
};

stuck_runs& all_stuck_runs() {
  // Never destroyed, because a global lease_system may outlive it.
  static auto* all = new stuck_runs;
  return *all;
}

} // namespace

worker_factory internal::flag_if_stuck(stuck_flag flag, worker_factory work) {
  if (!work)
    return nullptr;
  return [flag = std::move(flag),
          work = std::move(work)](caf::actor_system& sys, assignment job) {
    job.control->family().is_stuck = flag;
    return work(sys, std::move(job));
  };
}

worker_factory internal::awaited_by_owner(worker_factory work) {
  return [work = std::move(work)](caf::actor_system& sys, assignment job) {
    job.control->family().is_awaited = true;
    return work(sys, std::move(job));
  };
}

void internal::note_stuck_work(const caf::actor_system& sys,
                               const std::string& work_id,
                               const std::shared_ptr<work_control>& control,
                               const caf::actor& worker) {
  if (auto& flag = control->family().is_stuck)
    *flag = true;
  // A stop gives up a run again that has passed its time limit before.
  if (control->family().is_given_up.exchange(true) || !worker
      || worker.node() != sys.node())
    return;
  auto& all = all_stuck_runs();
  std::unique_lock guard{all.mtx};
  auto pos = all.work_ids.emplace(&sys, work_id);
  guard.unlock();
  worker->attach_functor([&all, pos, control] {
    control->family().after_children([&all, pos] {
      std::lock_guard own_guard{all.mtx};
      all.work_ids.erase(pos);
      all.changed.notify_all();
    });
  });
}

void detail::exit_if_work_is_stuck(const caf::actor_system& sys) noexcept {
  auto& all = all_stuck_runs();
  std::unique_lock guard{all.mtx};
  // The program may just have freed its work, as by closing a connection.
  if (all.changed.wait_for(guard, std::chrono::seconds{1},
                           [&] { return !all.work_ids.contains(&sys); }))
    return;
  auto count = all.work_ids.count(&sys);
  internal::log_line(
    "the process ends with 1, because the work on "
    + internal::printable(all.work_ids.lower_bound(&sys)->second)
    + (count == 1 ? "" : " (and " + std::to_string(count - 1) + " more)")
    + " was given up and still runs; make it end when it is asked to stop");
  // Flushing all streams could wait for one from which the work reads.
  for (auto* stream : {&std::cout, &std::clog})
    if (auto* buffer = stream->rdbuf())
      buffer->pubsync();
  for (auto* stream : {stdout, stderr})
    std::fflush(stream);
  std::_Exit(1);
}

} // namespace leasehold
