// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace leasehold::internal {

/// What has started a run. It decides what a stop means.
enum class run_owner : std::uint8_t {
  /// A pool or an election. A stop is its usual end, and no error.
  service,
  /// A caller who waits for this one run, and gets an error after a stop.
  caller,
  /// Such a caller behind the C interface, who does the work itself. A pause or
  /// a handover reaches that work only if it asks.
  foreign,
  /// An entity or a singleton has no work to complete, and ends by a stop.
  host,
};

/// The options with which a run that was refused for its checkpoint would
/// start.
struct state_choice {
  std::optional<bool> afresh = {};
  /// Replaces the due time, unless it is 0.
  std::int64_t due_us = 0;
  /// `every` with the value "day" replaces all options about times.
  bool is_daily = false;
  bool discards = false;
};

/// The terms of a run, whichever public options have stated them. The fields
/// mean what those of `runner_options` do.
struct run_terms {
  run_owner owner = run_owner::service;
  duration progress_within{0};
  std::optional<bool> afresh = false;
  bool discards = false;
  /// A pool has its time limit in its `failure_policy` instead.
  duration time_limit{0};
  duration late_after{0};
  /// A schedule or an operator's trigger decides when the unit runs.
  bool has_schedule = false;
  /// The run is a reader of a lock, and has no lease of its own.
  bool is_reader = false;
  /// The run is to leave no trace in the unit's history.
  bool is_dry_run = false;
  /// The lease serves only as a lock, or as a place of a semaphore.
  bool is_lock = false;
  /// See acquire_request.
  bool is_nested = false;
  /// A retired record is acquired all the same, as by a singleton.
  bool takes_retired = false;
  /// A pool's options have a `rerun`, so its units are jobs and no services.
  bool has_rerun = false;
  /// The lease is refused with `not_due` if any run has succeeded.
  bool skips_succeeded = false;
  /// Work that retires is released as finished, which no sweep deletes.
  bool never_retires = false;
  /// A call's `wait` stands, although `every` or `once` would imply it.
  bool has_chosen_wait = false;
  /// The time that decides the period of `every`; 0 means that of the call.
  std::int64_t called_us = 0;
  /// Writes a choice as a line for a shell. If null, it is written as code.
  std::function<std::string(const state_choice&)> spell = {};

  bool is_afresh() const {
    return afresh.value_or(false);
  }

  bool skips_retired() const {
    return !takes_retired && !is_lock;
  }
};

template <class Options>
run_terms terms_of(const Options& x, run_owner owner) {
  run_terms result{owner, x.progress_within};
  if constexpr (requires { x.afresh; })
    result.afresh = x.afresh;
  if constexpr (requires { x.time_limit; }) {
    result.discards = x.discard;
    result.time_limit = x.time_limit;
    result.late_after = x.late_after;
  }
  return result;
}

} // namespace leasehold::internal
