// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>

namespace leasehold {

/// What a pool does about a unit that fails. Failures, crashes and timeouts
/// count, in all processes together. Zero turns a rule off.
struct failure_policy {
  /// The pool's `backoff` doubles with each failure in a row, up to this.
  duration max_backoff{0};
  /// After this many failed runs for one due time, the unit waits for its next.
  std::uint32_t attempts = 0;
  /// After this many failures in a row without new progress, the unit waits
  /// for a trigger, a reset, or the success of a single run.
  std::uint32_t quarantine_after = 0;
  /// A run that lasts longer is stopped, and has failed.
  duration time_limit{0};
};

} // namespace leasehold
