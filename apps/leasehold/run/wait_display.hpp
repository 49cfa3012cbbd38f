// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <mutex>
#include <string>

namespace leasehold::app {

/// What is said while attempts to reach the store go on.
std::string explain_outage(const std::string& detail);

/// Says on standard error what is waited for: on a terminal one line that
/// changes, elsewhere a line at the start and one at the end. Thread-safe.
class wait_display {
public:
  explicit wait_display(bool quiet);

  /// Also for another thing, when that is in the way.
  void begin(const std::string& work_id, const std::string& what);

  /// Whether anybody sees it if the line changes.
  bool is_live() const;

  void update(const std::string& what);

  /// Nothing else is written to the terminal before. Harmless if nothing was
  /// waited for.
  void end();

private:
  void show(const std::string& what) const;

  const bool quiet_;
  const bool terminal_;
  mutable std::mutex mtx_;
  bool waiting_ = false;
  std::string work_id_;
  std::chrono::steady_clock::time_point since_;
};

} // namespace leasehold::app
