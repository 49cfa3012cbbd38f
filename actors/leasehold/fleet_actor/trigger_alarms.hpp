// SPDX-License-Identifier: Apache-2.0
//
// The part of a trigger that makes entities retry their failing alarms now.
#pragma once

#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/reporter.hpp"

#include <map>

namespace leasehold::fleet {

/// The alarms of entities, by "TYPE:ID".
using entity_alarms = std::map<std::string, alarm_record>;

/// Removes the names of entities from `names`. Returns their alarms, and the
/// failing alarms under `prefix`. Returns nothing if the request concerns no
/// entities.
std::optional<entity_alarms>
find_alarms(session& steps, const internal::unit_reporter& reporter,
            std::set<std::string>& names, const std::string& prefix);

std::vector<triggered_unit> trigger_alarms(session& steps, const view& all,
                                           const trigger_request& request,
                                           const entity_alarms& alarms);

} // namespace leasehold::fleet
