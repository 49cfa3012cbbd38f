// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/inbox.hpp"
#include "leasehold/messages.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// Runs `fn` on a turn of an actor that accepts tasks, unless that has ended.
inline void run_on(const caf::actor_addr& whom, std::function<void()> fn,
                   executor* from = nullptr) {
  deliver(caf::actor_cast<caf::strong_actor_ptr>(whom), nullptr,
          task{std::move(fn)}, from);
}

/// Passes items from any thread to such an actor, in order. All that come
/// before its turn share one task. If it has ended, they are destroyed.
template <class T>
class task_queue {
public:
  /// `take` must be the same in all calls. The actor must own this queue.
  template <class Take>
  void push(const caf::strong_actor_ptr& whom, T item, executor* from,
            Take take) {
    // Before the guard: the destructor of an item may push another.
    std::shared_ptr<std::vector<T>> batch;
    // The task is sent under it, so that no later message of another sender
    // overtakes its item.
    std::lock_guard guard{mtx_};
    batch = open_.lock();
    if (!batch) {
      open_ = batch = std::make_shared<std::vector<T>>();
      deliver(whom, nullptr, task{[this, batch, take] {
                close();
                for (auto& x : *batch)
                  take(x);
              }},
              from);
    }
    batch->push_back(std::move(item));
  }

private:
  void close() {
    std::lock_guard guard{mtx_};
    open_.reset();
  }

  std::mutex mtx_;
  std::weak_ptr<std::vector<T>> open_;
};

} // namespace leasehold::internal
