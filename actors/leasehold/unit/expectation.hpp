// SPDX-License-Identifier: Apache-2.0
//
// When a unit is expected to run, according to its last runs or its pool.
#pragma once

#include "leasehold/unit/border.hpp"
#include "leasehold/unit/ledger.hpp"

#include <span>

namespace leasehold::internal {

/// What a unit's record shows of its runs.
struct unit_evidence {
  /// As from `shown_history_of`: newest first.
  std::vector<history_entry> runs = {};
  internal::standing standing = {};
  /// Absent if the unit has never run.
  std::optional<last_success> success = {};
  /// Empty if the store keeps none.
  unit_ledger ledger = {};
};

/// The schedule or interval of a unit. run_note describes the fields.
struct expectation {
  std::string pool = {};
  /// Set if the unit has a schedule.
  std::optional<scheduled_time> scheduled = {};
  std::optional<duration> rerun = {};
  std::optional<duration> period = {};
  std::optional<duration> late_after = {};

  /// Whether the work may be a service, whose run need never end. Such work has
  /// no schedule and no limit for lateness, and repeats in less than a minute.
  bool may_be_service() const {
    return !late_after && !scheduled
           && std::max(rerun, period) < std::chrono::minutes{1};
  }
};

/// What the runs in `counted`, which are the newest of `unit.runs`, say
/// of the next. `pool` has put the unit on its schedule.
expectation expectation_from_runs(const unit_evidence& unit,
                                  std::span<const history_entry> counted,
                                  const std::string& pool);

} // namespace leasehold::internal
