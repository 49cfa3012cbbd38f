// SPDX-License-Identifier: Apache-2.0
//
// Decides the condition of one unit, such as `late` or `failed` (ADR 43).
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/unit/expectation.hpp"

namespace leasehold::internal {

/// What `unit_reporter` has found out about a unit.
struct unit_case {
  const unit_evidence& unit;
  store_time now;
  /// Absent if no pool has the unit any more.
  std::optional<expectation> expected = {};
  /// A member that names the unit in its roster, or null.
  const fleet::member* lister = nullptr;
  /// A member of the unit's pool, or null.
  const fleet::member* of_pool = nullptr;
  bool is_paused = false;
  /// If the unit's newest grant runs no work: the exit that it has found.
  std::optional<exit_mode> before_idle = {};
};

/// Sets `condition`, `due_us`, `is_late`, `awaits_place`, `longest_run` and
/// `holds_back_times` of a report whose other fields are set.
void decide_condition(const unit_case& given, fleet::unit_report& report);

} // namespace leasehold::internal
