// SPDX-License-Identifier: Apache-2.0
//
// The jobs of the scene "calendar", and all that has happened to them.
#pragma once

#include "leasehold/run_history.hpp"
#include "leasehold/schedule.hpp"

#include "simulation/calendar/cron_rule.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace leasehold::proof {

/// A run of a job writes this many rows. Each is written together with a
/// checkpoint, which has the number of the row and then the run's due time.
inline constexpr int rows_of_run = 3;

struct calendar_job {
  struct deployed_rule {
    cron_rule rule;
    store_time since;
  };

  std::string name;
  std::vector<std::string> units;
  /// The last is in force.
  std::vector<deployed_rule> rules = {};
  /// Otherwise cron calls it with `every`.
  bool is_pool = true;
  fleet::missed_mode missed = fleet::missed_mode::once;
  std::uint32_t attempts = 0;
  duration deadline{0};
  /// The job that it follows, if any.
  std::string after = {};
  /// It has no schedule, so its `rules` are those of the job that it follows.
  bool inherits_times = false;
  /// The probability that a run fails.
  double trouble = 0;
  /// The first period that it has to run for.
  period first = 0;

  const cron_rule& rule() const {
    return rules.back().rule;
  }

  bool runs_all() const {
    return missed == fleet::missed_mode::all;
  }

  /// The period of a time that any of its rules has.
  std::optional<period> period_of(store_time due) const {
    for (const auto& x : rules)
      if (auto found = x.rule.period_of(due))
        return found;
    return std::nullopt;
  }
};

/// What has happened under one token.
struct diary_grant {
  /// What the work was told.
  struct start {
    store_time at;
    std::optional<store_time> due;
    std::string date;
    std::optional<std::string> state;
    bool is_triggered = false;
    /// An operator has called `run` with a time.
    bool is_by_hand = false;
  };

  store_time granted = {};
  std::optional<start> work = {};
  bool has_cleared = false;
  std::set<int> rows = {};
  std::optional<store_time> succeeded = {};
  /// Its line in the history, as that was seen last.
  std::optional<run_record> line = {};
};

/// An operator's request to run a period.
struct diary_order {
  store_time at;
  period named = 0;
  bool again = false;
  bool discards = false;
};

/// A call with `every` that has ended without an error.
struct diary_exit {
  store_time at;
  period called = 0;
};

struct unit_diary {
  std::map<std::int64_t, diary_grant> grants;
  std::vector<diary_order> orders;
  std::vector<diary_exit> exits;
};

struct calendar_diary {
  /// Each comes after the one that it follows.
  std::vector<calendar_job> jobs;
  std::map<std::string, unit_diary> units;

  /// @pre There is such a job.
  const calendar_job& job(const std::string& name) const {
    return *std::ranges::find(jobs, name, &calendar_job::name);
  }
};

} // namespace leasehold::proof
