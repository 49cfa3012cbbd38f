// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/each/progress_bar.hpp"
#include "leasehold/store_time.hpp"

#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// A line that is not done, and why.
struct line_problem {
  std::string work_id;
  std::string why;
};

/// What one process does about its lines for one due time. It tries each line
/// without waiting, and then waits for those that others held, since their
/// holders may fail.
struct line_round {
  /// Absent with `--once`.
  std::optional<internal::store_time> due = {};
  /// See run_info::date.
  std::string date = {};
  /// The time of the call is still to follow.
  bool is_earlier = false;
  /// Another process with the same lines has held the batch for this time.
  bool is_shared = false;
  /// An operator has given this time up.
  bool is_cancelled = false;
  /// Lines were left undone, and a pause covers the whole batch.
  bool is_paused = false;

  /// Whether the lines that were done before have been found.
  bool is_counted = false;
  /// Whether those that have failed here were looked up again at the end.
  bool is_recounted = false;
  /// A line in `held` may be done, and held for a later time.
  bool doubts_held = false;

  std::deque<std::string> untried = {};
  std::deque<std::string> held = {};
  line_counts counts = {};
  std::vector<line_problem> failed = {};
  /// Lines whose records refuse an earlier time, and do not hold back the next.
  std::vector<line_problem> left_out = {};

  bool is_over() const {
    return is_counted && untried.empty() && held.empty() && counts.running == 0;
  }

  bool is_complete() const {
    return is_counted && counts.done == counts.total;
  }
};

} // namespace leasehold::app
