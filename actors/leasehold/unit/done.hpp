// SPDX-License-Identifier: Apache-2.0
//
// Whether a due time is done. The ledger answers that for each run. A schedule
// asks something else, whether the time still needs a run, which it does not
// once it was given up. The history tells which run has done a time.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::internal {

/// Whether the unit is known to have succeeded for the time `due`.
bool is_done(const unit_past& past, store_time due);

/// Whether the unfinished checkpoint of the time `due` was discarded.
bool is_dropped(const unit_past& past, store_time due);

/// A due time for a message: as a date if it is one.
std::string night_name(store_time due);

/// The end of each message that refuses a time.
inline constexpr auto use_again = "use run --again, or `again` in code";

/// Refuses a run for the time `due`: with not_due if that time is done, and
/// with invalid_argument if the record cannot tell, or if the checkpoint of
/// that time was discarded. `advice` says how to run it all the same.
fallible<> refuse_if_done(const backend::row& record, const unit_past& past,
                          store_time due, store_time now,
                          const char* advice = use_again);

/// Whether the last run has left its work undone: it has failed, or was cut
/// short before its due time was done, and no operator has settled that.
bool is_left_undone(const unit_past& past);

/// The first scheduled time from `time` on that still needs a run. Settled
/// times need none, and nor do those before the first settled one.
store_time first_open(const due_times& x, const fleet::schedule& times,
                      store_time time);

/// The first of `runs` that has succeeded for the time `due`, or null.
const history_entry* success_for(std::span<const history_entry> runs,
                                 store_time due);

/// Whether one of the `earlier` runs, given newest first, has succeeded for the
/// due time of `run`, or for a later one. Runs under a clock that was ahead do
/// not count. Nor do those before a removal, since a pool's times do not
/// compare with dates.
bool was_done_before(const history_entry& run,
                     std::span<const history_entry> earlier);

} // namespace leasehold::internal
