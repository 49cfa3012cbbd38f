// SPDX-License-Identifier: Apache-2.0
//
// What the option `every` means for a run that is called at a given time.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/failure.hpp"

#include <cstdint>
#include <string_view>

namespace leasehold::internal {

/// A clock counts as wrong if it differs from the store's by more than this.
inline constexpr duration tolerated_skew = std::chrono::seconds{2};

struct period {
  /// The due time that names the period.
  std::int64_t due_us = 0;
  /// The time from there to the next due time, and a tenth of that.
  duration late_after{0};
  /// `due_us` is midnight in UTC, and stands for a date.
  bool is_date = false;
};

/// The period in which `now_us` lies. `every` is "hour" or "day", both in this
/// machine's zone, or a cron expression that names its zone. A failure
/// continues a sentence that begins with the name of the option.
fallible<period> period_at(std::string_view every, std::int64_t now_us);

} // namespace leasehold::internal
