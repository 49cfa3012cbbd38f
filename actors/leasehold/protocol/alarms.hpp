// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// Any number of deadlines behind one CAF timer. CAF's own timers cost a
/// linear search each in some versions and cannot be cancelled in others; an
/// actor with thousands of deadlines keeps them here and gets one `wake`.
///
/// A wake carries no meaning: the owner asks `pop_due` what is due, so a stale
/// or early one does no harm.
template <class Key>
class alarms {
public:
  using time_point = caf::actor_clock::time_point;

  /// Sets, or moves, the deadline of `key`.
  void set(const Key& key, time_point when) {
    auto [pos, fresh] = when_.try_emplace(key, when);
    if (!fresh) {
      order_.erase({pos->second, key});
      pos->second = when;
    }
    order_.insert({when, key});
  }

  void clear(const Key& key) {
    if (auto pos = when_.find(key); pos != when_.end()) {
      order_.erase({pos->second, key});
      when_.erase(pos);
    }
  }

  void clear() {
    order_.clear();
    when_.clear();
  }

  bool contains(const Key& key) const {
    return when_.contains(key);
  }

  std::size_t size() const noexcept {
    return when_.size();
  }

  /// Takes the earliest deadline that is not after `now`.
  std::optional<Key> pop_due(time_point now) {
    if (order_.empty() || order_.begin()->first > now)
      return std::nullopt;
    auto key = order_.begin()->second;
    when_.erase(key);
    order_.erase(order_.begin());
    return key;
  }

  /// Makes sure that `to`, a handle to `self`, gets a `wake` at the earliest
  /// deadline. Call it after each change.
  template <class Self, class Handle>
  void arm(Self* self, const Handle& to) {
    if (order_.empty())
      return;
    auto now = self->clock().now();
    auto next = std::max(order_.begin()->first, now);
    while (!armed_.empty() && armed_.back() <= now)
      armed_.pop_back();
    if (!armed_.empty() && armed_.back() <= next)
      return;
    armed_.push_back(next);
    if (next > now)
      reminder_.send(self, to, next - now, wake{});
    else
      post(self, wake{}).send(to);
  }

private:
  std::set<std::pair<time_point, Key>> order_;
  std::unordered_map<Key, time_point> when_;
  /// Wakes that are still to come, the next one last: nobody can take them
  /// back, so none is asked for twice.
  std::vector<time_point> armed_;
  reminder reminder_;
};

} // namespace leasehold::internal
