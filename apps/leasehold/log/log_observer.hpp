// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/log/log.hpp"
#include "leasehold/observer.hpp"
#include "leasehold/process/supervisor.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

namespace leasehold::app {

/// Notes when the store stops answering, or refuses every claim, and when it
/// works again: one line each, and one a minute in between with a count,
/// however many leases ask. Shared by all pools of the process; thread-safe.
class outage_log {
public:
  enum class call : std::uint8_t { acquire, checkpoint, other };

  /// @param settled Time without failures before a probe may end an outage;
  /// longer than the pause between two attempts.
  explicit outage_log(logger& log, duration settled = std::chrono::seconds{10})
    : log_(log), settled_(settled) {
    // nop
  }

  void note(call what, const result_info& info);

  /// A health probe of the store has succeeded.
  void note_good_look();

  bool down() const noexcept {
    return down_;
  }

private:
  void go_down(const result_info& info);

  logger& log_;
  const duration settled_;
  std::atomic<bool> down_{false};
  /// There are failures that may be an outage.
  std::atomic<bool> doubtful_{false};
  /// The kind of failure that was written down last.
  bool refused_ = false;
  std::mutex mtx_;
  std::chrono::steady_clock::time_point since_;
  std::chrono::steady_clock::time_point last_line_;
  std::chrono::steady_clock::time_point last_failure_;
  std::uint64_t failures_ = 0;
};

/// Why a lease was lost, and what to do about it.
std::string explain_loss(const loss_report& report, duration ttl);

/// Makes a supervisor log the problems that need an operator.
void tell_of_trouble(process::supervisor_options& options, logger& log);

} // namespace leasehold::app
