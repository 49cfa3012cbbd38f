// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/support/immovable.hpp"

#include <algorithm>
#include <optional>
#include <tuple>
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
class alarms : immovable {
public:
  using time_point = caf::actor_clock::time_point;

  /// Sets, or moves, the deadline of `key`.
  void set(const Key& key, time_point when) {
    // Reserve first, so that an exception cannot leave a key in `when_` that is
    // missing from the heap.
    if (order_.size() == order_.capacity())
      order_.reserve(2 * order_.size() + 1);
    auto [pos, fresh] = when_.try_emplace(key, deadline{when, order_.size()});
    if (fresh)
      order_.push_back(&*pos);
    pos->second.when = when;
    sift(*pos);
  }

  /// Sets the deadline of `key`, unless it has an earlier one.
  void set_if_earlier(const Key& key, time_point when) {
    if (auto pos = when_.find(key);
        pos == when_.end() || when < pos->second.when)
      set(key, when);
  }

  void clear(const Key& key) {
    if (auto pos = when_.find(key); pos != when_.end()) {
      auto& last = *order_.back();
      swap_in_heap(*pos, last);
      order_.pop_back();
      if (&last != &*pos)
        sift(last);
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
    if (order_.empty() || order_.front()->second.when > now)
      return std::nullopt;
    auto key = order_.front()->first;
    clear(key);
    return key;
  }

  /// Makes sure that `to`, a handle to `self`, gets a `wake` at the earliest
  /// deadline. Call it after each change.
  template <class Self, class Handle>
  void arm(Self* self, const Handle& to) {
    if (order_.empty())
      return;
    auto now = self->clock().now();
    auto next = std::max(order_.front()->second.when, now);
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
  struct deadline {
    time_point when;
    /// The index of this entry in `order_`.
    std::size_t heap_index;
  };

  using entry = std::pair<const Key, deadline>;

  static bool is_before(const entry& x, const entry& y) {
    return std::tie(x.second.when, x.first) < std::tie(y.second.when, y.first);
  }

  void swap_in_heap(entry& x, entry& y) {
    std::swap(order_[x.second.heap_index], order_[y.second.heap_index]);
    std::swap(x.second.heap_index, y.second.heap_index);
  }

  /// Moves `x` up or down the heap until the heap is in order.
  void sift(entry& x) {
    auto& at = x.second.heap_index;
    while (at > 0 && is_before(x, *order_[(at - 1) / 2]))
      swap_in_heap(x, *order_[(at - 1) / 2]);
    for (auto child = 2 * at + 1; child < order_.size(); child = 2 * at + 1) {
      if (child + 1 < order_.size()
          && is_before(*order_[child + 1], *order_[child]))
        ++child;
      if (!is_before(*order_[child], x))
        return;
      swap_in_heap(x, *order_[child]);
    }
  }

  /// A binary heap of the deadlines. It is not a tree, because each lease has
  /// an entry, and a tree would need twice the memory.
  std::vector<entry*> order_;
  std::unordered_map<Key, deadline> when_;
  /// The times of the wakes that are still to come, with the earliest last. A
  /// wake cannot be cancelled, so this list avoids asking for one twice.
  std::vector<time_point> armed_;
  reminder reminder_;
};

} // namespace leasehold::internal
