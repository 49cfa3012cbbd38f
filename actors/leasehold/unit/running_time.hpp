// SPDX-License-Identifier: Apache-2.0
//
// How long a run for a due time may go on. The rules are the same for the
// schedule of a pool and for the option `every`.
#pragma once

#include "leasehold/unit/expectation.hpp"

namespace leasehold::internal {

/// From when the period of `run` counts, which is a run of `unit` with `every`.
/// Cron may start the work at any time of its period, so that is the start of
/// the first attempt. If that came after the period, it is the due time.
store_time period_start_of(const unit_evidence& unit, const history_entry& run);

/// When the success `run` counts as begun. One of `every` that has only caught
/// up with an earlier period must not hide that its own is missing.
store_time counted_start_of(const unit_evidence& unit,
                            const history_entry& run);

/// Whether several times were given up since the last success, as when each
/// start replaces a run that hangs. Such runs never reach their own limits.
bool keeps_giving_up(std::span<const history_entry> runs);

/// If the newest run has lasted so long that it seems to hang: the length of
/// the longest whole run that has succeeded.
std::optional<duration> outlasted_run(const unit_evidence& unit,
                                      store_time now);

/// Whether calls with `every` have kept to an unfinished time after the next
/// one had come, as they do with `missed=all`.
bool holds_back_later_times(const unit_evidence& unit);

} // namespace leasehold::internal
