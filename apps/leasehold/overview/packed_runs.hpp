// SPDX-License-Identifier: Apache-2.0
//
// A parsed run takes eight times the memory of its line in a history. So the
// units of a snapshot keep their histories as text until they are shown.
#pragma once

#include "leasehold/fleet/overview.hpp"

namespace leasehold::app {

/// Drops the runs of a unit whose record has its history. Of a unit that has
/// failed, those stay by which units are counted, filtered and grouped.
void pack_runs(fleet::unit_report& x);

/// Returns a unit with all its runs.
fleet::unit_report unpacked(const fleet::unit_report& x, std::int64_t now_us);

} // namespace leasehold::app
