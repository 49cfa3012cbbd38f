// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/work.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace leasehold::app {

/// The leases under which this process runs work at this very moment. Unlike
/// `held_leases`, which follows the store's answers, it drops a lease before
/// its release is sent, and reads the window itself. Thread-safe.
class holdings {
public:
  /// Call it when a run begins.
  void add(const assignment& job) {
    {
      std::lock_guard guard{state_->mtx};
      state_->windows[job.tok.work_id()] = job.window;
    }
    // The HOLD ends when the lease is lost, and before it is released.
    job.hold->attach_functor(
      [all = state_, id = job.tok.work_id(), window = job.window] {
        std::lock_guard guard{all->mtx};
        if (auto pos = all->windows.find(id);
            pos != all->windows.end() && pos->second == window)
          all->windows.erase(pos);
      });
  }

  bool has(const std::string& work_id) const {
    std::lock_guard guard{state_->mtx};
    auto pos = state_->windows.find(work_id);
    return pos != state_->windows.end() && pos->second->held();
  }

private:
  struct state {
    std::mutex mtx;
    std::map<std::string, lease_window_ptr> windows;
  };

  std::shared_ptr<state> state_ = std::make_shared<state>();
};

} // namespace leasehold::app
