// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/threads.hpp"

#include <chrono>
#include <functional>
#include <future>
#include <list>
#include <set>
#include <string>

namespace leasehold::internal {

/// Runs the calls of a store whose calls may overlap, each on a thread. It
/// waits for each only a short while, so that a slow one holds up no other.
class slow_calls {
public:
  /// Passes the result of `call`, which must not throw, to `then`: at once, or
  /// within a later `collect`. Until then, `work_ids` are in use.
  template <class Call, class Then>
  void run(std::set<std::string> work_ids, Call call, Then then) {
    auto result = [&call] {
      const blocked_signals scope;
      return std::async(std::move(call)).share();
    }();
    auto finish = [result, then = std::move(then)](duration wait) mutable {
      if (result.wait_for(wait) == std::future_status::timeout)
        return false;
      then(result.get());
      return true;
    };
    if (!finish(patience))
      open_.push_back({std::move(work_ids), std::move(finish)});
  }

  /// Finishes the calls that have ended, or that end within `wait`.
  void collect(duration wait = {}) {
    open_.remove_if([wait](open_call& x) { return x.finish(wait); });
  }

  bool empty() const noexcept {
    return open_.empty();
  }

  std::set<std::string> work_ids() const {
    std::set<std::string> result;
    for (const auto& x : open_)
      result.insert(x.work_ids.begin(), x.work_ids.end());
    return result;
  }

private:
  static constexpr duration patience = std::chrono::milliseconds{500};

  struct open_call {
    std::set<std::string> work_ids;
    std::function<bool(duration)> finish;
  };

  std::list<open_call> open_;
};

} // namespace leasehold::internal
