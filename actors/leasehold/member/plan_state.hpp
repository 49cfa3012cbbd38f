// SPDX-License-Identifier: Apache-2.0
//
// The stages through which the planner takes a unit before it may try its
// lease. The README.md of this directory has a diagram.
#pragma once

#include <cstdint>
#include <optional>

namespace leasehold::fleet {

enum class plan_stage : std::uint8_t {
  /// The unit's record must be read before its next attempt.
  unknown,
  reading,
  /// A mark (a history entry without a run) is being written.
  marking,
  waiting,
  /// The unit may try to acquire its lease.
  allowed,
};

enum class plan_event : std::uint8_t {
  // From the planner.
  begin_read,
  mark,
  wait,
  /// The unit may try its lease once the present holder is done.
  stand_by,
  allow,
  /// The unit may try its lease even beyond the pool's share.
  urge,
  // From the agent. These are legal in every stage.
  /// An operator has triggered the unit, or the pool's schedule or timing has
  /// changed.
  call,
  /// An operator's request, such as a pause, holds the unit back.
  block,
  /// The unit's attempt has found that another holder has the lease.
  refuse,
  /// The unit's attempt has ended in any other way.
  rest,
};

struct plan_state {
  plan_stage stage = plan_stage::unknown;
  bool is_urgent = false;
  /// The unit was found due and free, and has only waited for a permit since.
  bool is_queued = false;
  /// A trigger has come since the record was read.
  bool has_trigger = false;
};

/// The state after `event`; nothing if that event is illegal in this state.
std::optional<plan_state> next_plan_state(plan_state x, plan_event event);

} // namespace leasehold::fleet
