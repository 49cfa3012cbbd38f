// SPDX-License-Identifier: Apache-2.0
//
// The part of a trigger that has the failing alarms of entities tried now.
#pragma once

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet_actor/session.hpp"

#include <map>

namespace leasehold::fleet {

/// By "TYPE:ID".
using entity_alarms = std::map<std::string, alarm_record>;

/// Takes the entities out of `names`, and returns their alarms, with the
/// failing ones under `prefix`. Nothing if the request is about no entities.
std::optional<entity_alarms> find_alarms(session& steps,
                                         const unit_judge& judge,
                                         std::set<std::string>& names,
                                         const std::string& prefix);

std::vector<triggered_unit> trigger_alarms(session& steps, const view& all,
                                           const trigger_request& request,
                                           const entity_alarms& alarms);

} // namespace leasehold::fleet
