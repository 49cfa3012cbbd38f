// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_window.hpp"
#include "leasehold/token.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace leasehold {

/// The status of a lock, which its holder may read from any thread.
class lock_view {
public:
  lock_view(lease_window_ptr window, std::uint64_t number, token tok = {})
    : window_(std::move(window)), number_(number), tok_(std::move(tok)) {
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

  /// The cause of a loss; `none` before it.
  ec why_lost() const noexcept {
    return window_->why_lost();
  }

  /// How long the holder may rely on the lock, unless it is renewed.
  duration left() const noexcept {
    return std::chrono::floor<duration>(window_->left());
  }

  /// With `layout=locks`, the number of this token is random, and no fence.
  const token& tok() const noexcept {
    return tok_;
  }

  /// Marks that the holder is told of a loss. Returns true only the first time.
  bool report_loss() noexcept {
    return !is_loss_reported_.exchange(true);
  }

private:
  lease_window_ptr window_;
  std::uint64_t number_;
  token tok_;
  std::atomic<bool> given_up_{false};
  std::atomic<bool> is_loss_reported_{false};
};

using lock_view_ptr = std::shared_ptr<lock_view>;

} // namespace leasehold
