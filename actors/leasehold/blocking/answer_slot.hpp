// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

namespace leasehold::blocking {

/// Hands one value to a waiting thread. A std::promise would cost the thread of
/// the LEASE one more system call.
template <class T>
class answer_slot {
public:
  void set(T x) {
    {
      std::lock_guard guard{mtx_};
      value_.emplace(std::move(x));
    }
    is_set_.notify_one();
  }

  /// Waits for the value. Returns `otherwise` if it has not come within
  /// `limit`.
  T take(duration limit, T otherwise) {
    std::unique_lock guard{mtx_};
    is_set_.wait_for(guard, limit, [this] { return value_.has_value(); });
    return std::move(value_).value_or(std::move(otherwise));
  }

private:
  std::mutex mtx_;
  std::condition_variable is_set_;
  std::optional<T> value_;
};

} // namespace leasehold::blocking
