// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/store_time.hpp"

#include "handles.hpp"

#include <atomic>
#include <stop_token>

namespace leasehold::c {

/// What the jobs of one call share; see protocol/run_series.hpp.
struct series_state {
  static constexpr std::uintptr_t tag = 9;
  static constexpr auto name = "the series";
  static constexpr auto if_gone = " is closed; open a new one";

  /// The time of the call, by this machine's clock.
  const internal::store_time called = internal::to_time(system_store_clock()());
  /// The stop of one job also cancels the requests that follow it.
  std::stop_source stop;
  /// Whether the latest job is released, and has a sequel.
  std::atomic<bool> has_sequel{false};
};

using all_series = handles<leasehold_series, series_state>;

} // namespace leasehold::c
