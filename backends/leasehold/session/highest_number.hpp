// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace leasehold::internal {

/// The highest fencing token or etcd revision that one store has given this
/// process, in any session. Copies of this object share the value.
class highest_number {
public:
  std::int64_t get() const noexcept {
    return value_->load();
  }

  void note(std::int64_t number) const noexcept {
    for (auto last = get();
         last < number && !value_->compare_exchange_weak(last, number);)
      ; // another session was quicker
  }

private:
  std::shared_ptr<std::atomic<std::int64_t>> value_
    = std::make_shared<std::atomic<std::int64_t>>(0);
};

} // namespace leasehold::internal
