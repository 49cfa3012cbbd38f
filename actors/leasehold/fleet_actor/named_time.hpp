// SPDX-License-Identifier: Apache-2.0
//
// Whether a trigger may run a unit for the time that an operator names.
#pragma once

#include "leasehold/fleet/requests.hpp"
#include "leasehold/fleet/wishes.hpp"

namespace leasehold::fleet {

/// Sets `call.due_us` to the time that the trigger `request` names, or fails
/// if the unit cannot run for that time. `who` is a member of the unit's pool,
/// or null. `record` is empty if the unit has none. The answer holds until the
/// unit's next run begins, which ends the trigger.
internal::fallible<> name_time(const trigger_request& request, const view& all,
                               const member* who, const std::string& work_id,
                               const backend::row& record, transfer& call);

} // namespace leasehold::fleet
