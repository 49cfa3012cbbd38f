// SPDX-License-Identifier: Apache-2.0
//
// The border between the types of this folder, and the public and stored ones,
// in which a time is a number and 0 stands for what is absent.
#pragma once

#include "leasehold/schedule.hpp"
#include "leasehold/unit/history_entry.hpp"

namespace leasehold::internal {

standing to_standing(const unit_standing& x);

unit_standing to_public(const standing& x);

history_entry to_entry(run_record x);

std::vector<history_entry> to_entries(std::vector<run_record> all);

last_success last_success_of(const backend::row& record);

/// All entries of a row that was listed with its history, newest first.
std::vector<history_entry> history_of(const backend::row& record,
                                      store_time now);

/// As `history_of`, without the marks that `runs_of` hides.
std::vector<history_entry> shown_history_of(const backend::row& record,
                                            store_time now);

/// The first due time of a schedule after `time`.
store_time next_due(const fleet::schedule& times, store_time time);

/// The last due time of a schedule that is not after `time`.
store_time latest_due(const fleet::schedule& times, store_time time);

/// When a pause that began at `from` ends. Returns nothing if that start comes
/// from a wrong clock, so that the pause counts as over.
std::optional<store_time> end_of_pause(store_time from, duration pause,
                                       store_time now);

} // namespace leasehold::internal
