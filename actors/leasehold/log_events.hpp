// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/event_stream.hpp"

#include <functional>
#include <string>

namespace leasehold {

/// The options of log_events.
struct event_log_options {
  /// Also log what goes well: the start and end of each run, and a pool's share
  /// of the units.
  bool verbose = false;

  /// Gets one line at a time, without its newline. Must return quickly and must
  /// not throw. Null means standard error.
  std::function<void(bool is_problem, const std::string& line)> write{};

  /// The clock for the rate limit on lines. It must outlive the observer.
  const window_clock* clock = &internal::system_window_clock();
};

/// Returns an observer that fits every `observer` option. It writes a line for
/// each problem: a store call that failed, a lost lease, or a run or an entity
/// that failed. It also says when the store answers again after an outage.
///
///     auto log = log_events(); // for each `observer`, also `fleet.observer`
///
/// Problems of one kind and code get at most ten lines a minute, and the next
/// line counts those that were left out. No line has a state or a password.
event_stream_ptr log_events(event_log_options options = {});

} // namespace leasehold
