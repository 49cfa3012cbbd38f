// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// A batch of this size is sent without waiting for a `flush`.
inline constexpr std::size_t max_entity_batch = 256;

/// Takes all items out of `outbox`, and reserves capacity there for as many.
template <class T>
std::vector<T> take_items(std::vector<T>& outbox) {
  auto items = std::exchange(outbox, {});
  outbox.reserve(items.size());
  return items;
}

/// Decides when an actor sends its batches of entity requests or replies: after
/// the messages that are in its mailbox now or, in a dense stream of requests,
/// up to `pause` later. CAF runs an actor right after the one that woke it, so
/// without that pause each batch would have only one item.
template <class Handle>
class flush_timer {
public:
  /// Call it for each item in a batch. `open` counts the unanswered requests.
  void add(typename Handle::base* self, std::size_t open) {
    if (is_posted_)
      return;
    auto now = self->clock().now();
    if (open < few || ++items_ >= open / 4 || now >= flushed_at_ + pause) {
      is_posted_ = true;
      post(self, flush{}).send(Handle{self});
    } else if (timer_at_ <= flushed_at_) {
      timer_at_ = flushed_at_ + pause;
      post(self, flush{}).delay(timer_at_ - now).send(Handle{self});
    }
  }

  void on_flush(typename Handle::base* self) {
    is_posted_ = false;
    items_ = 0;
    flushed_at_ = self->clock().now();
  }

private:
  static constexpr std::size_t few = 32;
  static constexpr std::chrono::microseconds pause{500};

  bool is_posted_ = false;
  std::size_t items_ = 0;
  caf::actor_clock::time_point flushed_at_;
  caf::actor_clock::time_point timer_at_;
};

} // namespace leasehold::internal
