// SPDX-License-Identifier: Apache-2.0
//
// What a reset makes of a unit's ledger: it rebuilds one that is damaged, and
// forgets the times that a clock which was ahead has left there.
#pragma once

#include "leasehold/unit/past.hpp"

namespace leasehold::internal {

/// Rebuilds the due times of a damaged ledger from `entries`, a history that is
/// given newest first. Times that may have run before that history are
/// forgotten, so that they need `again`.
unit_ledger rebuilt_ledger(unit_ledger damaged,
                           std::span<const history_entry> entries,
                           store_time now);

/// `x` without the times that have not come. `known` is the unit's place on the
/// schedule of its pool.
unit_ledger without_future_times(unit_ledger x, const due_times& known,
                                 store_time now);

} // namespace leasehold::internal
