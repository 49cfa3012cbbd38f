// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>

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

/// The terms of a run, whichever public options have stated them. The fields
/// mean what those of `runner_options` do.
struct run_terms {
  run_owner owner = run_owner::service;
  bool skips_retired = false;
  duration progress_within{0};
  bool afresh = false;
  /// A pool has its time limit in its `failure_policy` instead.
  duration time_limit{0};
  duration late_after{0};
  /// A schedule or an operator's trigger decides when the unit runs.
  bool has_schedule = false;
  /// The run holds a share of a lock instead of a lease of its own.
  bool is_reader = false;
  /// The run is to leave no trace in the unit's history.
  bool is_dry_run = false;
};

template <class Options>
run_terms terms_of(const Options& x, run_owner owner) {
  run_terms result{owner, x.skips_retired, x.progress_within};
  if constexpr (requires { x.afresh; })
    result.afresh = x.afresh;
  if constexpr (requires { x.time_limit; }) {
    result.time_limit = x.time_limit;
    result.late_after = x.late_after;
  }
  return result;
}

} // namespace leasehold::internal
