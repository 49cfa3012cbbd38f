// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that apply the wishes in force to one holder. A wish is an
// operator's request: a pause, a handover, a trigger, or a drain, which keeps
// new work away from a holder.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/fleet/view.hpp"

#include <string>
#include <string_view>

namespace leasehold::fleet {

/// Whether two members divide the same work between them: they have the same
/// pool name or, if both are unnamed, the same units.
bool are_peers(const member& x, const member& y);

bool is_drained(const view& all, const member& who);

/// For display: drops the drains whose member has restarted. A restart ends a
/// drain, though the drain's record stays in the store.
void drop_spent_drains(view& all);

/// The wish that keeps a holder from starting a unit, or null.
const wish* obstacle(const view& all, std::string_view work_id,
                     std::string_view holder_id);

/// The operator's pause or handover request that stops the run with the token
/// `number`, or null. A handover counts only if it was written by the time
/// `known_us`, so that the successors have read it too.
const wish* interruption(const view& all, std::string_view work_id,
                         std::int64_t number, std::int64_t known_us);

/// Whether a handover takes a unit from a drained holder.
bool is_evacuated(const view& all, std::string_view work_id);

/// Whether a handover asks a holder to take a unit even beyond its share.
bool is_invited(const view& all, std::string_view work_id,
                std::string_view holder_id);

/// Why work must not start or go on, given the operator's request `cause`.
internal::failure veto_of(const wish& cause, std::string_view work_id);

} // namespace leasehold::fleet
