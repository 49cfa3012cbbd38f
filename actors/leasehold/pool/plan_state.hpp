// SPDX-License-Identifier: Apache-2.0
//
// How far the planner has come with a unit. README.md draws the steps.
#pragma once

#include <cstdint>
#include <optional>

namespace leasehold::fleet {

enum class plan_stage : std::uint8_t {
  /// Its record must be read before the next attempt.
  unknown,
  reading,
  /// A mark is being written.
  marking,
  waiting,
  /// It may try its lease.
  allowed,
};

enum class plan_event : std::uint8_t {
  // From the planner.
  look,
  mark,
  wait,
  /// It may try once its present holder is done.
  stand_by,
  allow,
  /// It may try even beyond the pool's share.
  urge,
  // From the agent. These are legal in every stage.
  /// A trigger names it, or the timetable has changed.
  call,
  /// A wish holds it back.
  bar,
  /// Its attempt has found another holder.
  refuse,
  /// Its attempt has ended in any other way.
  rest,
};

struct plan_state {
  plan_stage stage = plan_stage::unknown;
  bool is_urgent = false;
  /// It was found due and free, and has only waited for its turn since.
  bool is_queued = false;
  /// A trigger has come since the record was read.
  bool is_called = false;
};

/// Nothing if the step is illegal.
std::optional<plan_state> next_plan_state(plan_state x, plan_event event);

} // namespace leasehold::fleet
