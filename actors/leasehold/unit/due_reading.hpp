// SPDX-License-Identifier: Apache-2.0
//
// Which due time a date or a time means for a unit, as far as the published
// schedules and the unit's history tell.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/run_history.hpp"

namespace leasehold::fleet {

/// The due time that `text` names for a unit of the pool of `who`, or else why
/// it names none.
internal::fallible<std::int64_t>
read_named_time(const std::string& text, const view& all, const member& who,
                const std::vector<run_record>& runs);

/// The due time that a date names for a run outside of a pool, or else why it
/// names none. `midnight_us` is the start of that date in UTC. If the unit has
/// no record, `record` has only its work ID.
internal::fallible<std::int64_t> read_date(std::int64_t midnight_us,
                                           const view& all,
                                           const backend::row& record);

/// Lists the due times that a unit's record knows, for an operator to choose.
std::string known_times(const backend::row& record, std::int64_t now_us);

/// The refusal of a due time that has not come.
std::string lies_ahead(std::int64_t due_us, std::int64_t now_us);

} // namespace leasehold::fleet
