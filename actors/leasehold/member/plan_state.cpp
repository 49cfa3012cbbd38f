// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/plan_state.hpp"

namespace leasehold::fleet {

std::optional<plan_state> next_plan_state(plan_state x, plan_event event) {
  using enum plan_stage;
  auto only_if = [](bool is_legal, plan_state after) {
    return is_legal ? std::optional{after} : std::nullopt;
  };
  auto is_read = x.stage == reading;
  // While the unit's record is being read, or a mark (a history entry without a
  // run) is being written, the stage need not be reset to `unknown`: the
  // planner decides anew afterwards anyway.
  auto is_busy = is_read || x.stage == marking;
  auto in_doubt = is_busy ? x.stage : unknown;
  switch (event) {
    case plan_event::begin_read:
      return only_if(!is_busy,
                     {.stage = reading, .has_trigger = x.has_trigger});
    case plan_event::mark:
      return only_if(is_read, {marking});
    case plan_event::wait:
      return only_if(is_busy, {waiting});
    case plan_event::stand_by:
      return only_if(is_read, {allowed});
    case plan_event::allow:
    case plan_event::urge:
      return only_if(is_read, {.stage = allowed,
                               .is_urgent = event == plan_event::urge,
                               .is_queued = true});
    case plan_event::call:
      return plan_state{.stage = in_doubt, .has_trigger = true};
    case plan_event::block:
      return x.stage == allowed ? plan_state{} : x;
    case plan_event::refuse:
      return plan_state{.stage = x.stage, .has_trigger = x.has_trigger};
    case plan_event::rest:
      return plan_state{.stage = in_doubt, .has_trigger = x.has_trigger};
  }
  return std::nullopt;
}

} // namespace leasehold::fleet
