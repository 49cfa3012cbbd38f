// SPDX-License-Identifier: Apache-2.0
//
// What an operator's cancel, reset or trigger makes of a unit's past. The calls
// in fleet_actor/ read the record and store the result.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::internal {

/// Whether a run is under way, or is to be continued or retried.
bool has_open_run(const unit_past& past);

/// Whether calls with `every` run the unit, and no pool has since.
bool is_run_by_calls(const unit_past& past);

/// For such a unit: whether a later call would take up its last run again.
bool has_open_call(const unit_past& past);

/// The standing after the open run is cancelled.
standing standing_after_cancel(const unit_past& past);

/// Whether due times were settled while the store's clock was ahead.
bool has_settled_future(const due_times& x, store_time now);

/// The standing after a reset; nothing if a reset would change nothing.
std::optional<standing> standing_after_reset(const unit_past& past,
                                             store_time now);

/// The ledger `x` of `record` after a reset.
unit_ledger ledger_after_reset(unit_ledger x, const backend::row& record,
                               const unit_past& past, store_time now);

/// Whether a reset would change the standing or the ledger, or end a warning.
bool needs_reset(const backend::row& record, const unit_past& past,
                 store_time now);

/// Whether the unit is retired. If a dry run of an earlier version has crashed
/// since, only its history says so.
bool shows_retirement(const backend::row& record, store_time now);

/// Refuses a trigger for the time `due` while the unit is busy with another
/// time, or has the checkpoint of one. `title` names the unit.
fallible<> refuse_for_other_time(const std::string& title,
                                 const unit_past& past, bool may_discard,
                                 store_time due);

} // namespace leasehold::internal
