// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_window.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace leasehold {

/// The status of a lock, which its holder may read from any thread.
class lock_view {
public:
  lock_view(lease_window_ptr window, std::uint64_t number)
    : window_(std::move(window)), number_(number) {
    // nop
  }

  /// Which acquisition by its lock actor this view belongs to, counting from 1.
  std::uint64_t number() const noexcept {
    return number_;
  }

  /// Whether the lock is held right now. Reads the clock, so it is correct at
  /// the deadline and right after a process pause.
  bool locked() const noexcept {
    return !given_up() && !lost();
  }

  /// Marks the start of a release. From then on the lock counts as not held,
  /// even if the release fails.
  void give_up() noexcept {
    given_up_.store(true, std::memory_order_release);
  }

  bool given_up() const noexcept {
    return given_up_.load(std::memory_order_acquire);
  }

  /// Whether the lock's lease is lost or has run out. That also becomes true
  /// some time after a release.
  bool lost() const noexcept {
    return !window_->held();
  }

private:
  lease_window_ptr window_;
  std::uint64_t number_;
  std::atomic<bool> given_up_{false};
};

using lock_view_ptr = std::shared_ptr<lock_view>;

} // namespace leasehold
