// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"

#include <memory>
#include <mutex>
#include <utility>

namespace leasehold::app {

/// The current options of a pool, or an election. Each run reads the
/// reloadable ones at its start. Thread-safe.
class live_settings {
public:
  explicit live_settings(config::pool x)
    : current_(std::make_shared<const config::pool>(std::move(x))) {
    // nop
  }

  std::shared_ptr<const config::pool> get() const {
    std::lock_guard guard{mtx_};
    return current_;
  }

  void set(config::pool x) {
    auto next = std::make_shared<const config::pool>(std::move(x));
    std::lock_guard guard{mtx_};
    current_ = std::move(next);
  }

private:
  mutable std::mutex mtx_;
  std::shared_ptr<const config::pool> current_;
};

using live_settings_ptr = std::shared_ptr<live_settings>;

} // namespace leasehold::app
