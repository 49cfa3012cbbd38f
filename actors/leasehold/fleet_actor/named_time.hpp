// SPDX-License-Identifier: Apache-2.0
//
// Which due time an operator names, and whether a unit may run for it.
#pragma once

#include "leasehold/fleet/requests.hpp"
#include "leasehold/fleet/wishes.hpp"

#include <variant>

namespace leasehold::fleet {

/// The due time that a date names for a run outside of a pool, or else why it
/// names none. `midnight_us` is the start of that date in UTC. If the unit has
/// no record, `record` has only its work ID.
std::variant<std::int64_t, std::string> read_date(std::int64_t midnight_us,
                                                  const view& all,
                                                  const backend::row& record);

/// Sets `call.due_us` to the time that the trigger `request` names, or returns
/// why the unit cannot run for that time. `who` is a member of the unit's pool,
/// or null. `record` is empty if the unit has none. The answer holds until the
/// unit's next run begins, which ends the trigger.
veto name_time(const trigger_request& request, const view& all,
               const member* who, const std::string& work_id,
               const backend::row& record, transfer& call);

} // namespace leasehold::fleet
