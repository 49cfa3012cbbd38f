// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "simulation/environment.hpp"

#include <map>
#include <string>
#include <vector>

namespace leasehold::proof {

inline constexpr ticks night = 86'400 * second;

/// The settings of a simulated fleet's workers, and the record of their runs.
/// It outlives all processes.
struct ledger {
  struct run {
    std::string work;
    std::string holder;
    /// When the run began and ended; 0 and `never` until then.
    ticks began = 0;
    ticks ended = never;
    /// The work reached its end.
    bool complete = false;
    /// When the lease was granted and when the success was recorded, by the
    /// store's clock.
    std::int64_t granted_us = 0;
    std::int64_t succeeded_us = 0;
    /// The due time that the work was told, and the store's time then.
    std::int64_t due_us = 0;
    std::int64_t began_us = 0;
  };

  /// The longest time that a run takes. With zero, a run lasts until it is
  /// stopped.
  duration run_time{0};
  double failure_rate = 0;

  /// All runs, by fencing token.
  std::map<std::int64_t, run> runs;

  /// `content_crons` counts, for each night, the cron jobs that exited with 0.
  /// `busy_crons` counts the cron jobs that are still running.
  std::map<std::int64_t, int> content_crons;
  int busy_crons = 0;
};

} // namespace leasehold::proof
