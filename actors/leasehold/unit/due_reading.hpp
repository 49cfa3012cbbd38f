// SPDX-License-Identifier: Apache-2.0
//
// Which due time a date or a time means for a unit, as far as the published
// schedules and the unit's history tell. Each failure is invalid_argument.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/store_time.hpp"

namespace leasehold::internal {

/// The due time that `text` names for a unit of the pool of `who`.
fallible<store_time> read_named_time(const std::string& text,
                                     const fleet::view& all,
                                     const fleet::member& who,
                                     const backend::row& record);

/// The due time that a date names for a run outside of a pool. `midnight` is
/// the start of that date in UTC. If the unit has no record, `record` has only
/// its work ID.
fallible<store_time> read_date(store_time midnight, const fleet::view& all,
                               const backend::row& record);

/// As `read_date`, for a call with its own calendar of dates: only a pool can
/// give the date another time than `midnight`.
fallible<store_time> read_date_in_pool(store_time midnight,
                                       const fleet::view& all,
                                       const backend::row& record);

/// Lists the due times that a unit's record knows, for an operator to choose.
std::string known_times(const backend::row& record, store_time now);

/// Refuses a due time that has not come.
fallible<store_time> refuse_if_ahead(store_time due, store_time now);

} // namespace leasehold::internal
