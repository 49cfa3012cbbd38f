// SPDX-License-Identifier: Apache-2.0
//
// Who holds a shared lock. Its record names only the reader that opened it.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/fleet/overview.hpp"

namespace leasehold::app {

/// Whether readers hold the unit's lease.
bool has_readers(const fleet::unit_report& x);

/// Sets the unit's `readers` in order, and names the first of them as its
/// holder. Does nothing without `has_readers` or if the store fails.
void name_readers(backend::store& from, fleet::unit_report& x);

} // namespace leasehold::app
