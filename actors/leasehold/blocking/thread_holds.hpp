// SPDX-License-Identifier: Apache-2.0
//
// The names that each thread holds through one client, so that no thread waits
// for itself. Includes no CAF.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace leasehold::blocking {

class thread_holds : public std::enable_shared_from_this<thread_holds> {
public:
  /// Stands for one hold. Any thread may drop it.
  using entry = std::shared_ptr<void>;

  /// Counts `name` as held by the calling thread while the entry exists and
  /// `is_held` says so.
  entry add(std::string name, std::function<bool()> is_held) {
    const std::lock_guard guard{mtx_};
    auto pos = all_.emplace(key{own_id(), std::move(name)}, std::move(is_held));
    return {this, [self = shared_from_this(), pos](void*) {
              const std::lock_guard own{self->mtx_};
              self->all_.erase(pos);
            }};
  }

  /// Whether the calling thread holds `name`.
  bool has(const std::string& name) {
    const std::lock_guard guard{mtx_};
    for (auto [pos, end] = all_.equal_range({own_id(), name}); pos != end;
         ++pos)
      if (pos->second())
        return true;
    return false;
  }

private:
  using key = std::pair<std::uint64_t, std::string>;

  /// Unlike a std::thread::id, it is not used again after the thread has ended.
  static std::uint64_t own_id() {
    static std::atomic<std::uint64_t> last{0};
    thread_local const auto own = ++last;
    return own;
  }

  std::mutex mtx_;
  std::multimap<key, std::function<bool()>> all_;
};

} // namespace leasehold::blocking
