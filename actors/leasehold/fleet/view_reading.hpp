// SPDX-License-Identifier: Apache-2.0
//
// Reads a view from the records of a store, and finds things in it.
#pragma once

#include "leasehold/fleet/view.hpp"

#include <string>
#include <string_view>

namespace leasehold::fleet {

/// Describes a wish for people, as in
/// `paused by "ann" since 2027-01-05T10:00:00.000Z until ...: "migration"`. The
/// text is safe to print; a long name or reason is cut.
std::string describe(const wish& x);

/// Selects the records that `to_view` needs.
backend::list_query view_query();

/// Decodes the members and wishes in `records`. It ignores other rows, and
/// records that it cannot read.
view to_view(const backend::listing& records);

/// The pause that applies to a unit, preferably one that stops it; or null.
const wish* pause_of(const view& all, std::string_view work_id);

/// The handover that names a unit, or null.
const wish* handover_of(const view& all, std::string_view work_id);

/// A message that names a member of the same pool whose schedule differs from
/// that of `who`; empty if there is none. Safe to print.
std::string schedule_conflict(const view& all, const member& who);

} // namespace leasehold::fleet
