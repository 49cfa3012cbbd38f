// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/messages.hpp"

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// Passes items from any thread to the actor that owns this queue, in order.
/// One batch_ready message carries all items that are pushed until the actor
/// calls `take`. If the actor has ended, they are destroyed with that message.
template <class T>
class batch_queue {
public:
  template <class Handle>
  void push(const Handle& owner, T item, executor* from) {
    // Declared before the guard, so that it is destroyed outside the lock: the
    // destructor of an item may push another item.
    std::shared_ptr<std::vector<T>> batch;
    // The batch is sent under the lock, so that no later message of another
    // sender overtakes its item.
    std::lock_guard guard{mtx_};
    batch = open_.lock();
    if (!batch) {
      open_ = batch = std::make_shared<std::vector<T>>();
      post_as(nullptr, owner, batch_ready{batch}, from);
    }
    batch->push_back(std::move(item));
  }

  std::vector<T>& take(const batch_ready& batch) {
    std::lock_guard guard{mtx_};
    open_.reset();
    return *static_cast<std::vector<T>*>(batch.items.get());
  }

private:
  std::mutex mtx_;
  std::weak_ptr<std::vector<T>> open_;
};

} // namespace leasehold::internal
