// SPDX-License-Identifier: Apache-2.0
//
// Unfinished work that was dropped without a failure, and so without an alert.
#pragma once

#include "leasehold/unit/ledger.hpp"

namespace leasehold::internal {

/// The due times, oldest first, whose checkpoints a schedule or `every` has
/// discarded after a stop or a crash. A time counts until it is made up,
/// until a reset, or until the second success since the discard. `runs` are
/// newest first.
std::vector<store_time> untold_drops(std::span<const history_entry> runs,
                                     const unit_ledger& ledger);

} // namespace leasehold::internal
