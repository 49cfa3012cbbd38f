// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <chrono>
#include <mutex>
#include <optional>
#include <string>

namespace leasehold::app {

/// Shows on standard error why the command has not started yet. A terminal gets
/// one line that is updated in place; other output gets a line for each cause,
/// and one when the wait ends. Thread-safe.
class wait_display {
public:
  wait_display(std::string work_id, bool quiet);

  /// Shows a new cause for the wait; see run_policy::on_wait.
  void on_wait(ec cause, const std::string& detail);

  /// Whether the line is shown on a terminal and describes another holder's
  /// lease, so that `update` needs the lease's record.
  bool shows_record() const;

  void update(const backend::listing& record);

  /// Returns the displayed text if we are waiting because another holder has
  /// the lease, and nothing otherwise.
  std::optional<std::string> holder_text() const;

  /// Ends the display, if there was a wait. Call it before any other output.
  void end();

private:
  void show() const;

  const std::string work_id_;
  const bool quiet_;
  const bool terminal_;
  mutable std::mutex mtx_;
  /// `none` while nothing is waited for; `unavailable` for any outage.
  ec cause_ = ec::none;
  std::string text_;
  std::chrono::steady_clock::time_point since_;
};

} // namespace leasehold::app
