// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::app {

/// Where a problem comes from. Each source has at most one problem for each
/// pool, and one for the process.
enum class problem_source : std::uint8_t {
  overlap,
  list,
  file,
  restart,
  sweep,
};

/// The problems that keep this process from doing its work. Each of its pools
/// publishes them to the fleet. Thread-safe.
class problem_board {
public:
  /// `on_change` is called, in any thread, when the board gets its first
  /// problem or loses its last.
  explicit problem_board(std::function<void()> on_change)
    : on_change_(std::move(on_change)) {
    // nop
  }

  /// Sets the problem of a source and pool. An empty text removes it.
  void set(problem_source source, fleet::member_problem x) {
    std::unique_lock guard{mtx_};
    auto was_empty = all_.empty();
    if (std::pair key{source, x.pool}; x.text.empty())
      all_.erase(key);
    else
      all_[key] = std::move(x);
    auto has_changed = was_empty != all_.empty();
    guard.unlock();
    if (has_changed)
      on_change_();
  }

  std::vector<fleet::member_problem> all() const {
    std::lock_guard guard{mtx_};
    return all_ | std::views::values | std::ranges::to<std::vector>();
  }

private:
  std::function<void()> on_change_;
  mutable std::mutex mtx_;
  std::map<std::pair<problem_source, std::string>, fleet::member_problem> all_;
};

} // namespace leasehold::app
